// How a fetch for a Kafka client gets past the offsets that have no records.
#include "base/record_batch.h"
#include "broker/log/holes.h"
#include "broker/partition/fetch.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

// The rest of a batch, if compaction has left it no record from the offset on. Clients that advance
// only past records would fetch that batch again and again.
std::optional<wire::Hole> empty_rest_of(ByteView batch, Offset from) {
  const auto header = decode_batch_header(batch);
  if (!header.ok() || header->base_offset >= from ||
      header->record_count > header->last_offset_delta)
    return std::nullopt;
  bool has_record = false;
  std::vector<uint8_t> scratch;
  const auto visited = visit_records(batch, kMaxEntryBytes, scratch, [&](const RecordView& record) {
    has_record = record.offset >= from;
    return !has_record;
  });
  if (has_record || !visited.ok()) return std::nullopt;
  return wire::Hole{from,
                    header->base_offset.plus(static_cast<uint64_t>(header->last_offset_delta) + 1)};
}

// The log no longer has the entries of this jump. Each offset has a fixed piece all the same.
wire::Hole piece_of_dropped_jump(Offset from, Offset log_start) {
  constexpr uint64_t kPiece = 2 * kLossMarkerOffsets;
  const Offset begin{from.value / kPiece * kPiece};
  return {begin, std::min(begin.plus(kPiece), log_start)};
}

/// Empty if an entry has a record from the offset on.
std::vector<wire::Hole> only_holes(const PartitionLog::Run& run, Offset from, const GroupId& group,
                                   const Fetch::ShowsOffsets& shows_offsets) {
  std::vector<wire::Hole> holes;
  for_each_entry(run.entries, group, [&](const EntryView& entry) {
    const EntryContent content = classify(entry.header, entry.body);
    if (content == EntryContent::kNothing) return true;
    std::optional<wire::Hole> hole = hole_of(entry.header, entry.body);
    if (content == EntryContent::kGroupOffsets && !shows_offsets(entry))
      hole = wire::Hole{entry.header.base_offset, entry.header.next_offset()};
    if (!hole && (content == EntryContent::kRecords || content == EntryContent::kCompactedRecords))
      hole = empty_rest_of(entry.body, from);
    if (hole) holes.push_back(*hole);
    if (!hole) holes.clear();
    return hole.has_value();
  });
  return holes;
}

}  // namespace

bool Fetch::pass_hole(const wire::FetchRequest& request, Item& item,
                      const PartitionLog::Outcome& outcome) {
  if (!request.passes_holes) return false;
  const Replica* replica = replicas_.find(item.uid);
  if (replica == nullptr) return false;
  const auto* run = std::get_if<PartitionLog::Run>(&outcome);
  const auto* lost = std::get_if<PartitionLog::Lost>(&outcome);
  std::vector<wire::Hole> holes;
  const bool is_below_start = run != nullptr && run->location == PartitionLog::Location::kSkipped;
  if (is_below_start) {
    holes.push_back(piece_of_dropped_jump(item.asked.from, replicas_.log_start(*replica)));
  } else if (run != nullptr) {
    holes = only_holes(*run, item.asked.from, replica->spec.group, shows_offsets_);
  }
  if (lost != nullptr && log_.is_loss_accepted(*replica, lost->end))
    holes.push_back({item.asked.from, lost->end, true});
  if (holes.empty() || holes.back().end <= item.asked.from) return false;

  if (item.passed_holes == 0 && is_compared(holes.front(), item.asked.from))
    item.passed.push_back(holes.front());
  for (const wire::Hole& hole : holes) {
    if (!item.passed.empty() && extend_loss(item.passed.back(), hole)) continue;
    if (is_reported(hole) && std::ranges::none_of(item.passed, is_reported))
      item.passed.push_back(hole);
  }
  item.passed_timestamp_ms = holes.back().timestamp_ms;
  item.passed_holes += holes.size();
  item.asked.from = is_below_start ? replicas_.log_start(*replica) : holes.back().end;
  item.looks_again = true;
  return true;
}

// The table of transactions outlasts the entries, and a rebuilt replica receives it.
bool Fetch::ends_with_dropped_marker(const Replica& replica) {
  const store::ReplicaState& log = *replica.stored;
  const Offset end = replica.stable().end;
  return log.prefix && end > Offset{} && end <= log.start.offset &&
         log.producers.transactions().has_marker_at(end.previous());
}

}  // namespace strandlog::broker
