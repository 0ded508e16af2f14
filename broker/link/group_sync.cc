#include "broker/link/group_sync.h"

#include "broker/common/kafka_names.h"
#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

constexpr size_t kGroupsAtOnce = 16, kCopiedOffsetsPerCommit = 500;
constexpr int16_t kFirstFetchOfAllOffsets = 2, kLastFetchOfOneGroup = 7;

constexpr int16_t kLastLookupOfOneGroup = 3;
constexpr int64_t kSweepGroupsMs = 60'000;

int64_t renewal_ms(const BrokerConfig& config) {
  return std::min<int64_t>(config.offsets_retention_ms / 4, 3'600'000);
}

void note_uncopied(SyncRound& round, const std::string& group, const std::string& why) {
  round.gap(why);
  round.doubt_group(group, why);
}

bool is_committed_here(const wire::CommittedOffset& offset, const LinkRow& link) {
  return offset.leader_epoch != wire::CommittedOffset::kCopied && offset.time_ms > link.since_ms;
}

uint64_t with_position(uint64_t digest, const std::string& partition, Offset offset,
                       const std::string& metadata) {
  return wire::queue_hash(std::to_string(digest) + " " + partition + " " +
                          std::to_string(offset.value) + " " + metadata);
}

Async<GroupSync::Positions> read_source_group(SyncRound& round, std::string address,
                                              std::string name) {
  const kafka::OffsetFetchRequest request{.group = name,
                                          .require_stable = round.is_thorough && !round.is_plan};
  AWAIT_ASSIGN(const auto response,
               round.client.call(address, request, kFirstFetchOfAllOffsets, kLastFetchOfOneGroup));
  GroupSync::Positions positions;
  if (response.error == kafka::ErrorCode::kGroupIdNotFound) co_return positions;
  CO_TRY(check_source(response.error));
  for (const auto& topic : response.topics) {
    if (!round.topics.contains(topic.name)) continue;
    for (const auto& one : topic.partitions) {
      if (one.error == kafka::ErrorCode::kUnstableOffsetCommit)
        co_return Error{Code::kBusy, "an open transaction at the source may change its offsets"};
      CO_TRY(check_source(one.error));
      if (one.offset >= 0)
        positions[{topic.name, one.index}] = {{static_cast<uint64_t>(one.offset)}, one.metadata};
    }
  }
  co_return positions;
}

// ListGroups has no states before Kafka 2.6.
Async<bool> has_source_members(SyncRound& round, std::string address,
                               kafka::ListGroupsResponse::Group group) {
  if (!group.state.empty()) co_return group.state != "Empty" && group.state != "Dead";
  AWAIT_ASSIGN(
      const auto described,
      round.client.call(address, kafka::DescribeGroupsRequest{std::vector(1, group.group)}));
  co_return described.groups.empty() || !described.groups.front().members.empty();
}

Async<std::vector<wire::CommittedOffset>> local_offsets(LinkContext& context, std::string group) {
  AWAIT_TRY(context.ensure_coordinator(group));
  const wire::DescribeGroupsRequest request{0, std::vector(1, group), {}, true};
  AWAIT_ASSIGN(auto described, context.ask_coordinator<wire::DescribeGroupsAnswer>(group, request));
  if (described.groups.empty()) co_return std::vector<wire::CommittedOffset>();
  co_return std::move(described.groups.front().offsets);
}

/// False if the group has members.
Async<bool> commit_copies(SyncRound& round, std::string group,
                          std::vector<wire::CommittedOffset> offsets, bool removes = false) {
  while (!offsets.empty()) {
    AWAIT_TRY(round.context.ensure_coordinator(group));
    if (!round.is_current()) break;
    // Neither a copy nor a removal may pass for what a consumer has committed here.
    CHECK(offsets.back().leader_epoch == wire::CommittedOffset::kCopied);
    wire::CommitOffsetsRequest request{{group, "", {}}};
    request.commit.removes = removes;
    for (; !offsets.empty() && request.commit.items.size() < kCopiedOffsetsPerCommit;
         offsets.pop_back())
      request.commit.items.push_back(offsets.back());
    AWAIT_ASSIGN(const auto answer, round.context.ask_coordinator<wire::CommitOffsetsAnswer>(
                                        group, std::move(request)));
    if (!answer.refused.empty()) co_return false;
  }
  co_return true;
}

