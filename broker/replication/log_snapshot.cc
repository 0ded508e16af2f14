// Cutting a snapshot into entries, and reading it; see log_snapshot.h.
#include "broker/replication/log_snapshot.h"

#include <utility>

#include "base/log.h"
#include "base/mark.h"

namespace strandlog::broker {
namespace {
constexpr size_t kPartBytes = 256u << 10;  // from here on the next one begins
}  // namespace

std::vector<wire::SnapshotPart> in_parts(std::vector<std::string> rows) {
  std::vector<wire::SnapshotPart> parts;
  size_t bytes = kPartBytes;
  for (std::string& row : rows) {
    if (bytes >= kPartBytes) {
      parts.push_back({static_cast<uint32_t>(parts.size()), 0, {}});
      bytes = 0;
    }
    bytes += row.size();
    parts.back().rows.push_back(std::move(row));
  }
  if (parts.empty()) parts.push_back({});  // that there is nothing must be told, too
  for (auto& part : parts) part.parts = static_cast<uint32_t>(parts.size());
  return parts;
}

std::optional<std::vector<std::string>> SnapshotParts::add(Index index, wire::SnapshotPart part) {
  if (part.number == 0) {
    rows_.clear();
    next_ = 0;
    last_ = index.previous();
  }
  if (part.number != next_ || index != last_.plus(1)) return std::nullopt;
  last_ = index;
  ++next_;
  std::move(part.rows.begin(), part.rows.end(), std::back_inserter(rows_));
  if (next_ != part.parts) return std::nullopt;
  return std::exchange(rows_, {});
}

bool waits_for_snapshot(const store::ReplicaState& log, uint64_t most_entries) {
  return log.trims.empty() && log.last.value - log.start.index.value >= 2 * most_entries;
}

// Who reads the trim has read the whole snapshot before it: they were proposed together. Only at a
// moment when nothing is under way is what is applied here all that the log says.
void shorten_log(store::Store& store, Replicas& replicas, Replica& replica, uint64_t most_entries,
                 Index applied, const std::function<std::vector<std::string>()>& rows,
                 const std::function<bool(const wire::SnapshotPart&)>& propose) {
  const store::ReplicaState& log = store.replicas().at(replica.spec.uid);
  bool is_long = log.last.value - log.start.index.value >= most_entries;
  if (!is_long || !log.trims.empty() || applied != log.last) return;
  if (!store.room_for(0).ok()) return;
  store::LogStart start{log.last, log.terms.back().term, log.next_offset, log.chain};
  std::vector<std::string> all = rows();
  uint64_t bytes = 0;
  for (const std::string& row : all) bytes += row.size();
  if (!store.room_for(bytes).ok()) return;
  for (const auto& part : in_parts(std::move(all))) {
    if (!propose(part)) return;
  }
  auto trim = replicas.propose(replica, EntryKind::kTrim, 0, store::encode_log_start(start), 0);
  if (!trim.ok()) return;
  mark<"broker: a machine's log begins anew behind a snapshot">();
  LOG(kInfo, "trimming a log up to its new snapshot", kv("topic", replica.spec.topic_name),
      kv("partition", replica.spec.partition), kv("start", start.index),
      kv("snapshot", trim->index.value - start.index.value - 1));
}

}  // namespace strandlog::broker
