#include "store/engine/tail_plan.h"

#include <algorithm>
#include <vector>

#include "store/format/journal_format.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kTailStep = 256;  // tails are counted by their length, rounded up to this

uint64_t room_for_tails(uint64_t metadata, uint64_t file_bytes) {
  // A checkpoint that needs a longer file anyway may grow by half.
  if (metadata > file_bytes) return metadata / 2;
  const uint64_t usable = file_bytes - file_bytes / 16;  // the rest is for the head and padding
  return usable - std::min(usable, metadata);
}

/// What a checkpoint would carry of tails with these lengths, if it carries none above `longest`.
uint64_t carried_bytes(const std::vector<uint64_t>& counts, uint64_t longest) {
  uint64_t sum = 0;
  for (uint64_t step = 1; step < counts.size(); ++step) {
    uint64_t bytes = step * kTailStep;
    if (bytes > longest) bytes = bytes % kPageBytes + kTailStep;
    if (bytes <= longest) sum += counts[step] * (kItemBytes + bytes);
  }
  return sum;
}

bool is_intact(const EntryRef& entry, const GroupId& group) {
  return !entry.is_damaged && decode_entry({entry.data, entry.bytes}, group).ok();
}

}  // namespace

TailPlan::TailPlan(const ReplicaTable& table, const StoreOptions& options, uint64_t file_bytes)
    : short_limit_(options.short_tail_limit()) {
  std::vector<uint64_t> counts(short_limit_ / kTailStep + 2);
  uint64_t metadata = 0;
  for (const auto& [name, value] : table.notes) metadata += 2 * kItemBytes + value.size();
  for (const auto& [uid, log] : table.logs) {
    metadata += kItemBytes + image_bytes_bound(log.state(), log.segments().size() + 1);
    if (log.unfiled_bytes() < short_limit_)
      ++counts[(log.unfiled_bytes() + kTailStep - 1) / kTailStep];
  }
  room_ = std::min(room_for_tails(metadata, file_bytes), options.short_tails_share());
  longest_ = (counts.size() - 1) * kTailStep;
  while (longest_ > kTailStep && carried_bytes(counts, longest_) > room_) longest_ -= kTailStep;
  spare_ = room_ - std::min(room_, carried_bytes(counts, longest_));
}

Index TailPlan::take(const ReplicaLog& log, Index last) {
  const Index first = log.filed_to().plus(1);
  if (first > last || !log.in_memory(first) || log.unfiled_bytes() >= short_limit_) return last;
  uint64_t bytes = 0;
  for (Index at = first; at <= last; at = at.plus(1)) {
    // Only a segment can hold a corrupt entry, and have it repaired.
    if (!is_intact(log.entry(at), log.state().spec.group)) return last;
    bytes += log.entry(at).bytes;
  }
  Index filed = log.filed_to();
  if (bytes > longest_ && log.in_service()) {  // nothing can be written for a faulty replica
    for (uint64_t left = page_down(bytes); filed < last;) {
      const uint64_t next = log.entry(filed.plus(1)).bytes;
      if (next > left) break;
      left -= next;
      bytes -= next;
      filed = filed.plus(1);
    }
  }
  if (bytes > longest_) {
    if (kItemBytes + bytes > spare_) return last;
    spare_ -= kItemBytes + bytes;
  }
  if (kItemBytes + bytes > room_) return last;
  room_ -= kItemBytes + bytes;
  return filed;
}

}  // namespace strandlog::store
