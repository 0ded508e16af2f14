// OffsetCommit, OffsetFetch and OffsetDelete. Native consumers have the same offsets.
#include "broker/kafka/apis.h"
#include "broker/kafka/group_lookup.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

constexpr size_t kMaxOffsetMetadata = 4096;
constexpr size_t kOffsetsPerCommit = 5000;

Task<Outcome<wire::CommitOffsetsAnswer>> start_commit(Backend& backend, wire::groups::Commit commit,
                                                      bool adds_group = false) {
  return backend.call<wire::CommitOffsetsAnswer>(
      wire::CommitOffsetsRequest{std::move(commit), adds_group},
      backend.now().plus_ms(kCoordinatorMs));
}

/// Of the partitions in `wanted`, or without it of all that have an offset.
std::vector<kafka::OffsetFetchResponse::Topic> committed_offsets(
    const Catalog& catalog, const FoundGroup& group,
    const std::optional<std::vector<kafka::OffsetFetchRequest::Topic>>& wanted,
    bool requires_stable) {
  using Partition = kafka::OffsetFetchResponse::Partition;
  std::map<std::string, std::map<int32_t, Partition>> stored;
  if (group.state) {
    for (const wire::CommittedOffset& one : group.state->offsets) {
      const auto index = static_cast<int32_t>(one.where.partition);
      if (const CatalogTopic* topic = catalog.topic(one.where.topic))
        stored[translate_topic_name(topic->name)][index] = {
            index, kafka_offset(one.offset), std::max(one.leader_epoch, -1), one.metadata};
    }
    for (const wire::TopicPartition& where : group.state->unstable) {
      const auto index = static_cast<int32_t>(where.partition);
      if (const CatalogTopic* topic = catalog.topic(where.topic); topic && requires_stable)
        stored[translate_topic_name(topic->name)][index] = {
            .index = index, .error = ErrorCode::kUnstableOffsetCommit};
    }
  }
  std::vector<kafka::OffsetFetchResponse::Topic> topics;
  if (!wanted) {
    for (auto& [name, partitions] : stored) {
      topics.push_back({name});
      for (auto& [index, partition] : partitions)
        topics.back().partitions.push_back(std::move(partition));
    }
    return topics;
  }
  for (const auto& [name, indexes] : *wanted) {
    topics.push_back({name});
    auto& partitions = stored[name];
    for (const int32_t index : std::set(indexes.begin(), indexes.end())) {
      const auto found = partitions.find(index);
      topics.back().partitions.push_back(found == partitions.end()
                                             ? Partition{.index = index, .error = group.error}
                                             : found->second);
    }
  }
  return topics;
}

/// The offsets in `wanted`, or without it the whole group.
Task<FoundGroup> read_offsets(
    Backend& backend, std::string group,
    const std::optional<std::vector<kafka::OffsetFetchRequest::Topic>>& wanted) {
  std::optional<std::vector<wire::TopicPartition>> only_offsets;
  std::set<std::string> unknown;
  if (wanted) {
    std::set<wire::TopicPartition> known;
    for (const auto& [name, indexes] : *wanted) {
      const CatalogTopic* topic = backend.catalog().topic_named(translate_topic_name(name));
      if (!topic) unknown.insert(translate_topic_name(name));
      for (const int32_t index : indexes) {
        if (topic && static_cast<uint32_t>(index) < topic->partitions.size())
          known.insert({topic->id, static_cast<uint32_t>(index)});
      }
    }
    only_offsets.emplace(known.begin(), known.end());
  }
  // This broker's catalog may lag. "No offset" would make the consumer skip or repeat records.
  if (!unknown.empty()) {
    auto task = describe_topics(backend, std::move(unknown));
    const wire::MetadataAnswer metadata = co_await task;
    for (const auto& topic : metadata.topics) {
      const bool is_missing = topic.error && (topic.error->code == Code::kNotFound ||
                                              topic.error->code == Code::kInvalidArgument);
      if (!is_missing) co_return FoundGroup{ErrorCode::kCoordinatorLoadInProgress, {}};
    }
  }
  auto task = find_group(backend, std::move(group), std::move(only_offsets));
  co_return co_await task;
}

