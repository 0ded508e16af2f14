// AdminCore: groups of consumers.
#include <algorithm>

#include "base/version.h"
#include "client/admin/admin_core.h"
#include "client/lookup/coordinator.h"
#include "client/lookup/record_counts.h"
#include "client/rpc/error.h"

namespace strandlog::client {

Result<AdminCore::Topics> AdminCore::all_topics() {
  wire::MetadataRequest request;
  request.all = request.complete = true;  // else offsets of the rest would be left out
  auto answer = metadata(std::move(request));
  if (!answer.ok()) return answer.error();
  Topics out;
  for (const auto& topic : answer->topics) {
    out.names[topic.id] = topic.name;
    for (const auto& one : topic.partitions) out.leaders[topic.id].push_back(one.leader);
    if (topic.name == wire::kGroupsTopic) out.coordinators = out.leaders[topic.id];
  }
  return out;
}

// What belongs to a topic that is gone says nothing to anybody.
GroupDescription AdminCore::described(const wire::GroupState& group, const Topics& topics) {
  const auto& [names, coordinators, leaders] = topics;
  GroupDescription out;
  out.name = group.name;
  out.generation = group.generation;
  if (!coordinators.empty()) {
    const auto count = static_cast<uint32_t>(coordinators.size());
    const BrokerId leader = coordinators[wire::partition_of_group(group.name, count)];
    if (leader.value != 0) out.coordinator = static_cast<int32_t>(leader.value);
  }
  std::map<std::string, size_t> places;
  for (const wire::GroupMember& member : group.members) {
    places[member.id] = out.members.size();
    out.members.push_back({member.id,
                           member.instance,
                           group.topics_of(out.members.size()),
                           {},
                           member.client,
                           member.host});
  }
  for (const wire::OwnedPartition& owned : group.owners) {
    auto name = names.find(owned.where.topic);
    auto member = places.find(owned.member);
    if (name == names.end() || member == places.end()) continue;
    out.members[member->second].partitions.push_back(
        {name->second, static_cast<int32_t>(owned.where.partition)});
  }
  for (const wire::CommittedOffset& one : group.offsets) {
    auto name = names.find(one.where.topic);
    if (name == names.end()) continue;
    out.offsets[{name->second, static_cast<int32_t>(one.where.partition)}] =
        static_cast<int64_t>(one.offset.value);
    if (!one.metadata.empty())
      out.offset_metadata[{name->second, static_cast<int32_t>(one.where.partition)}] = one.metadata;
  }
  return out;
}

Result<std::vector<GroupDescription>> AdminCore::list_groups() {
  auto topics = all_topics();
  if (!topics.ok()) return topics.error();
  auto answers = ask_all_coordinators(port_, timeouts_.request_ms);
  if (!answers.ok()) return answers.error();
  std::vector<GroupDescription> out;
  for (const auto& answer : *answers) {
    for (const wire::GroupState& group : answer.groups) out.push_back(described(group, *topics));
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return out;
}

Result<GroupDescription> AdminCore::describe_group(const std::string& name) {
  auto topics = all_topics();
  if (!topics.ok()) return topics.error();
  const auto group = group_state(name);
  if (!group.ok()) return group.error();
  return described(*group, *topics);
}

Result<wire::GroupState> AdminCore::group_state(const std::string& name) {
  auto answer = ask_coordinator(port_, name, wire::DescribeGroupsRequest{0, {name}},
                                timeouts_.request_ms, false);
  const bool has_none = !answer.ok() && answer.error().code == Code::kNotFound;
  if (!answer.ok() && !has_none) return answer.error();
  const auto* groups = answer.ok() ? std::get_if<wire::DescribeGroupsAnswer>(&*answer) : nullptr;
  if (!groups || groups->groups.empty()) {
    return public_error(strandlog::Code::kNotFound, "there is no group \"" + name + "\"");
  }
  const wire::GroupState& group = groups->groups[0];
  if (group.members.empty() && group.offsets.empty() && !group.expired.empty()) {
    return public_error(
        strandlog::Code::kNotFound,
        "group \"" + name + "\" expired: it was unused for longer than offsets.retention");
  }
  return group;
}

Result<std::map<TopicPartition, PartitionLag>> AdminCore::group_lag(const std::string& name) {
  const auto group = group_state(name);
  if (!group.ok()) return group.error();
  const auto topics = all_topics();
  if (!topics.ok()) return topics.error();
  std::vector<GroupLag> lags;
  if (const auto counted = count_lag({*group}, *topics, lags); !counted.ok())
    return counted.error();
  return std::move(lags.front().partitions);
}

Result<std::vector<GroupLag>> AdminCore::list_group_lags() {
  const auto topics = all_topics();
  if (!topics.ok()) return topics.error();
  const auto groups = describe_all_groups(port_, timeouts_.request_ms);
  if (!groups.ok()) return groups.error();
  std::vector<GroupLag> lags;
  const auto counted = count_lag(*groups, *topics, lags);
  if (!counted.ok() && counted.error().code == Code::kInterrupted) return counted.error();
  std::ranges::sort(
      lags, {}, [](const GroupLag& one) -> const auto& { return one.group.name; });
  return lags;
}

Result<void> AdminCore::count_lag(const std::vector<wire::GroupState>& groups, const Topics& topics,
                                  std::vector<GroupLag>& lags) {
  const auto partitions_of = [&](const TopicId& id) {
    return topics.leaders.contains(id) ? topics.leaders.at(id).size() : 0;
  };
  RecordCounts counts;
  for (const wire::GroupState& group : groups) {
    lags.push_back({described(group, topics), {}});
    for (const auto& [where, position] : wire::positions_of(group, partitions_of)) {
      const TopicPartition named{topics.names.at(where.topic),
                                 static_cast<int32_t>(where.partition)};
      PartitionLag& lag = lags.back().partitions[named];
      lag.member = position.member;
      if (position.committed) lag.committed = static_cast<int64_t>(position.committed->value);
      if (topics.leaders.at(where.topic)[where.partition] != BrokerId{})
        counts[{named, lag.committed.value_or(0)}];
    }
  }
  auto counted = count_records(port_, counts, true, timeouts_.request_ms);
  for (GroupLag& group : lags) {
    for (auto& [where, lag] : group.partitions) {
      const auto& count = counts[{where, lag.committed.value_or(0)}];
      if (!count) continue;
      lag.end = static_cast<int64_t>(count->end.value);
      lag.lag = static_cast<int64_t>(count->records);
      if (count->age_ms > 0) lag.oldest_unread = milliseconds(count->age_ms);
      if (count->has_deleted)
        lag.expired = lag.committed ? static_cast<int64_t>(count->deleted) : 0;
    }
  }
  return counted;
}

Result<void> AdminCore::delete_group(const std::string& name) {
  auto answer =
      ask_coordinator(port_, name, wire::DeleteGroupRequest{name}, timeouts_.request_ms, false);
  if (answer.ok()) return {};
  const Error& error = answer.error();
  if (error.code == Code::kNotFound && error.written == Written::kMaybe) return {};  // by now
  return error;
}

Result<void> AdminCore::set_offsets(const std::string& group,
                                    const std::map<TopicPartition, int64_t>& offsets) {
  return commit_offsets(group, offsets, false);
}

// As in Kafka, a group may drop a topic that it no longer reads while it reads others.
Result<void> AdminCore::delete_offsets(const std::string& group,
                                       const std::vector<TopicPartition>& partitions) {
  const auto state = group_state(group);
  if (!state.ok()) return state.error();
  const std::set<std::string> read = state->subscribed_topics();
  std::map<TopicPartition, int64_t> offsets;
  for (const TopicPartition& where : partitions) {
    if (read.contains(where.topic))
      return public_error(strandlog::Code::kConflict,
                          "a member of group \"" + group + "\" reads " + where.topic +
                              ": stop it before you delete these offsets");
    offsets[where] = 0;
  }
  return commit_offsets(group, offsets, true);
}

Result<void> AdminCore::commit_offsets(const std::string& group,
                                       const std::map<TopicPartition, int64_t>& offsets,
                                       bool removes) {
  wire::MetadataRequest all;
  all.all = all.complete = true;  // what it does not name is not there
  auto known = metadata(all);
  if (!known.ok()) return known.error();
  wire::CommitOffsetsRequest request;
  request.commit.group = group;
  request.commit.removes = removes;
  for (const auto& [where, offset] : offsets) {
    auto topic = std::find_if(known->topics.begin(), known->topics.end(),
                              [&](const auto& one) { return one.name == where.topic; });
    if (topic == known->topics.end()) return no_topic(where.topic);
    const size_t partitions = topic->partitions.size();
    if (where.partition < 0 || static_cast<size_t>(where.partition) >= partitions) {
      return no_partition(where.topic, partitions, where.partition);
    }
    if (offset < 0) {
      return public_error(strandlog::Code::kInvalidArgument,
                          "offset " + std::to_string(offset) + " of " + where.topic + "/" +
                              std::to_string(where.partition) + " is negative");
    }
    request.commit.items.push_back({{topic->id, static_cast<uint32_t>(where.partition)},
                                    Offset{static_cast<uint64_t>(offset)}});
  }
  auto answer = ask_coordinator(port_, group, request, timeouts_.request_ms, true);
  if (!answer.ok()) return answer.error();
  const auto* committed = std::get_if<wire::CommitOffsetsAnswer>(&*answer);
  if (committed && committed->refused.empty()) return {};
  return public_error(
      strandlog::Code::kConflict,
      "group \"" + group + "\" has members: stop its consumers before you change its offsets");
}

}  // namespace strandlog::client
