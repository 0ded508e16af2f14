#include "client/lookup/record_counts.h"

#include "client/lookup/leader_rounds.h"

namespace strandlog::client {
namespace {

// A request takes whole partitions until it has 1024 items, and a broker refuses more than 4096.
constexpr size_t kCountsPerPage = 3072;

/// The counts that each partition is asked for.
using CountPage = std::map<TopicPartition, std::vector<RecordCounts::iterator>>;

Offset first_offset_of(RecordCounts::iterator count) {
  return {static_cast<uint64_t>(count->first.second)};
}

Result<void> count_page(Port& port, const CountPage& page, bool finds_ages, int64_t timeout_ms) {
  std::map<TopicPartition, size_t> taken;
  LeaderRounds<wire::CountRecordsRequest, wire::CountRecordsAnswer> rounds(
      port, timeout_ms,
      [&](auto& request, const auto& where, const TopicPartition& named) {
        taken[named] = 0;
        for (const auto count : page.at(named))
          request.items.push_back({where, first_offset_of(count), 0, finds_ages});
      },
      [&](const TopicPartition& where, const auto& item) {
        const auto& counts = page.at(where);
        if (taken[where] < counts.size()) counts[taken[where]++]->second = item;
        return taken[where] == counts.size();
      });
  std::set<TopicPartition> partitions;
  for (const auto& [where, counts] : page) partitions.insert(where);
  const auto failure = rounds.run(partitions);
  if (!failure) return {};
  // The items of a partition that has failed in part may have taken the wrong places.
  for (const auto& [where, counts] : page) {
    if (taken[where] == counts.size()) continue;
    for (const auto count : counts) count->second.reset();
  }
  return *failure;
}

}  // namespace

Result<void> count_records(Port& port, RecordCounts& counts, bool finds_ages, int64_t timeout_ms) {
  for (auto next = counts.begin(); next != counts.end();) {
    CountPage page;
    for (size_t size = 0; next != counts.end() && size < kCountsPerPage; ++next, ++size)
      page[next->first.first].push_back(next);
    if (auto counted = count_page(port, page, finds_ages, timeout_ms); !counted.ok())
      return counted;
  }
  return {};
}

}  // namespace strandlog::client
