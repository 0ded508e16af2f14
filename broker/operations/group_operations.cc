#include "broker/operations/group_operations.h"

#include "broker/operations/time_starts.h"

namespace strandlog::broker {
namespace {

using NewOffsets = std::vector<wire::CommittedOffset>;
using Committed = std::map<wire::TopicPartition, Offset>;

Async<NewOffsets> offsets_at_time(const Router& router, const OffsetReset& reset,
                                  RouteLimits limits) {
  AWAIT_ASSIGN(const TimeStarts starts,
               find_time_starts(router, reset.partitions, *reset.time_ms, limits));
  if (!starts.after_deleted.empty())
    co_return Error{Code::kOutOfRange,
                    "retention or a trim may have deleted records from that time on: choose a "
                    "later time, or the start"};
  NewOffsets offsets;
  for (size_t i = 0; i < starts.offsets.size(); ++i)
    offsets.push_back({reset.partitions[i], starts.offsets[i]});
  co_return offsets;
}

Async<NewOffsets> offsets_within_logs(const Router& router, const OffsetReset& reset,
                                      const Committed& committed, RouteLimits limits) {
  wire::ListOffsetsRequest request;
  for (const wire::TopicPartition& where : reset.partitions) request.items.push_back({where});
  auto asking = router.ask_leaders<wire::ListOffsetsAnswer>(std::move(request), limits);
  const auto items = co_await asking;
  NewOffsets offsets;
  for (const auto& item : items) {
    if (item.error) co_return to_error(*item.error);
    const Offset wanted =
        reset.shift ? wire::shifted(committed.at(item.where), *reset.shift) : reset.offset;
    offsets.push_back({item.where, std::min(std::max(wanted, item.start), item.end)});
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
  if (!before.groups.front().members.empty() && !reset.deletes) co_return active;

  Committed committed;
  for (const wire::CommittedOffset& one : before.groups.front().offsets) {
    if (router.catalog().partition(one.where) == nullptr) continue;
    committed[one.where] = one.offset;
    if (reset.takes_all_topics) reset.partitions.push_back(one.where);
  }
  if (reset.shift || reset.deletes)
    std::erase_if(reset.partitions, [&](const auto& one) { return !committed.contains(one); });
  if (reset.partitions.empty())
    co_return Error{Code::kNotFound, "the group has no committed offset there"};
  const std::set<std::string> read = before.groups.front().subscribed_topics();
  if (std::ranges::any_of(reset.partitions, [&](const wire::TopicPartition& one) {
        const CatalogTopic* topic = router.catalog().topic(one.topic);
        return topic != nullptr && read.contains(topic->name);
      }))
    co_return active;

  wire::CommitOffsetsRequest request;
  request.commit.group = reset.group;
  request.commit.removes = reset.deletes;
  if (reset.deletes) {
    for (const wire::TopicPartition& one : reset.partitions)
      request.commit.items.push_back({one, Offset{}});
  } else if (reset.time_ms) {
    AWAIT_ASSIGN(request.commit.items, offsets_at_time(router, reset, limits));
  } else {
    AWAIT_ASSIGN(request.commit.items, offsets_within_logs(router, reset, committed, limits));
  }
  if (!reset.is_dry_run) {
    AWAIT_ASSIGN(const auto answer, answer_of<wire::CommitOffsetsAnswer>(
                                        router.call_coordinator(reset.group, request, limits)));
    if (!answer.refused.empty()) co_return active;
  }
  std::vector<MovedOffset> moved;
  for (const wire::CommittedOffset& one : request.commit.items) {
    moved.push_back({one.where, {}, {}});
    if (committed.contains(one.where)) moved.back().previous = committed.at(one.where);
    if (!reset.deletes) moved.back().offset = one.offset;
  }
  co_return moved;
}

}  // namespace strandlog::broker
