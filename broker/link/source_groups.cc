#include "broker/link/source_groups.h"

#include "broker/common/kafka_names.h"
#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

constexpr size_t kGroupsPerRequest = 250, kGroupBatchesAtOnce = 16, kSingleGroupsAtOnce = 500;
constexpr int16_t kFirstFetchOfAllOffsets = 2, kLastFetchOfOneGroup = 7, kLastFetchWithNames = 9;

Offset cut_offset(int64_t offset) { return {static_cast<uint64_t>(offset)}; }

bool needs_stable_offsets(const SyncRound& round) { return round.is_thorough && !round.is_plan; }

Result<void> take_offsets(const SyncRound& round, kafka::ErrorCode error,
                          const std::vector<kafka::OffsetFetchResponse::Topic>& topics,
                          SourceGroup& group) {
  if (error == kafka::ErrorCode::kGroupIdNotFound) return {};
  TRY(check_source(error));
  SourcePositions all;
  for (const auto& topic : topics) {
    for (const auto& one : topic.partitions) {
      if (one.error == kafka::ErrorCode::kNone && one.offset >= 0)
        all[{topic.name, one.index}] = {{static_cast<uint64_t>(one.offset)}, one.metadata};
      if (!round.has_groups_in(topic.name)) continue;
      if (one.error == kafka::ErrorCode::kUnstableOffsetCommit)
        return Error{Code::kBusy, "an open transaction at the source may change its offsets"};
      TRY(check_source(one.error));
    }
  }
  group.digest = digest_by_topic(all);
  for (const auto& [partition, position] : all) {
    if (!round.has_groups_in(partition.topic)) group.other_topics.insert(partition.topic);
  }
  std::erase_if(all, [&](const auto& one) { return group.other_topics.contains(one.first.topic); });
  group.positions = std::move(all);
  return {};
}

/// Removes those from `unread` that need no further attempt.
Async<> read_group_batch(SyncRound& round, std::string address, std::vector<std::string> names,
                         SourceGroups& groups, std::set<std::string>& unread) {
  kafka::OffsetFetchRequest request{.require_stable = needs_stable_offsets(round)};
  for (std::string& name : names) request.groups.push_back({std::move(name)});
  AWAIT_ASSIGN(const auto response,
               round.client.call(address, std::move(request), kLastFetchOfOneGroup + 1,
                                 kLastFetchWithNames));
  for (const auto& one : response.groups) {
    // This is also how a Strandlog source says that the response is full.
    if (one.error == kafka::ErrorCode::kCoordinatorLoadInProgress || unread.erase(one.group) == 0)
      continue;
    SourceGroup& group = groups.at(one.group);
    group.read = take_offsets(round, one.error, one.topics, group);
  }
  co_return {};
}

std::vector<std::vector<std::string>> in_batches(const std::set<std::string>& names) {
  std::vector<std::vector<std::string>> batches;
  for (const std::string& name : names) {
    if (batches.empty() || batches.back().size() == kGroupsPerRequest) batches.emplace_back();
    batches.back().push_back(name);
  }
  return batches;
}

// Before Kafka 3.0, a request has one group. The connection then pipelines many of them.
Async<> read_group_offsets(SyncRound& round, std::string address, SourceGroups& groups) {
  std::set<std::string> unread;
  for (const auto& [name, group] : groups) {
    if (!group.is_queue()) unread.insert(name);
  }
  const std::vector<std::vector<std::string>> batches = in_batches(unread);
  TaskGroup<> batch_reads(kGroupBatchesAtOnce), single_reads(kSingleGroupsAtOnce);
  for (const auto& names : batches)
    batch_reads.add([&] { return read_group_batch(round, address, names, groups, unread); });
  while (!batch_reads.empty()) {
    auto reading = batch_reads.next();
    if (const auto read = co_await reading; !read.ok() && read.error().code == Code::kUnreachable)
      co_return read;
  }
  for (const std::string& name : unread)
    single_reads.add([&] { return read_source_group(round, name, groups.at(name)); });
  for (const std::string& name : unread) {
    auto reading = single_reads.next();
    const auto read = co_await reading;
    if (!read.ok() && read.error().code == Code::kUnreachable) co_return read;
    groups.at(name).read = read;
  }
  co_return {};
}

