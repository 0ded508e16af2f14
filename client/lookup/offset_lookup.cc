// Offset lookup: what each leader says of start and end.
#include "client/lookup/offset_lookup.h"

#include "client/lookup/leader_rounds.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

// From these times on; 0: from the start.
FoundEnds find_at(Port& port, const std::map<TopicPartition, int64_t>& times, int64_t timeout_ms,
                  IsolationLevel isolation = IsolationLevel::kReadUncommitted) {
  FoundEnds found;
  LeaderRounds<wire::ListOffsetsRequest, wire::ListOffsetsAnswer> rounds(
      port, timeout_ms,
      [&](auto& request, const auto& where, const TopicPartition& named) {
        request.items.push_back({where, times.at(named)});
      },
      [&](const TopicPartition& where, const auto& item) {
        const Offset end = isolation == IsolationLevel::kReadCommitted
                               ? std::max(item.stable_end(), item.start)
                               : item.end;
        found.ends[where] = {static_cast<int64_t>(item.start.value),
                             static_cast<int64_t>(end.value)};
        found.topics[where] = item.where.topic;
        found.stable_ends[where] =
            static_cast<int64_t>(std::max(item.stable_end(), item.start).value);
        if (item.start != Offset{}) found.deleted[where] = item.deleted.value_or(DeletedTimes{});
        return true;
      });
  std::set<TopicPartition> partitions;
  for (const auto& [where, ms] : times) partitions.insert(where);
  found.missing = rounds.run(std::move(partitions));
  return found;
}

}  // namespace

FoundEnds find_ends(Port& port, const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
                    IsolationLevel isolation) {
  std::map<TopicPartition, int64_t> times;
  for (const TopicPartition& where : partitions) times[where] = 0;
  return find_at(port, times, timeout_ms, isolation);
}

Result<std::map<TopicPartition, Ends>> look_up_ends(Port& port,
                                                    const std::vector<TopicPartition>& partitions,
                                                    int64_t timeout_ms, IsolationLevel isolation) {
  FoundEnds found = find_ends(port, partitions, timeout_ms, isolation);
  if (found.missing) return std::move(*found.missing);
  return std::move(found.ends);
}

Result<std::map<TopicPartition, int64_t>> look_up_times(
    Port& port, const std::map<TopicPartition, int64_t>& times, int64_t timeout_ms) {
  std::map<TopicPartition, int64_t> asked = times;
  for (auto& [where, ms] : asked) ms = std::max<int64_t>(ms, 0);  // nothing is older
  const FoundEnds found = find_at(port, asked, timeout_ms);
  if (found.missing) return *found.missing;
  std::map<TopicPartition, int64_t> offsets;
  for (const auto& [where, one] : found.ends) offsets[where] = one.start;
  return offsets;
}

Result<std::map<TopicPartition, int64_t>> look_up_record_times(
    Port& port, const std::map<TopicPartition, int64_t>& times, int64_t timeout_ms) {
  std::map<TopicPartition, int64_t> offsets;
  LeaderRounds<wire::OffsetsForTimesRequest, wire::OffsetsForTimesAnswer> rounds(
      port, timeout_ms,
      [&](auto& request, const auto& where, const TopicPartition& named) {
        request.items.push_back({where, std::max<int64_t>(times.at(named), 0)});
      },
      [&](const TopicPartition& where, const auto& item) {
        offsets[where] = static_cast<int64_t>(item.offset.value);
        return true;
      });
  std::set<TopicPartition> partitions;
  for (const auto& [where, ms] : times) partitions.insert(where);
  if (auto missing = rounds.run(std::move(partitions))) return std::move(*missing);
  return offsets;
}

Result<std::map<TopicPartition, Ends>> look_up_copies(
    Port& port, const std::string& address, const std::map<TopicPartition, TopicId>& partitions,
    int64_t timeout_ms) {
  wire::DescribePartitionsRequest request;
  for (const auto& [where, topic] : partitions) {
    request.items.push_back({topic, static_cast<uint32_t>(where.partition)});
  }
  auto answer = body_of<wire::DescribePartitionsAnswer>(
      port.call(address, std::move(request), timeout_ms), address);
  if (!answer.ok()) return answer.error();
  std::map<TopicPartition, Ends> ends;
  for (const auto& item : answer->items) {
    for (const auto& [where, topic] : partitions) {
      const bool is_it = topic == item.where.topic &&
                         static_cast<uint32_t>(where.partition) == item.where.partition;
      if (!is_it || item.replicas.empty()) continue;
      ends[where] = {static_cast<int64_t>(item.start.value), static_cast<int64_t>(item.end.value)};
    }
  }
  for (const auto& [where, topic] : partitions) {
    if (!ends.contains(where)) return no_copy(where, address);
  }
  return ends;
}

}  // namespace strandlog::client