// A static member that hears UNKNOWN_MEMBER_ID would join again and replace its successor.
template <class Request>
ErrorCode why_refused(const wire::GroupState& group, const Request& request) {
  if (std::ranges::count(group.members, request.member_id, &wire::GroupMember::id) > 0)
    return group.classic ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
  const std::string instance = request.instance_id.value_or("");
  if (!instance.empty() &&
      std::ranges::count(group.members, instance, &wire::GroupMember::instance) > 0)
    return ErrorCode::kFencedInstanceId;
  return ErrorCode::kUnknownMemberId;
}

/// For a commit that names a generation, but no member of the group.
ErrorCode missing_member_error(const FoundGroup& group, bool knows_group_not_found) {
  if (group.error != ErrorCode::kNone) return group.error;
  if (group.state) return ErrorCode::kUnknownMemberId;
  return knows_group_not_found ? ErrorCode::kGroupIdNotFound : ErrorCode::kIllegalGeneration;
}

/// Without an error, the group has refused the offsets.
ErrorCode transactional_commit_error(const std::optional<wire::WireError>& error) {
  if (!error) return ErrorCode::kUnknownMemberId;
  if (error->code == Code::kUnknownProducer) return ErrorCode::kInvalidProducerEpoch;
  if (error->code == Code::kInvalidArgument) return ErrorCode::kInvalidTxnState;
  return coordinator_error(*error);
}

/// Stores the targets' offsets, or removes them, and sets their errors.
template <class Targets>
Task<bool> commit_all(Backend& backend, const kafka::OffsetCommitRequest& request, Targets targets,
                      bool removes) {
  for (const auto& chunk : in_chunks(targets, kOffsetsPerCommit)) {
    wire::groups::Commit commit;
    commit.group = request.group;
    // After assign(), a KIP-848 consumer has a member ID without having joined.
    if (request.generation >= 0) commit.member = request.member_id;
    commit.generation = static_cast<uint64_t>(std::max(request.generation, 0));
    commit.removes = removes;
    for (const auto& target : chunk) {
      const Offset offset{removes ? 0 : static_cast<uint64_t>(target.asked->offset)};
      commit.items.push_back({target.where, offset, target.asked->metadata.value_or(""), 0,
                              target.asked->leader_epoch});
    }
    auto task = start_commit(backend, std::move(commit));
    const auto outcome = co_await task;
    const std::set refused(outcome.answer.refused.begin(), outcome.answer.refused.end());
    ErrorCode error =
        outcome.error ? coordinator_error(*outcome.error) : ErrorCode::kUnknownMemberId;
    if (error == ErrorCode::kUnknownMemberId && (outcome.error || !refused.empty())) {
      const FoundGroup group = co_await find_group(backend, request.group);
      if (group.state) error = why_refused(*group.state, request);
    }
    for (const auto& target : chunk) {
      if (outcome.error || refused.contains(target.where)) target.answered->error = error;
    }
  }
  co_return true;
}

// After an error of the coordinator, librdkafka looks for the new one, but does not repeat its
// OffsetFetch: the assigned partitions never start. It does repeat it for an unstable partition.
// Other clients act on the group's error, and ignore the partitions.
bool needs_retry_hint(ErrorCode group_error, int16_t version) {
  constexpr int16_t kFirstVersionWithUnstableOffsets = 7;
  return version >= kFirstVersionWithUnstableOffsets &&
         (group_error == ErrorCode::kNotCoordinator ||
          group_error == ErrorCode::kCoordinatorNotAvailable ||
          group_error == ErrorCode::kCoordinatorLoadInProgress);
}

}  // namespace