// ListGroups has no states before Kafka 2.6.
Async<> read_group_members(SyncRound& round, std::string address, SourceGroups& groups) {
  std::set<std::string> unknown;
  for (const auto& [name, group] : groups) {
    if (!group.has_members) unknown.insert(name);
  }
  const std::vector<std::vector<std::string>> batches = in_batches(unknown);
  TaskGroup<kafka::DescribeGroupsResponse> calls(kGroupBatchesAtOnce);
  for (const auto& names : batches)
    calls.add([&] { return round.client.call(address, kafka::DescribeGroupsRequest{names}); });
  while (!calls.empty()) {
    AWAIT_ASSIGN(const auto described, calls.next());
    for (const auto& one : described.groups) {
      if (unknown.contains(one.group) && one.error == kafka::ErrorCode::kNone)
        groups.at(one.group).has_members = !one.members.empty();
    }
  }
  co_return {};
}

Async<> read_groups_of_broker(SyncRound& round, std::string address, SourceGroups& all) {
  AWAIT_ASSIGN(const auto listed, round.client.call(address, kafka::ListGroupsRequest{}));
  CO_TRY(check_source(listed.error));
  SourceGroups groups;
  for (const auto& one : listed.groups) {
    SourceGroup& group = groups[one.group] = {address, one.protocol_type};
    if (!one.state.empty()) group.has_members = one.state != "Empty" && one.state != "Dead";
  }
  AWAIT_TRY(read_group_members(round, address, groups));
  AWAIT_TRY(read_group_offsets(round, address, groups));
  all.merge(groups);
  co_return {};
}

}  // namespace

Task<SourceGroups> read_source_groups(SyncRound& round) {
  // No broker lists the groups of such a partition.
  if (const auto log = round.view->topics.find(kConsumerOffsetsTopic);
      log != round.view->topics.end() &&
      std::ranges::count(log->second.partitions, "", &SourceView::Leader::address) > 0)
    round.check(LinkSubject::group(), check_source(kafka::ErrorCode::kCoordinatorNotAvailable));
  SourceGroups all;
  std::list<Async<>> brokers;
  for (const std::string& address : round.view->brokers)
    brokers.push_back(read_groups_of_broker(round, address, all));
  for (auto& reading : brokers) {
    const auto read = co_await reading;
    round.check(LinkSubject::group(), read);
  }
  co_return all;
}

Async<> read_source_group(SyncRound& round, std::string name, SourceGroup& group) {
  const kafka::OffsetFetchRequest request{.group = name,
                                          .require_stable = needs_stable_offsets(round)};
  AWAIT_ASSIGN(
      const auto response,
      round.client.call(group.address, request, kFirstFetchOfAllOffsets, kLastFetchOfOneGroup));
  co_return take_offsets(round, response.error, response.topics, group);
}

Async<> read_source_cut(SyncRound& round, std::optional<SourceCut>& cut, SourceGroups& groups) {
  kafka::LinkStateRequest request{.wants_cut = true};
  std::map<TopicId, std::string> names;
  for (const auto& [name, topic] : round.view->topics) {
    if (round.has_groups_in(name)) request.topics.push_back(names[topic.id] = name);
  }
  AWAIT_ASSIGN(const auto response, round.client.call_private(std::move(request)));
  CO_TRY(check_source(response.error));
  if (response.cut_problem)
    co_return Error{Code::kBusy, "the source has no cut: " + *response.cut_problem};
  cut.emplace();
  for (const auto& one : response.cut) {
    wire::PartitionCut& partition =
        (*cut)[{names[{one.topic}], one.index}] = {{}, cut_offset(one.end)};
    for (const auto& [producer, first] : one.open)
      partition.open.push_back({producer, cut_offset(first)});
  }
  for (const auto& one : response.groups) {
    SourceGroup& group = groups[one.name];
    for (const auto& [topic, index, offset, metadata] : one.offsets) {
      if (round.has_groups_in(names[{topic}]) && offset >= 0 && !group.is_queue())
        group.positions[{names[{topic}], index}] = {cut_offset(offset), metadata};
    }
  }
  co_return {};
}

uint64_t digest_of_positions(const SourcePositions& positions) {
  uint64_t digest = 0;
  for (const auto& [partition, position] : positions)
    digest = wire::queue_hash(std::to_string(digest) + " " + partition.text() + " " +
                              std::to_string(position.offset.value));
  return digest;
}

// The digest is stored, so the topics of a large group share their hashes.
GroupDigest digest_by_topic(const SourcePositions& positions) {
  constexpr size_t kMaxHashes = 32;
  std::map<uint64_t, SourcePositions> topics, folded;
  for (const auto& one : positions) topics[wire::queue_hash(one.first.topic)].insert(one);
  for (auto& [hash, some] : topics)
    folded[topics.size() > kMaxHashes ? hash % kMaxHashes : hash].merge(some);
  GroupDigest digest;
  for (const auto& [hash, some] : folded) digest.insert(digest_of_positions(some));
  return digest;
}

}  // namespace strandlog::broker