/// Returns a note, if it has left offsets alone.
Async<std::string> copy_group(SyncRound& round, std::string group,
                              std::vector<wire::CommittedOffset> offsets) {
  AWAIT_ASSIGN(const auto present, local_offsets(round.context, group));
  std::map<wire::TopicPartition, const wire::CommittedOffset*> here;
  for (const wire::CommittedOffset& one : present) here[one.where] = &one;
  const int64_t old_ms = round.context.turn.wall_ms - renewal_ms(round.context.config) / 2;
  bool has_own = false;
  std::erase_if(offsets, [&](const wire::CommittedOffset& wanted) {
    const wire::CommittedOffset* have = here[wanted.where];
    if (have == nullptr) return false;
    const bool is_own = is_committed_here(*have, round.link);
    has_own |= is_own && have->offset != wanted.offset;
    return is_own || (have->offset == wanted.offset && have->metadata == wanted.metadata &&
                      have->time_ms > old_ms);
  });
  AWAIT_ASSIGN(const bool is_committed, commit_copies(round, group, std::move(offsets)));
  if (!is_committed)
    co_return "group " + group + " has members here, so its offsets are not copied: stop them";
  co_return has_own
      ? "group " + group +
            " has committed here, and keeps those offsets: delete it here to copy the source's"
      : std::string();
}

}  // namespace

Async<> GroupSync::follow(SyncRound& round) {
  // No broker lists the groups of such a partition.
  if (const auto log = round.view->topics.find(kConsumerOffsetsTopic);
      log != round.view->topics.end() &&
      std::ranges::count(log->second.partitions, "", &SourceView::Leader::address) > 0)
    round.check(LinkSubject::group(), check_source(kafka::ErrorCode::kCoordinatorNotAvailable));
  for (const std::string& address : round.view->brokers)
    AWAIT_TRY(round.attempt(LinkSubject::group(), follow_broker(round, address)));
  std::erase_if(copied_, [&](const auto& one) { return !round.positions.contains(one.first); });
  for (const auto& [name, copied] : copied_) {
    if (!copied.note.empty()) note_uncopied(round, name, copied.note);
  }
  co_return {};
}

Async<> GroupSync::follow_broker(SyncRound& round, std::string address) {
  AWAIT_ASSIGN(const auto listed, round.client.call(address, kafka::ListGroupsRequest{}));
  CO_TRY(check_source(listed.error));
  TaskGroup<> tasks(kGroupsAtOnce);
  for (const auto& group : listed.groups)
    tasks.add([&] { return follow_group(round, address, group); });
  for (const auto& group : listed.groups) {
    auto following = tasks.next();
    const auto followed = co_await following;
    if (!followed.ok() && followed.error().code == Code::kUnreachable) co_return followed;
    if (!followed.ok() && (followed.error().code == Code::kDenied ||
                           followed.error().code == Code::kInvalidArgument)) {
      note_uncopied(round, group.group,
                    "group " + group.group + " is not copied: " + followed.error().text);
    } else {
      round.check(LinkSubject::group(group.group), followed);
    }
  }
  co_return {};
}

