#include "broker/operations/time_starts.h"

namespace strandlog::broker {

Async<std::vector<Offset>> find_timestamp(const Router& router,
                                          std::vector<wire::TopicPartition> partitions,
                                          int64_t time_ms, RouteLimits limits) {
  wire::OffsetsForTimesRequest request;
  for (const wire::TopicPartition& where : partitions) request.items.push_back({where, time_ms});
  auto asking = router.ask_leaders<wire::OffsetsForTimesAnswer>(std::move(request), limits);
  const auto items = co_await asking;
  std::vector<Offset> offsets;
  for (const auto& item : items) {
    if (item.error) co_return to_error(*item.error);
    offsets.push_back(item.offset);
  }
  co_return offsets;
}

Async<TimeStarts> find_time_starts(const Router& router,
                                   std::vector<wire::TopicPartition> partitions, int64_t time_ms,
                                   RouteLimits limits) {
  TimeStarts starts;
  AWAIT_ASSIGN(starts.offsets, find_timestamp(router, partitions, time_ms, limits));
  wire::ListOffsetsRequest request;
  for (const wire::TopicPartition& where : partitions) request.items.push_back({where});
  auto asking = router.ask_leaders<wire::ListOffsetsAnswer>(std::move(request), limits);
  const auto logs = co_await asking;
  // A log can begin with offsets that have no record.
  AWAIT_ASSIGN(const auto firsts, find_timestamp(router, partitions, 0, limits));
  for (size_t i = 0; i < logs.size(); ++i) {
    if (const auto& error = logs[i].error) co_return to_error(*error);
    const auto& deleted = logs[i].deleted;
    if (deleted && deleted->reaches_timestamp(time_ms, starts.offsets[i] <= firsts[i]))
      starts.after_deleted.push_back(partitions[i]);
  }
  co_return starts;
}

}  // namespace strandlog::broker
