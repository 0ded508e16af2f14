#include "broker/operations/queue_operations.h"

#include "broker/catalog/key_checks.h"
#include "broker/operations/catalog_changes.h"

namespace strandlog::broker {
namespace {

using JobAction = wire::QueueOffsetsRequest::Action;
constexpr wire::JobRange kEveryJob{{}, {INT64_MAX}};

// This broker has applied the response's catalog index, unless it lags for too long.
Async<wire::DescribeQueuesAnswer> look_up_queue(const Router& router, std::string name,
                                                RouteLimits limits) {
  const Error missing{Code::kNotFound, "there is no queue \"" + name + "\""};
  if (name.empty()) co_return missing;
  const wire::DescribeQueuesRequest request{0, name};
  auto asking =
      answer_of<wire::DescribeQueuesAnswer>(router.call_coordinator(name, request, limits));
  auto found = co_await asking;
  if (found.ok() ? found->queues.empty() : found.error().code == Code::kNotFound) co_return missing;
  CO_TRY(found);
  auto applying = router.wait_for_catalog(Index{found->catalog_index}, limits.retry_ms);
  (void)(co_await applying).ok();
  co_return found;
}

Task<QueueProgress> ask_chosen_partitions(const Router& router, DescribedQueue queue,
                                          wire::QueueOffsetsRequest request,
                                          std::optional<ChosenJobs> chosen, RouteLimits limits) {
  QueueProgress progress{std::move(queue)};
  request.queue = progress.queue.name;
  for (const std::string& name : progress.queue.topics) {
    const CatalogTopic* topic = router.catalog().topic_named(name);
    if (topic == nullptr || (chosen && chosen->topic != name)) continue;
    progress.topic_names[topic->id] = name;
    for (uint32_t number = 0; number < topic->partitions.size(); ++number) {
      if (!chosen || chosen->partition == number)
        request.items.push_back({{topic->id, number}, {}, {chosen ? chosen->offsets : kEveryJob}});
    }
  }
  auto asking = ask_queue_leaders(router, std::move(request), limits);
  progress.partitions = co_await asking;
  for (const auto& item : progress.partitions) {
    if (item.error) progress.failure = to_error(*item.error);
  }
  std::erase_if(progress.partitions, [](const auto& item) { return item.error.has_value(); });
  std::ranges::sort(progress.partitions, {}, &wire::QueueOffsetsAnswer::Item::where);
  co_return progress;
}

Async<QueueItems> change_queue_jobs(const Router& router, std::string name, JobAction action,
                                    std::optional<ChosenJobs> chosen, RouteLimits limits) {
  AWAIT_ASSIGN(auto found, look_up_queue(router, name, limits));
  AWAIT_TRY(router.wait_for_catalog(Index{found.catalog_index}, 0));  // or it might miss a topic
  const wire::QueueOffsetsRequest request{
      .queue = name, .catalog_index = found.catalog_index, .action = action, .pages_expired = true};
  auto changing =
      ask_chosen_partitions(router, std::move(found.queues[0]), request, std::move(chosen), limits);
  QueueProgress changed = co_await changing;
  if (!changed.failure) co_return std::move(changed.partitions);
  if (changed.partitions.empty()) co_return *changed.failure;
  // Other codes promise that nothing has changed.
  co_return Error{Code::kTimeout, "only some partitions were changed: " + changed.failure->text};
}

}  // namespace

Task<QueueItems> ask_queue_leaders(const Router& router, wire::QueueOffsetsRequest request,
                                   RouteLimits limits) {
  limits.batch = wire::kMaxQueueItems;
  return router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request), limits);
}

Task<QueueProgress> survey_queue(const Router& router, DescribedQueue queue,
                                 wire::QueueOffsetsRequest request, RouteLimits limits) {
  return ask_chosen_partitions(router, std::move(queue), std::move(request), {}, limits);
}

Async<QueueProgress> describe_queue(const Router& router, std::string name,
                                    wire::QueueOffsetsRequest request, RouteLimits limits) {
  AWAIT_ASSIGN(auto found, look_up_queue(router, std::move(name), limits));
  request.catalog_index = found.catalog_index;
  auto surveying = survey_queue(router, std::move(found.queues[0]), std::move(request), limits);
  co_return co_await surveying;
}

Async<> configure_queue(const Router& router, wire::ChangeConfigs change, RouteLimits limits) {
  AWAIT_ASSIGN(auto found, look_up_queue(router, change.entity.name, limits));
  AWAIT_ASSIGN(const Index index, change_catalog(router, std::move(change), limits));
  const wire::QueueOffsetsRequest request{.queue = {}, .catalog_index = index.value};
  auto confirming = survey_queue(router, std::move(found.queues[0]), request, limits);
  const QueueProgress confirmed = co_await confirming;
  if (!confirmed.failure) co_return {};
  co_return Error{
      confirmed.failure->code,
      "the change is stored, but not every leader has confirmed it: " + confirmed.failure->text};
}

Async<uint64_t> purge_queue(const Router& router, std::string name, bool purges_dead,
                            RouteLimits limits) {
  const JobAction action = purges_dead ? JobAction::kPurgeDead : JobAction::kPurge;
  AWAIT_ASSIGN(const QueueItems items,
               change_queue_jobs(router, std::move(name), action, {}, limits));
  uint64_t purged = 0;
  for (const auto& item : items) purged += item.changed;
  co_return purged;
}

Async<wire::QueueOffsetsAnswer::Item> change_job(const Router& router, std::string name,
                                                 JobAction action, ChosenJob job,
                                                 RouteLimits limits) {
  AWAIT_ASSIGN(const auto found, look_up_queue(router, name, limits));
  const CatalogTopic* topic = router.catalog().topic_named(job.topic);
  if (topic != nullptr && job.key) job.partition = key_placement_of(*topic).partition_of(*job.key);
  if (topic == nullptr || std::ranges::count(found.queues[0].topics, job.topic) == 0 ||
      job.partition >= topic->partitions.size())
    co_return Error{Code::kNotFound, "the queue has no such partition"};
  const wire::QueueOffsetsRequest request{.queue = name,
                                          .items = {{{topic->id, job.partition}, job.offset}},
                                          .catalog_index = found.catalog_index,
                                          .action = action,
                                          .is_by_key = job.key.has_value(),
                                          .key = job.key.value_or("")};
  auto asking = ask_queue_leaders(router, request, limits);
  const QueueItems items = co_await asking;
  if (items[0].error) co_return to_error(*items[0].error);
  if (items[0].found == wire::FoundJob::kNone)
    co_return Error{Code::kNotFound, "the topic has no such record"};
  co_return items[0];
}

Async<Redriven> redrive_queue(const Router& router, std::string name,
                              std::optional<ChosenJobs> chosen, RouteLimits limits) {
  AWAIT_ASSIGN(const QueueItems items,
               change_queue_jobs(router, std::move(name), JobAction::kRevive, chosen, limits));
  if (chosen && items.empty()) co_return Error{Code::kNotFound, "the queue has no such partition"};
  Redriven redriven;
  for (const auto& item : items) {
    redriven.revived += item.changed;
    if (!chosen) redriven.missing += item.forgotten;
    uint64_t listed = 0;  // a leader of version 0.5.0 only lists them
    for (const wire::JobRange& range : item.expired) listed += range.end.value - range.begin.value;
    redriven.missing += std::max(listed, item.expired_jobs);
  }
  co_return redriven;
}

}  // namespace strandlog::broker
