#include "broker/operations/group_operations.h"

namespace strandlog::broker {
namespace {

using NewOffsets = std::vector<wire::CommittedOffset>;

Async<NewOffsets> offsets_at_time(const Router& router, const OffsetReset& reset,
                                  RouteLimits limits) {
  wire::OffsetsForTimesRequest request;
  for (const wire::TopicPartition& where : reset.partitions)
    request.items.push_back({where, *reset.time_ms});
  auto asking = router.ask_leaders<wire::OffsetsForTimesAnswer>(std::move(request), limits);
  const auto items = co_await asking;
  NewOffsets offsets;
  for (const auto& item : items) {
    if (item.error) co_return to_error(*item.error);
    offsets.push_back({item.where, item.offset});
  }
  co_return offsets;
}

Async<NewOffsets> offsets_within_logs(const Router& router, const OffsetReset& reset,
                                      RouteLimits limits) {
  wire::ListOffsetsRequest request;
  for (const wire::TopicPartition& where : reset.partitions) request.items.push_back({where});
  auto asking = router.ask_leaders<wire::ListOffsetsAnswer>(std::move(request), limits);
  const auto items = co_await asking;
  NewOffsets offsets;
  for (const auto& item : items) {
    if (item.error) co_return to_error(*item.error);
    offsets.push_back({item.where, std::min(std::max(reset.offset, item.start), item.end)});
  }
  co_return offsets;
}

}  // namespace

Async<std::vector<MovedOffset>> reset_offsets(const Router& router, OffsetReset reset,
                                              RouteLimits limits) {
  const Error missing{Code::kNotFound, "group \"" + reset.group + "\" does not exist"};
  const Error active{Code::kConflict, "the group has members: stop its consumers first"};
  const auto where = router.groups_partition(reset.group);
  if (!where.ok()) co_return missing;
  const wire::DescribeGroupsRequest describing{where->partition, std::vector(1, reset.group)};
  AWAIT_ASSIGN(const auto before, answer_of<wire::DescribeGroupsAnswer>(
                                      router.call_coordinator(reset.group, describing, limits)));
  if (before.groups.empty()) co_return missing;
  if (!before.groups.front().members.empty()) co_return active;

  wire::CommitOffsetsRequest request;
  request.commit.group = reset.group;
  AWAIT_ASSIGN(request.commit.items,
               (reset.time_ms ? offsets_at_time : offsets_within_logs)(router, reset, limits));
  if (!reset.is_dry_run) {
    AWAIT_ASSIGN(const auto answer, answer_of<wire::CommitOffsetsAnswer>(
                                        router.call_coordinator(reset.group, request, limits)));
    if (!answer.refused.empty()) co_return active;
  }
  std::map<wire::TopicPartition, std::optional<Offset>> previous;
  for (const wire::CommittedOffset& one : before.groups.front().offsets)
    previous[one.where] = one.offset;
  std::vector<MovedOffset> moved;
  for (const wire::CommittedOffset& one : request.commit.items)
    moved.push_back({one.where, previous[one.where], one.offset});
  co_return moved;
}

}  // namespace strandlog::broker
