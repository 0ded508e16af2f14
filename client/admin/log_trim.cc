// Log trim: nothing is asked for before every end is known.
#include "client/admin/log_trim.h"

#include "client/lookup/leader_rounds.h"
#include "client/lookup/offset_lookup.h"

namespace strandlog::client {
namespace {

// Only a majority's word says that there is no such offset.
std::optional<Error> check_inside(const std::map<TopicPartition, int64_t>& before,
                                  const FoundEnds& found) {
  if (found.missing) return found.missing;
  for (const auto& [where, offset] : before) {
    int64_t end = found.ends.at(where).end;
    if (offset >= 0 && offset <= end) continue;
    return public_error(strandlog::Code::kOutOfRange,
                        "offset " + std::to_string(offset) + " is out of range: " + where.topic +
                            "/" + std::to_string(where.partition) + " ends at " +
                            std::to_string(end) + "; nothing was deleted");
  }
  return std::nullopt;
}

}  // namespace

Result<std::map<TopicPartition, TrimmedLog>> trim_logs(
    Port& port, const std::map<TopicPartition, int64_t>& before, bool only_plan,
    int64_t timeout_ms) {
  std::set<TopicPartition> partitions;
  for (const auto& [where, offset] : before) partitions.insert(where);
  const FoundEnds found = find_ends(port, {partitions.begin(), partitions.end()}, timeout_ms);
  if (auto outside = check_inside(before, found); outside) return *outside;
  std::map<TopicPartition, TrimmedLog> logs;
  LeaderRounds<wire::TrimRequest, wire::TrimAnswer> rounds(
      port, timeout_ms,
      [&](auto& request, const auto& where, const TopicPartition& name) {
        request.only_plan = only_plan;
        request.items.push_back({where, Offset{static_cast<uint64_t>(before.at(name))}});
      },
      [&](const TopicPartition& where, const auto& item) {
        auto start = static_cast<int64_t>(item.start.value);
        auto next = static_cast<int64_t>(item.next.value);
        TrimmedLog& log = logs.try_emplace(where, TrimmedLog{start, next}).first->second;
        // Files of another leader may end elsewhere: it is done as well when no more can go there.
        bool done = only_plan || start >= std::min(log.next_start, next);
        if (done && !only_plan) log.next_start = start;
        return done;
      });
  rounds.keep_to(found.topics);
  if (auto failed = rounds.run(std::move(partitions)); failed) return *failed;
  return logs;
}

Result<std::map<TopicPartition, int64_t>> compact_logs(
    Port& port, const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
    int64_t patience_ms, bool accepts_loss) {
  const FoundEnds found = find_ends(port, partitions, timeout_ms, IsolationLevel::kReadCommitted);
  if (found.missing) return *found.missing;
  std::map<TopicPartition, int64_t> compacted;
  LeaderRounds<wire::CompactRequest, wire::TrimAnswer> rounds(
      port, patience_ms,
      [&](auto& request, const auto& where, const TopicPartition& name) {
        request.items.push_back(
            {where, Offset{static_cast<uint64_t>(found.ends.at(name).end)}, accepts_loss});
      },
      [&](const TopicPartition& where, const auto& item) {
        compacted[where] = static_cast<int64_t>(item.start.value);
        return item.start >= item.next;
      });
  rounds.keep_to(found.topics);
  const auto failed = rounds.run({partitions.begin(), partitions.end()});
  if (!failed) return compacted;
  if (failed->code != Code::kTimeout) return *failed;
  return public_error(strandlog::Code::kTimeout,
                      "compaction has not finished in time; the brokers go on with it");
}

}  // namespace strandlog::client
