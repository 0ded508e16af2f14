// ShareGroupDescribe, and the requests that describe, alter and delete a share group's offsets.
#include <numeric>

#include "broker/catalog/queue_registry.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/group_lookup.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/topics.h"
#include "broker/operations/queue_operations.h"
#include "broker/security/authorized_operations.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;
using ShareOffsets = std::map<wire::TopicPartition, wire::QueueOffsetsAnswer::Item>;
using DescribedOffsets = kafka::DescribeShareGroupOffsetsResponse;

constexpr int64_t kShareOffsetsMs = 15'000;

Task<Outcome<wire::DescribeQueuesAnswer>> find_share_group(Backend& backend, std::string name) {
  if (name.empty())
    co_return Outcome<wire::DescribeQueuesAnswer>{
        wire::WireError{Code::kInvalidArgument, "the group has no name", {}, {}}, {}, {}};
  auto task = backend.call<wire::DescribeQueuesAnswer>(
      wire::DescribeQueuesRequest{0, std::move(name)}, backend.now().plus_ms(kCoordinatorMs));
  co_return co_await task;
}

Task<KafkaError> alter_share_group(Backend& backend, wire::AlterQueueRequest request) {
  const bool exists = is_queue(backend.catalog(), request.queue);
  auto task =
      backend.call<wire::DoneAnswer>(std::move(request), backend.now().plus_ms(kCoordinatorMs));
  const auto outcome = co_await task;
  if (!outcome.error) co_return KafkaError{};
  const bool is_other_type = !exists && outcome.error->code == Code::kConflict;
  co_return KafkaError{
      is_other_type ? ErrorCode::kGroupIdNotFound : queue_coordinator_error(*outcome.error),
      outcome.error->text};
}

/// An item that has no final result by the deadline is missing.
Task<ShareOffsets> ask_share_leaders(Backend& backend, wire::QueueOffsetsRequest request,
                                     Time deadline) {
  request.catalog_index = backend.catalog().applied().value;
  const Router router = backend.router();
  auto asking = ask_queue_leaders(router, std::move(request), backend.limits_until(deadline));
  const QueueItems items = co_await asking;
  ShareOffsets results;
  for (const auto& item : items) {
    if (!item.error || !is_retriable(item.error->code)) results[item.where] = item;
  }
  co_return results;
}

KafkaError share_offset_error(const ShareOffsets& results, const wire::TopicPartition& where) {
  const auto found = results.find(where);
  if (found == results.end())
    return {ErrorCode::kRequestTimedOut, "the partition's leader did not respond"};
  const auto& error = found->second.error;
  return error ? KafkaError{read_error(*error), error->text} : KafkaError{};
}

/// Adds the topic to `group` with unknown offsets, and the partitions that have some to `native`.
void add_share_topic(const Backend& backend,
                     const kafka::DescribeShareGroupOffsetsRequest::Topic& asked,
                     DescribedOffsets::Group& group, wire::QueueOffsetsRequest& native) {
  const bool is_visible =
      backend.authorize(Access::topic(security::Operation::kDescribe, asked.name)).ok();
  group.topics.push_back(with_partition_errors<DescribedOffsets::Topic>(
      asked, is_visible ? ErrorCode::kNone : ErrorCode::kTopicAuthorizationFailed));
  const CatalogTopic* topic = backend.catalog().topic_named(asked.name);
  if (!is_visible || topic == nullptr) return;
  group.topics.back().id = topic->id.bytes;
  if (!find_subscription(backend.catalog(), group.group, topic->id)) return;
  for (const int32_t index : asked.partitions) {
    const wire::TopicPartition where{topic->id, static_cast<uint32_t>(index)};
    if (where.partition < topic->partitions.size()) native.items.push_back({where});
  }
}

std::vector<kafka::DescribeShareGroupOffsetsRequest::Topic> all_share_topics(
    const Catalog& catalog, const wire::DescribeQueuesAnswer& found) {
  std::vector<kafka::DescribeShareGroupOffsetsRequest::Topic> topics;
  if (found.queues.empty()) return topics;
  for (const std::string& name : found.queues.front().topics) {
    const CatalogTopic* topic = catalog.topic_named(name);
    if (topic == nullptr) continue;
    topics.push_back({name, std::vector<int32_t>(topic->partitions.size())});
    std::iota(topics.back().partitions.begin(), topics.back().partitions.end(), 0);
  }
  return topics;
}

Task<DescribedOffsets::Group> describe_share_offsets(
    Backend& backend, kafka::DescribeShareGroupOffsetsRequest::Group asked, Time deadline) {
  DescribedOffsets::Group group{asked.group};
  const auto found = co_await find_share_group(backend, asked.group);
  if (found.error && found.error->code != Code::kNotFound) {
    group.error = found.error->code == Code::kDenied ? ErrorCode::kGroupAuthorizationFailed
                                                     : queue_coordinator_error(*found.error);
    co_return group;
  }
  if (!asked.topics) asked.topics = all_share_topics(backend.catalog(), found.answer);
  merge_repeats(*asked.topics);
  wire::QueueOffsetsRequest native{asked.group};
  for (const auto& topic : *asked.topics) add_share_topic(backend, topic, group, native);
  std::set<wire::TopicPartition> led;
  for (const auto& item : native.items) led.insert(item.where);
  auto task = ask_share_leaders(backend, std::move(native), deadline);
  const ShareOffsets results = co_await task;
  for (auto& topic : group.topics) {
    for (auto& partition : topic.partitions) {
      const wire::TopicPartition where{TopicId{topic.id}, static_cast<uint32_t>(partition.index)};
      if (!led.contains(where)) continue;
      share_offset_error(results, where).copy_to(partition);
      if (partition.error != ErrorCode::kNone) continue;
      partition.start = kafka_offset(results.at(where).start);
      partition.lag = static_cast<int64_t>(results.at(where).counts.unfinished());
    }
  }
  co_return group;
}

