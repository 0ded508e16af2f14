#include "broker/operations/settings_operations.h"

namespace strandlog::broker {
namespace {

/// A partition, and the plan that it belongs to.
using PlannedLogs = std::vector<std::pair<wire::TopicPartition, PlannedSettings*>>;

Async<> add_losses(const Router& router, PlannedLogs logs, int64_t wall_ms, RouteLimits limits) {
  wire::DescribePartitionsRequest sizes_request;
  wire::ListOffsetsRequest times_request;
  for (const auto& [where, plan] : logs) {
    sizes_request.items.push_back(where);
    times_request.items.push_back({where, plan->loss.cutoff_ms(wall_ms)});
  }
  auto sizing = router.ask_leaders<wire::DescribePartitionsAnswer>(sizes_request, limits);
  auto timing = router.ask_leaders<wire::ListOffsetsAnswer>(times_request, limits);
  const auto sizes = co_await sizing;
  const auto kept = co_await timing;
  wire::CountRecordsRequest counts_request;
  for (const auto& log : kept) {
    counts_request.items.push_back({log.where});
    counts_request.items.push_back({log.where, log.start});
  }
  limits.retry_ms = 0;  // it has waited for the leaders
  auto counting = router.ask_leaders<wire::CountRecordsAnswer>(counts_request, limits);
  const auto counts = co_await counting;
  for (size_t i = 0; i < logs.size(); ++i) {
    const auto &all = counts[2 * i], &recent = counts[2 * i + 1];
    PlannedSettings& plan = *logs[i].second;
    if (sizes[i].error || kept[i].error || all.error || recent.error) {
      ++plan.unknown_partitions;
    } else {
      plan.loss.add({all.records, sizes[i].bytes + sizes[i].remote_bytes, recent.records});
    }
  }
  co_return {};
}

}  // namespace

Async<std::vector<PlannedSettings>> plan_settings(const Router& router,
                                                  wire::DescribeSettingsRequest request,
                                                  int64_t wall_ms, RouteLimits limits) {
  constexpr size_t kLogsPerStep = 128;  // a broker runs only so many lookups by time at once
  const auto asked = std::exchange(request.items, {});
  std::vector<PlannedSettings> plans;
  while (plans.size() < asked.size()) {
    const auto page = std::span(asked).subspan(plans.size());
    request.items.assign(page.begin(), page.size() > wire::kMaxSettingsItems
                                           ? page.begin() + wire::kMaxSettingsItems
                                           : page.end());
    Router::Call call{BrokerId{}, request};
    AWAIT_ASSIGN(const auto answer,
                 answer_of<wire::DescribeSettingsAnswer>(router.call_broker(std::move(call))));
    for (const auto& item : answer.items) {
      if (item.error) co_return to_error(*item.error);
      plans.push_back({asked[plans.size()].topic, item, {item.before, item.after, item.now_ms}});
    }
    auto yielding = router.pause(router.now().plus_ms(1), 1);  // to the other requests
    co_await yielding;
  }
  PlannedLogs logs;
  for (PlannedSettings& plan : plans) {
    const CatalogTopic* topic = router.catalog().topic_named(plan.topic);
    if (topic == nullptr || !plan.loss.shortens()) continue;
    for (uint32_t number = 0; number < topic->partitions.size(); ++number)
      logs.emplace_back(wire::TopicPartition{topic->id, number}, &plan);
  }
  const Time retries_until = router.now().plus_ms(limits.retry_ms);
  for (auto next = logs.begin(); next != logs.end();) {
    PlannedLogs step;
    while (next != logs.end() && step.size() < kLogsPerStep) step.push_back(*next++);
    if (router.now() >= retries_until) limits.retry_ms = 0;
    AWAIT_TRY(add_losses(router, std::move(step), wall_ms, limits));
  }
  co_return plans;
}

}  // namespace strandlog::broker