Task<kafka::OffsetCommitResponse> serve(const KafkaCall& call, kafka::OffsetCommitRequest request) {
  constexpr int16_t kFirstVersionWithEpochs = 9;
  kafka::OffsetCommitResponse response;
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  if (request.generation >= 0 && request.member_id.empty()) {
    const FoundGroup group = co_await find_group(call.backend, request.group);
    const ErrorCode error =
        missing_member_error(group, call.client.version >= kFirstVersionWithEpochs);
    for (const auto& target : targets) target.answered->error = error;
    co_return response;
  }
  // A negative offset means "none". KafkaJS resets a group in this way.
  decltype(targets) stored, removed;
  for (const auto& target : targets) {
    if (target.asked->metadata && target.asked->metadata->size() > kMaxOffsetMetadata) {
      target.answered->error = ErrorCode::kOffsetMetadataTooLarge;
    } else {
      (target.asked->offset < 0 ? removed : stored).push_back(target);
    }
  }
  if (!removed.empty() && (request.member_id.empty() || request.generation < 0)) {
    const FoundGroup group = co_await find_group(call.backend, request.group);
    const bool has_members = group.state && !group.state->members.empty();
    const ErrorCode error = has_members ? ErrorCode::kUnknownMemberId : group.error;
    for (const auto& target : removed) target.answered->error = error;
    if (error != ErrorCode::kNone) removed.clear();
  }
  auto storing = commit_all(call.backend, request, std::move(stored), false);
  co_await storing;
  auto removing = commit_all(call.backend, request, std::move(removed), true);
  co_await removing;
  co_return response;
}

Task<kafka::TxnOffsetCommitResponse> serve(const KafkaCall& call,
                                           kafka::TxnOffsetCommitRequest request) {
  constexpr int16_t kFirstVersionThatAddsGroup = 5;
  const bool adds_group = call.client.version >= kFirstVersionThatAddsGroup;
  const bool may_be_late =
      !adds_group && !call.backend.late_requests().admit(
                         sender_of(call, request.group, request.producer_id, request.producer_epoch,
                                   kafka::TxnOffsetCommitRequest::kApi.key),
                         call.connection);
  kafka::TxnOffsetCommitResponse response;
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  if (request.generation < 0 && !request.member_id.empty()) {  // a KIP-848 consumer after assign()
    const FoundGroup group = co_await find_group(call.broker, request.group);
    if (group.error == ErrorCode::kNone && (!group.state || group.state->members.empty()))
      request.member_id.clear();
  }
  ErrorCode refusal = ErrorCode::kNone;
  if (request.generation >= 0 && request.member_id.empty()) {
    const FoundGroup group = co_await find_group(call.broker, request.group);
    refusal = missing_member_error(group, call.client.version > kFirstVersionThatAddsGroup);
  }
  std::erase_if(targets, [&](const auto& target) {
    target.answered->error = refusal;
    if (may_be_late) target.answered->error = ErrorCode::kCoordinatorLoadInProgress;
    if (target.asked->metadata && target.asked->metadata->size() > kMaxOffsetMetadata)
      target.answered->error = ErrorCode::kOffsetMetadataTooLarge;
    if (request.transactional_id.empty()) target.answered->error = ErrorCode::kInvalidRequest;
    if (request.group.empty()) target.answered->error = ErrorCode::kInvalidGroupId;
    return target.answered->error != ErrorCode::kNone || target.asked->offset < 0;
  });
  for (const auto& chunk : in_chunks(targets, kOffsetsPerCommit)) {
    wire::groups::Commit commit;
    commit.group = request.group;
    commit.member = request.member_id;
    commit.generation = static_cast<uint64_t>(std::max(request.generation, 0));
    commit.transactional_id = request.transactional_id;
    commit.producer = request.producer_id;
    commit.epoch = request.producer_epoch;
    for (const auto& target : chunk)
      commit.items.push_back({target.where, Offset{static_cast<uint64_t>(target.asked->offset)},
                              target.asked->metadata.value_or(""), 0, target.asked->leader_epoch});
    auto task = start_commit(call.backend, std::move(commit), adds_group);
    const auto outcome = co_await task;
    if (!outcome.error && outcome.answer.refused.empty()) continue;
    ErrorCode error = transactional_commit_error(outcome.error);
    if (error == ErrorCode::kUnknownMemberId) {
      const FoundGroup group = co_await find_group(call.backend, request.group);
      if (group.state) error = why_refused(*group.state, request);
      if (error == ErrorCode::kStaleMemberEpoch) error = ErrorCode::kIllegalGeneration;
    }
    for (const auto& target : chunk) target.answered->error = error;
  }
  co_return response;
}

