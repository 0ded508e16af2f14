#include "broker/keys/placement_changes.h"

#include <algorithm>

#include "broker/catalog/key_checks.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/dynamic_config_table.h"

namespace strandlog::broker {
namespace {

bool moves_keys(const CatalogTopic& topic, const wire::AlterTopicRequest& request) {
  SettingMap settings = topic.settings;
  for (const std::string& name : request.unset) settings.erase(name);
  for (const auto& [name, value] : request.set) settings[name] = value;
  if (!has_key_index(settings)) return false;
  if (request.partitions > topic.partitions.size()) return true;
  // Another partitioner is the way out for a topic whose keys do not fit this one.
  return topic.keys && topic.keys->unchecked.empty() && topic.keys->misplaced.empty() &&
         topic.partitions.size() > 1 &&
         key_partitioner_of(settings) != key_partitioner_of(topic.settings);
}

/// Why the topic must have no records for this change, or nothing.
std::string reason_to_be_empty(const Catalog& catalog, const CatalogTopic& topic,
                               const wire::AlterTopicRequest& request,
                               const std::vector<std::string>& ordered_queues) {
  if (moves_keys(topic, request))
    return "a topic with key.index=true cannot get more partitions or another partitioner while "
           "it has records, because its keys would move: replay it into a new topic";
  for (const std::string& queue : ordered_queues) {
    if (catalog.feature_level() >= kLevelPagedJobs && !queue_rule_of(catalog, queue).allows_growth)
      return "ordered queue \"" + queue +
             "\" reads this topic, and a producer that has not seen the new partitions would "
             "reorder its jobs: stop the producers, and then set " +
             kQueueAllowsGrowth + "=true on the queue";
  }
  return {};
}

Async<> check_is_empty(const Router& router, std::vector<wire::TopicPartition> partitions,
                       std::string refusal, RouteLimits limits) {
  wire::ListOffsetsRequest request;
  for (const wire::TopicPartition& where : partitions) request.items.push_back({where});
  auto asking = router.ask_leaders<wire::ListOffsetsAnswer>(std::move(request), limits);
  const auto logs = co_await asking;
  for (const auto& log : logs) {
    if (log.error)
      co_return Error{Code::kBusy, "cannot tell whether the topic has records: " + log.error->text};
  }
  if (std::ranges::none_of(logs, [](const auto& log) { return log.start < log.end; })) co_return {};
  co_return Error{Code::kConflict, std::move(refusal)};
}

Async<> check_delays(const Router& router, std::string queue,
                     std::vector<wire::TopicPartition> partitions, RouteLimits limits) {
  wire::QueueOffsetsRequest request{
      .queue = queue, .catalog_index = router.catalog().applied().value, .finds_delays = true};
  for (const wire::TopicPartition& where : partitions) request.items.push_back({where});
  auto asking = router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request), limits);
  const auto items = co_await asking;
  for (const auto& item : items) {
    if (item.error)
      co_return Error{Code::kBusy, "cannot tell whether ordered queue \"" + queue +
                                       "\" has delayed jobs: " + item.error->text};
    if (item.has_distant_job)
      co_return Error{Code::kConflict,
                      "ordered queue \"" + queue + "\" has a job with a long delay in partition " +
                          std::to_string(item.where.partition) +
                          ", and with more partitions all new jobs would wait for it: first cancel "
                          "it, make it due, or wait for it"};
  }
  co_return {};
}

Async<> check_placement(const Router& router, std::vector<wire::TopicPartition> partitions,
                        std::string refusal, std::vector<std::string> queues, RouteLimits limits) {
  if (!refusal.empty()) AWAIT_TRY(check_is_empty(router, partitions, refusal, limits));
  for (const std::string& queue : queues)
    AWAIT_TRY(check_delays(router, queue, partitions, limits));
  co_return {};
}

}  // namespace

void PlacementChanges::admit(const ReplyTo& to, const wire::AlterTopicRequest& request,
                             uint32_t deadline_ms, std::function<void()> proceed) {
  constexpr size_t kMaxChecks = 100;
  const Catalog& catalog = router_.catalog();
  const CatalogTopic* topic = catalog.topic_named(request.name);
  // A link must follow its source.
  if (topic == nullptr || to.principal.kind == Principal::Kind::kBroker) return proceed();
  std::vector<std::string> ordered;
  if (request.partitions > topic->partitions.size()) ordered = queues_of_topic(catalog, topic->id);
  std::erase_if(ordered, [&](const std::string& queue) {
    return !queue_rule_of(catalog, queue).orders_keys;
  });
  std::string refusal = reason_to_be_empty(catalog, *topic, request, ordered);
  if (refusal.empty() && ordered.empty()) return proceed();
  if (checks_.size() >= kMaxChecks)
    return to.fail(Code::kBusy, "too many topics are being changed: retry");
  std::vector<wire::TopicPartition> partitions;
  for (uint32_t i = 0; i < topic->partitions.size(); ++i) partitions.push_back({topic->id, i});
  const int64_t ms = deadline_ms / 2;
  checks_.push_back({to, std::move(proceed),
                     check_placement(router_, std::move(partitions), std::move(refusal),
                                     std::move(ordered), {ms, ms})});
}

void PlacementChanges::resume() {
  std::erase_if(checks_, [](Check& check) {
    if (!check.verdict.is_done()) return false;
    if (const Result<void> allowed = check.verdict.take(); allowed.ok()) {
      check.proceed();
    } else {
      check.to.fail(allowed.error().code, allowed.error().text);
    }
    return true;
  });
}

}  // namespace strandlog::broker
