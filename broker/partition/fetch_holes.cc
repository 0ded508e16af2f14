// How a fetch for a Kafka client gets past the offsets that have no records.
#include "broker/log/holes.h"
#include "broker/partition/fetch.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

/// Empty if an entry has records.
std::vector<wire::Hole> only_holes(const PartitionLog::Run& run, const GroupId& group) {
  std::vector<wire::Hole> holes;
  for_each_entry(run.entries, group, [&](const EntryView& entry) {
    if (classify(entry.header, entry.body) == EntryContent::kNothing) return true;
    const std::optional<wire::Hole> hole = hole_of(entry.header, entry.body);
    if (hole) holes.push_back(*hole);
    if (!hole) holes.clear();
    return hole.has_value();
  });
  return holes;
}

}  // namespace

bool Fetch::pass_hole(const wire::FetchRequest& request, Item& item,
                      const PartitionLog::Outcome& outcome) {
  if (request.holes == wire::FetchRequest::Holes::kReturned) return false;
  const Replica* replica = replicas_.find(item.uid);
  if (replica == nullptr) return false;
  const auto* run = std::get_if<PartitionLog::Run>(&outcome);
  const auto* lost = std::get_if<PartitionLog::Lost>(&outcome);
  std::vector<wire::Hole> holes;
  if (run != nullptr) holes = only_holes(*run, replica->spec.group);
  if (lost != nullptr && log_.is_loss_accepted(*replica, lost->end))
    holes.push_back({item.asked.from, lost->end, true});
  if (holes.empty() || holes.back().end <= item.asked.from) return false;

  if (item.passed_bytes == 0) {
    item.has_just_arrived = holes.front().begin == item.asked.from;
    if (is_compared(holes.front(), item.asked.from)) item.passed.push_back(holes.front());
  }
  const auto reported = std::ranges::find_if(holes, is_reported);
  if (reported != holes.end() && std::ranges::none_of(item.passed, is_reported))
    item.passed.push_back(*reported);
  item.passed_bytes += run != nullptr ? total_bytes(run->entries) : 1;
  const bool is_below_start = run != nullptr && run->location == PartitionLog::Location::kSkipped;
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