Task<kafka::OffsetFetchResponse> serve(const KafkaCall& call, kafka::OffsetFetchRequest request) {
  constexpr int16_t kFirstVersionWithGroups = 8;
  constexpr int16_t kFirstVersionWithGroupError = 2;
  if (call.client.version < kFirstVersionWithGroups)
    request.groups.push_back({.group = request.group, .topics = std::move(request.topics)});
  kafka::OffsetFetchResponse response;
  std::set<std::string> seen;
  uint64_t bytes = 0;
  for (auto& asked : request.groups) {
    if (!seen.insert(asked.group).second) continue;
    if (bytes > call.backend.config().kafka.max_in_flight_bytes / 4) {  // the client asks again
      response.groups.push_back({asked.group, {}, ErrorCode::kCoordinatorLoadInProgress});
      continue;
    }
    if (asked.topics) merge_repeats(*asked.topics);
    const FoundGroup group = co_await read_offsets(call.backend, asked.group, asked.topics);
    auto& answered = response.groups.emplace_back();
    answered.group = asked.group;
    answered.error = group.error;
    if (group.error == ErrorCode::kNone || call.client.version < kFirstVersionWithGroupError) {
      answered.topics =
          committed_offsets(call.backend.catalog(), group, asked.topics, request.require_stable);
    } else if (needs_retry_hint(group.error, call.client.version)) {
      answered.topics = committed_offsets(
          call.backend.catalog(), {ErrorCode::kUnstableOffsetCommit, {}}, asked.topics, false);
    }
    for (const auto& topic : answered.topics) {
      for (const auto& partition : topic.partitions)
        bytes += sizeof partition + partition.metadata.size();
    }
  }
  if (call.client.version < kFirstVersionWithGroups) {
    response.topics = std::move(response.groups.front().topics);
    response.error = response.groups.front().error;
  }
  co_return response;
}

Task<kafka::OffsetDeleteResponse> serve(const KafkaCall& call, kafka::OffsetDeleteRequest request) {
  kafka::OffsetDeleteResponse response;
  const FoundGroup group = co_await find_group(call.backend, request.group);
  if (!group.state) {
    response.error = group.error == ErrorCode::kNone ? ErrorCode::kGroupIdNotFound : group.error;
    co_return response;
  }
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  std::set<TopicId> subscribed;
  for (const wire::GroupMember& member : group.state->members) {
    for (const std::string& name : member.topics) {
      if (const CatalogTopic* topic = call.backend.catalog().topic_named(name))
        subscribed.insert(topic->id);
    }
  }
  std::erase_if(targets, [&](const auto& target) {
    if (subscribed.contains(target.where.topic))
      target.answered->error = ErrorCode::kGroupSubscribedToTopic;
    return subscribed.contains(target.where.topic);
  });
  for (const auto& chunk : in_chunks(targets, kOffsetsPerCommit)) {
    wire::groups::Commit commit;
    commit.group = request.group;
    commit.removes = true;
    for (const auto& target : chunk) commit.items.push_back({target.where, {}});
    auto task = start_commit(call.backend, std::move(commit));
    const auto outcome = co_await task;
    if (outcome.error) response.error = coordinator_error(*outcome.error);
  }
  co_return response;
}

}  // namespace strandlog::broker