kafka::ShareGroupDescribeResponse::Member share_member(const Catalog& catalog,
                                                       const wire::QueueMember& member,
                                                       int32_t epoch) {
  kafka::ShareGroupDescribeResponse::Member described{
      member.id, std::nullopt, epoch, member.client, "/" + member.host, member.topics};
  auto& topics = described.assignment.topics;
  for (const wire::TopicPartition& where : member.assigned) {
    const CatalogTopic* topic = catalog.topic(where.topic);
    if (topic == nullptr) continue;
    if (topics.empty() || topics.back().name != topic->name)
      topics.push_back({topic->id.bytes, topic->name});
    topics.back().partitions.push_back(static_cast<int32_t>(where.partition));
  }
  return described;
}

}  // namespace

Task<kafka::ShareGroupDescribeResponse> serve(const KafkaCall& call,
                                              kafka::ShareGroupDescribeRequest request) {
  kafka::ShareGroupDescribeResponse response;
  std::set<std::string> seen;
  for (const std::string& name : request.groups) {
    if (!seen.insert(name).second) continue;
    const auto found = co_await find_share_group(call.backend, name);
    auto& described = response.groups.emplace_back();
    described.group = name;
    if (found.error)
      KafkaError{queue_coordinator_error(*found.error), found.error->text}.copy_to(described);
    if (request.include_operations)
      described.operations =
          group_operations(call.backend.security().authorizer, call.backend.principal(), name);
    for (const auto& queue : found.answer.queues) {
      described.state = state_name_of(queue);
      described.epoch = described.assignment_epoch = static_cast<int32_t>(queue.epoch);
      described.assignor = "simple";
      for (const wire::QueueMember& member : queue.members)
        described.members.push_back(share_member(call.backend.catalog(), member, described.epoch));
    }
  }
  co_return response;
}

Task<DescribedOffsets> serve(const KafkaCall& call,
                             kafka::DescribeShareGroupOffsetsRequest request) {
  DescribedOffsets response;
  const Time deadline = call.backend.now().plus_ms(kShareOffsetsMs);
  std::set<std::string> seen;
  for (auto& asked : request.groups) {
    if (!seen.insert(asked.group).second) continue;
    auto task = describe_share_offsets(call.backend, std::move(asked), deadline);
    auto group = co_await task;
    response.groups.push_back(std::move(group));
  }
  co_return response;
}

Task<kafka::AlterShareGroupOffsetsResponse> serve(const KafkaCall& call,
                                                  kafka::AlterShareGroupOffsetsRequest request) {
  if (request.group.empty())
    co_return kafka::AlterShareGroupOffsetsResponse{.error = ErrorCode::kInvalidGroupId};
  kafka::AlterShareGroupOffsetsResponse response;
  const Catalog& catalog = call.backend.catalog();
  auto targets = resolve_partitions(catalog, request, response);
  std::erase_if(targets, [](const auto& target) {
    if (target.asked->start < 0) target.answered->error = ErrorCode::kOffsetOutOfRange;
    return target.asked->start < 0;
  });
  for (auto& topic : response.topics) {
    if (const CatalogTopic* known = catalog.topic_named(topic.name)) topic.id = known->id.bytes;
  }
  if (targets.empty()) co_return response;
  std::set<std::string> topics;
  wire::QueueOffsetsRequest native{request.group, {}, true};
  for (const auto& target : targets) {
    topics.insert(catalog.topic(target.where.topic)->name);
    native.items.push_back({target.where, {static_cast<uint64_t>(target.asked->start)}});
  }
  auto adding = alter_share_group(
      call.backend,
      {request.group, wire::AlterQueueRequest::Action::kAddTopics, {topics.begin(), topics.end()}});
  const KafkaError error = co_await adding;
  if (error.is_error())
    co_return kafka::AlterShareGroupOffsetsResponse{0, error.code, error.message};
  auto task = ask_share_leaders(call.backend, std::move(native),
                                call.backend.now().plus_ms(kShareOffsetsMs));
  const ShareOffsets results = co_await task;
  for (const auto& target : targets)
    share_offset_error(results, target.where).copy_to(*target.answered);
  co_return response;
}

Task<kafka::DeleteShareGroupOffsetsResponse> serve(const KafkaCall& call,
                                                   kafka::DeleteShareGroupOffsetsRequest request) {
  if (request.group.empty())
    co_return kafka::DeleteShareGroupOffsetsResponse{.error = ErrorCode::kInvalidGroupId};
  kafka::DeleteShareGroupOffsetsResponse response;
  if (request.topics.empty()) co_return response;
  wire::AlterQueueRequest native{request.group, wire::AlterQueueRequest::Action::kRemoveTopics};
  const std::vector<std::string> known = topics_of_queue(call.backend.catalog(), request.group);
  for (const auto& [name] : request.topics) {
    const CatalogTopic* topic = call.backend.catalog().topic_named(name);
    response.topics.push_back({name, topic ? topic->id.bytes : kafka::Uuid{}});
    if (std::ranges::binary_search(known, name)) {
      native.topics.push_back(name);
    } else {
      KafkaError{ErrorCode::kUnknownTopicOrPartition, "the group has no offsets in this topic"}
          .copy_to(response.topics.back());
    }
  }
  auto task = alter_share_group(call.backend, std::move(native));
  const KafkaError error = co_await task;
  if (error.is_error()) response = {0, error.code, error.message};
  co_return response;
}

}  // namespace strandlog::broker
