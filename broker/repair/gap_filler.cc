#include "broker/repair/gap_filler.h"

#include <algorithm>

#include "base/crc32c.h"

namespace strandlog::broker {
namespace {

class RunWriter {
 public:
  explicit RunWriter(const store::ReplicaState& log)
      : group_(log.spec.group), last_(log.last), end_(log.next_offset), chain_(log.chain) {}

  void add(EntryHeader header, ByteView body) {
    header.index = last_ = last_.plus(1);
    header.base_offset = end_;
    header.body_bytes = static_cast<uint32_t>(body.size());
    header.body_crc = crc32c(body);
    header.chain = chain_ = chain_after(chain_, header);
    end_ = header.next_offset();
    run_.resize(run_.size() + kEntryHeaderBytes);
    encode_entry_header(header, group_, std::span(run_).last<kEntryHeaderBytes>());
    run_.insert(run_.end(), body.begin(), body.end());
  }
  /// An entry without content that takes so many offsets.
  void add_blank(const EntryHeader& like, uint64_t offsets) {
    EntryHeader header;
    header.kind = offsets > 0 ? EntryKind::kLossMarker : EntryKind::kNoop;
    header.term = like.term;
    header.append_time_ms = like.append_time_ms;
    header.record_count = static_cast<uint32_t>(std::min<uint64_t>(offsets, INT32_MAX));
    add(header, {});
  }

  Index last() const { return last_; }
  Offset end() const { return end_; }
  size_t bytes() const { return run_.size(); }
  std::vector<uint8_t> take() { return std::move(run_); }

 private:
  GroupId group_;
  Index last_;
  Offset end_;
  uint64_t chain_;
  std::vector<uint8_t> run_;
};

// The gap may have had a transaction's marker, a compacted part or a queue's earlier changes.
bool stands_alone(const EntryView& entry) {
  const EntryKind kind = entry.header.kind;
  return kind == EntryKind::kData
             ? !store::transactional_producer_of(entry.body)
             : kind == EntryKind::kConfiguration || kind == EntryKind::kLossMarker;
}

}  // namespace

std::vector<uint8_t> fill_gap(const store::ReplicaState& log, ByteView remnant, size_t max_bytes) {
  RunWriter run(log);
  while (!remnant.empty() && run.bytes() < max_bytes) {
    const auto entry = decode_entry(remnant, log.spec.group);
    if (!entry.ok()) break;
    const EntryHeader& next = entry->header;
    if (next.index <= run.last() || next.base_offset < run.end() || next.term < log.end().term)
      break;
    // Each lost entry gets a substitute, so that the later ones keep their indexes.
    if (next.index > run.last().plus(1)) {
      run.add_blank(next, next.base_offset.value - run.end().value);
      continue;
    }
    if (next.base_offset != run.end()) break;
    if (stands_alone(*entry)) {
      run.add(next, entry->body);
    } else {
      run.add_blank(next, next.record_count);
    }
    remnant = remnant.subspan(entry->whole.size());
  }
  return run.take();
}

}  // namespace strandlog::broker
