#include "broker/link/group_sync.h"

#include "broker/common/task_group.h"
#include "broker/link/group_owners.h"

namespace strandlog::broker {
namespace {

constexpr size_t kGroupsAtOnce = 64;
constexpr int16_t kLastLookupOfOneGroup = 3;
constexpr int64_t kSweepGroupsMs = 60'000;

int64_t renewal_ms(const BrokerConfig& config) {
  return std::min<int64_t>(config.lifetimes.offsets_ms / 4, 3'600'000);
}

void note_uncopied(SyncRound& round, const std::string& group, const std::string& why) {
  round.gap(why);
  round.doubt_group(group, why);
}

/// The operator can choose to promote without a group that will never be copied.
void check_group(SyncRound& round, const std::string& name, const Result<void>& result) {
  if (result.ok()) return;
  const Code code = result.error().code;
  if (code == Code::kDenied || code == Code::kInvalidArgument || code == Code::kConflict)
    return note_uncopied(round, name, "group " + name + " is not copied: " + result.error().text);
  round.check(LinkSubject::group(name), result);
}

bool is_committed_here(const wire::CommittedOffset& offset, const LinkRow& link) {
  return offset.leader_epoch != wire::CommittedOffset::kCopied && offset.time_ms > link.since_ms;
}

Async<GroupUse> copy_group(SyncRound& round, std::string group,
                           std::vector<wire::CommittedOffset> offsets,
                           const LocalOffsets& present) {
  std::map<wire::TopicPartition, const wire::CommittedOffset*> here;
  if (present.contains(group)) {
    for (const wire::CommittedOffset& one : present.at(group)) here[one.where] = &one;
  }
  const int64_t old_ms = round.context.turn.wall_ms - renewal_ms(round.context.config) / 2;
  GroupUse use{.matches_source = true};
  bool needs_change = false;
  std::erase_if(offsets, [&](const wire::CommittedOffset& wanted) {
    const wire::CommittedOffset* have = here[wanted.where];
    const bool is_equal = have != nullptr && have->offset == wanted.offset;
    if (have != nullptr && is_committed_here(*have, round.link)) {
      use.is_used_here = true;
      use.matches_source &= is_equal;
      return true;
    }
    needs_change |= !is_equal;
    return is_equal && have->metadata == wanted.metadata && have->time_ms > old_ms &&
           have->leader_epoch == wire::CommittedOffset::kCopied;
  });
  AWAIT_ASSIGN(const bool is_committed, commit_copies(round, group, std::move(offsets)));
  use.is_used_here |= !is_committed;
  use.matches_source &= is_committed || !needs_change;
  co_return use;
}

Async<> read_queue_starts(SyncRound& round, SourceGroups& groups) {
  TaskGroup<> reads(kGroupsAtOnce);
  for (auto& one : groups) {
    if (one.second.is_queue())
      reads.add([&] { return read_source_queue(round, one.first, one.second); });
  }
  for (auto& one : groups) {
    if (!one.second.is_queue()) continue;
    auto reading = reads.next();
    one.second.read = co_await reading;
  }
  co_return {};
}

void watch_promoted_group(SyncRound& round, const std::string& name, const SourceGroup& source) {
  const bool has_committed =
      !source.is_queue() && has_advanced(round.progress().groups.at(name).digest, source.digest);
  if (has_committed || source.has_members == true)
    round.gap("group " + name +
              " was promoted, but is used at the source again: stop its consumers there, and "
              "delete the group there");
}

}  // namespace

Async<SourceGroups> GroupSync::read(SyncRound& round) {
  auto reading = read_source_groups(round);
  SourceGroups groups = co_await reading;
  if (round.serves_state == false) AWAIT_TRY(read_queue_starts(round, groups));
  co_return groups;
}

Async<> GroupSync::list(SyncRound& round, const SourceGroups& groups) {
  for (const auto& [name, source] : groups) {
    if (round.is_promoted(LinkSubject::group(name))) {
      watch_promoted_group(round, name, source);
      continue;
    }
    FollowedGroup& group = round.groups[name] = {
        source.is_queue(), source.has_members != false, source.digest, {}, source.other_topics};
    check_group(round, name, source.read);
    if (source.positions.empty()) continue;
    if (source.is_queue())
      round.note("queue " + name +
                 " is copied without its dead jobs, and can repeat jobs after a failover");
    if (source.protocol_type == "streams")
      round.note("group " + name +
                 " uses the Streams protocol: set group.protocol=classic for this cluster");
    round.positions[name] = digest_of_positions(source.positions);
    group.is_behind = true;
    for (const auto& [partition, position] : source.positions) group.topics.insert(partition.topic);
  }
  if (round.failures.empty())
    std::erase_if(copied_, [&](const auto& one) { return !round.positions.contains(one.first); });
  if (!groups.empty()) {
    AWAIT_ASSIGN(round.local_groups, list_local_groups(round.context));
  }
  co_return {};
}

std::optional<GroupSync::Due> GroupSync::plan(SyncRound& round, const std::string& name,
                                              const SourceGroup& source, int64_t used_ms) {
  Due due{.name = name, .source = source, .used_ms = used_ms};
  for (const auto& [partition, position] : source.positions) {
    const auto end = round.copied_ends.find(partition);
    const CatalogTopic* topic = round.target_of(partition.topic);
    const bool is_copied = topic != nullptr && end != round.copied_ends.end();
    due.is_capped |= !is_copied || end->second < position.offset;
    if (!is_copied) continue;
    const Offset offset = std::min(position.offset, end->second);
    due.offsets.push_back({{topic->id, static_cast<uint32_t>(partition.index)},
                           offset,
                           position.metadata,
                           0,
                           wire::CommittedOffset::kCopied});
    due.digest =
        wire::queue_hash(std::to_string(due.digest) + " " + topic->id.text() + partition.text() +
                         " " + std::to_string(offset.value) + " " + position.metadata);
  }
  Copied& last = copied_[name];
  if (!due.offsets.empty() &&
      (last.digest != due.digest || last.used_ms != used_ms || source.is_queue() ||
       round.is_thorough || round.context.turn.now >= last.renew_at || last.use.is_used_here))
    return due;
  if (!due.is_capped) last.use.copied_digest = source.digest;
  last.positions = digest_of_positions(source.positions);
  return std::nullopt;
}

Async<> GroupSync::apply(SyncRound& round, const SourceGroups& groups) {
  std::vector<Due> due;
  std::vector<std::string> names;
  for (const auto& [name, source] : groups) {
    if (source.positions.empty() || !round.may_copy(name, source.is_queue())) continue;
    auto one = plan(round, name, source, round.local_groups[name].used_ms);
    if (one && !source.is_queue()) names.push_back(name);
    if (one) due.push_back(std::move(*one));
  }
  AWAIT_ASSIGN(const LocalOffsets present, read_local_offsets(round.context, std::move(names)));
  TaskGroup<> copies(kGroupsAtOnce);
  for (const Due& one : due) copies.add([&] { return copy(round, one, present); });
  for (const Due& one : due) {
    auto copying = copies.next();
    const Result<void> copied = co_await copying;
    check_group(round, one.name, copied);
    if (copied.ok()) copied_[one.name].positions = digest_of_positions(one.source.positions);
  }
  co_return {};
}

void GroupSync::settle(SyncRound& round) const {
  for (const auto& [name, last] : copied_) {
    if (last.positions == 0 || !round.positions.contains(name) ||
        round.groups.at(name).has_collision)
      continue;
    settle_group(round, name, last.use, last.positions == round.positions.at(name));
  }
}

Async<> GroupSync::copy(SyncRound& round, const Due& due, const LocalOffsets& present) {
  const Copied last = copied_[due.name];
  const Time now = round.context.turn.now;
  if (due.source.is_queue() && last.digest == due.digest && now < last.renew_at &&
      !round.is_thorough && !last.use.is_used_here) {
    AWAIT_ASSIGN(const bool has_changed, has_other_queue_configs(round, due.name));
    if (!has_changed) co_return {};
  }
  copied_[due.name].digest = 0;
  GroupUse use;
  if (due.source.is_queue()) {
    AWAIT_ASSIGN(use.is_used_here,
                 copy_queue(round, due.name, due.offsets, due.source.positions, last.queue,
                            last.use.is_used_here || round.progress().groups.contains(due.name)));
  } else {
    AWAIT_ASSIGN(use, copy_group(round, due.name, due.offsets, present));
  }
  if (use.is_used_here) {
    use.copied_digest = last.use.copied_digest;
  } else if (!due.is_capped) {
    use.copied_digest = due.source.digest;
  }
  copied_[due.name] = {due.digest, now.plus_ms(renewal_ms(round.context.config)), due.used_ms,
                       due.source.positions.size(), use};
  if (due.source.is_queue()) copied_[due.name].queue = due.source.positions;
  co_return {};
}

Async<> GroupSync::sweep(SyncRound& round) {
  if (round.context.turn.now >= sweep_at_ || round.is_thorough) AWAIT_TRY(sweep_all(round));
  for (const std::string& name : hidden_)
    note_uncopied(round, name,
                  "group " + name +
                      " is no longer visible at the source: its user needs Describe on it" +
                      kSourceRightsAdvice);
  co_return {};
}

Async<> GroupSync::sweep_all(SyncRound& round) {
  LinkContext& context = round.context;
  if (round.view) hidden_.clear();
  AWAIT_ASSIGN(const auto local, list_local_groups(context));
  std::vector<std::string> names;
  for (const auto& [name, group] : local) {
    if (!group.has_members && !round.is_promoted(LinkSubject::group(name)) &&
        (round.view || group.used_ms < context.turn.wall_ms - renewal_ms(context.config)))
      names.push_back(name);
  }
  AWAIT_ASSIGN(LocalOffsets offsets, read_local_offsets(context, std::move(names)));
  TaskGroup<> sweeps(kGroupsAtOnce);
  for (auto& one : offsets)
    sweeps.add([&] { return sweep_group(round, one.first, std::move(one.second)); });
  while (!sweeps.empty()) AWAIT_TRY(sweeps.next());
  sweep_at_ = context.turn.now.plus_ms(std::min(kSweepGroupsMs, renewal_ms(context.config)));
  co_return {};
}

// A listing can lack a group while its coordinator moves, so only that coordinator proves a
// deletion.
Async<> GroupSync::sweep_group(SyncRound& round, std::string name,
                               std::vector<wire::CommittedOffset> offsets) {
  const Catalog& catalog = round.context.catalog;
  std::erase_if(offsets, [&](const auto& one) {
    return !is_link_target(catalog, catalog.topic(one.where.topic), round.link);
  });
  if (std::ranges::any_of(offsets,
                          [&](const auto& one) { return is_committed_here(one, round.link); }))
    co_return {};
  std::erase_if(offsets,
                [](const auto& one) { return one.leader_epoch != wire::CommittedOffset::kCopied; });
  if (round.view) {
    std::erase_if(offsets, [&](const auto& one) {
      return !round.copied_ends.contains(source_partition(catalog, one.where));
    });
    if (offsets.size() <= (copied_.contains(name) && round.positions.contains(name)
                               ? copied_.at(name).partitions
                               : 0))
      co_return {};
    AWAIT_ASSIGN(const auto found,
                 round.client.call(round.client.any_broker(), kafka::FindCoordinatorRequest{name},
                                   0, kLastLookupOfOneGroup));
    if (found.error == kafka::ErrorCode::kGroupAuthorizationFailed) {
      hidden_.insert(name);
      co_return {};
    }
    CO_TRY(check_source(found.error));
    SourceGroup kept{source_address(found.host, found.port)};
    AWAIT_TRY(read_source_group(round, name, kept));
    std::erase_if(offsets, [&](const auto& one) {
      return catalog.topic(one.where.topic) == nullptr ||
             kept.positions.contains(source_partition(catalog, one.where));
    });
  }
  AWAIT_TRY(commit_copies(round, name, std::move(offsets), round.view != nullptr));
  co_return {};
}

}  // namespace strandlog::broker