Async<> GroupSync::follow_group(SyncRound& round, std::string address,
                                kafka::ListGroupsResponse::Group group) {
  const std::string name = group.group;
  const bool is_share = group.protocol_type == "share";
  AWAIT_ASSIGN(const Positions positions,
               (is_share ? read_source_queue : read_source_group)(round, address, name));
  if (positions.empty()) co_return {};
  AWAIT_ASSIGN(const bool is_active, has_source_members(round, address, group));
  if (is_active) round.doubt_group(name, "group " + name + " has members at the source: stop them");
  if (is_share)
    round.note("queue " + name +
               " is copied without its dead jobs, and can repeat jobs after a failover");
  if (group.protocol_type == "streams")
    round.note("group " + name +
               " uses the Streams protocol: set group.protocol=classic for this cluster");
  uint64_t at_source = 0, digest = 0;
  std::vector<wire::CommittedOffset> offsets;
  for (const auto& [partition, position] : positions) {
    at_source = with_position(at_source, partition.text(), position.offset, "");
    const auto end = round.copied_ends.find(partition);
    const CatalogTopic* topic = round.copy_of(partition.topic);
    if (topic == nullptr || end == round.copied_ends.end()) continue;
    offsets.push_back({{topic->id, static_cast<uint32_t>(partition.index)},
                       std::min(position.offset, end->second),
                       position.metadata,
                       0,
                       wire::CommittedOffset::kCopied});
    digest = with_position(digest, topic->id.text() + partition.text(), offsets.back().offset,
                           position.metadata);
  }
  round.positions[name] = at_source;
  const Time now = round.context.turn.now;
  const Copied last = copied_[name];
  bool is_due =
      last.digest != digest || !last.note.empty() || now >= last.renew_at || round.is_thorough;
  if (is_share && !is_due) {
    AWAIT_ASSIGN(is_due, has_other_queue_configs(round, name));
  }
  if (offsets.empty() || !is_due) co_return {};
  copied_[name] = {};
  std::string note;
  if (is_share) {
    AWAIT_ASSIGN(note, copy_queue(round, name, std::move(offsets), positions, last.queue));
  } else {
    AWAIT_ASSIGN(note, copy_group(round, name, std::move(offsets)));
  }
  copied_[name] = {digest, now.plus_ms(renewal_ms(round.context.config)), std::move(note),
                   positions.size()};
  if (is_share) copied_[name].queue = positions;
  co_return {};
}

Async<> GroupSync::sweep(SyncRound& round) {
  LinkContext& context = round.context;
  const CatalogTopic* log = context.catalog.topic_named(wire::kGroupsTopic);
  if (log == nullptr || (context.turn.now < sweep_at_ && !round.is_thorough)) co_return {};
  for (wire::TopicPartition where{log->id, static_cast<uint32_t>(log->partitions.size())};
       where.partition-- > 0;) {
    const wire::DescribeGroupsRequest request{where.partition, {}};
    AWAIT_ASSIGN(const auto listed, answer_of<wire::DescribeGroupsAnswer>(
                                        context.router.call_leader(where, {{}, request})));
    for (const wire::GroupState& group : listed.groups) {
      if (group.members.empty() &&
          (round.view || group.used_ms < context.turn.wall_ms - renewal_ms(context.config)))
        AWAIT_TRY(sweep_group(round, group.name));
    }
  }
  sweep_at_ = context.turn.now.plus_ms(std::min(kSweepGroupsMs, renewal_ms(context.config)));
  co_return {};
}

// A listing can lack a group while its coordinator moves, so only that coordinator proves a
// deletion.
Async<> GroupSync::sweep_group(SyncRound& round, std::string name) {
  const Catalog& catalog = round.context.catalog;
  AWAIT_ASSIGN(auto offsets, local_offsets(round.context, name));
  std::erase_if(offsets, [&](const auto& one) {
    return !is_linked_by(catalog.topic(one.where.topic), round.link);
  });
  if (std::ranges::any_of(offsets,
                          [&](const auto& one) { return is_committed_here(one, round.link); }))
    co_return {};
  std::erase_if(offsets,
                [](const auto& one) { return one.leader_epoch != wire::CommittedOffset::kCopied; });
  if (round.view) {
    if (offsets.size() <= (copied_.contains(name) ? copied_.at(name).partitions : 0)) co_return {};
    AWAIT_ASSIGN(const auto found,
                 round.client.call(round.client.any_broker(), kafka::FindCoordinatorRequest{name},
                                   0, kLastLookupOfOneGroup));
    if (found.error == kafka::ErrorCode::kGroupAuthorizationFailed) {
      note_uncopied(round, name,
                    "group " + name +
                        " is no longer visible at the source: its user needs Describe on it" +
                        kSourceRightsAdvice);
      co_return {};
    }
    CO_TRY(check_source(found.error));
    AWAIT_ASSIGN(const Positions kept,
                 read_source_group(round, source_address(found.host, found.port), name));
    std::erase_if(offsets, [&](const auto& one) {
      if (catalog.topic(one.where.topic) == nullptr) return true;
      const SourcePartition partition = source_partition(catalog, one.where);
      return kept.contains(partition) || !round.copied_ends.contains(partition);
    });
  }
  AWAIT_TRY(commit_copies(round, name, std::move(offsets), round.view != nullptr));
  co_return {};
}

}  // namespace strandlog::broker
