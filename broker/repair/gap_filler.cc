#include "broker/repair/gap_filler.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/crc32c.h"
#include "base/record_batch.h"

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
  /// No queue can decode it, so each one knows that it has lost state.
  void add_lost_queue_state(const EntryHeader& like) {
    EntryHeader header;
    header.kind = EntryKind::kQueueChanges;
    header.term = like.term;
    header.append_time_ms = like.append_time_ms;
    add(header, view_of("?"));
  }
  void add_abort(const EntryHeader& like, Marker marker) {
    marker.commits = false;
    marker.has_lost_outcome = true;
    std::vector<uint8_t> body = marker.encode(like.append_time_ms);
    stamp_batch(body, end_, like.term);
    EntryHeader header;
    header.kind = EntryKind::kMarker;
    header.term = like.term;
    header.append_time_ms = like.append_time_ms;
    header.record_count = 1;
    add(header, body);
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

/// Follows the transactions through the entries after a gap. One that may have ended in a gap must
/// not be committed by a later marker, because that could reveal aborted records.
class GapFiller {
 public:
  GapFiller(const store::ReplicaState& log, bool has_queues, std::set<int64_t>& whole)
      : run_(log),
        group_(log.spec.group),
        transactions_(log.producers.transactions()),
        has_queues_(has_queues),
        whole_(whole) {
    std::erase_if(whole_, [this](int64_t one) { return !transactions_.open().contains(one); });
    for (const auto& [producer, transaction] : transactions_.open()) {
      if (!whole_.contains(producer)) doubtful_.insert(producer);
    }
  }
  RunWriter& run() { return run_; }

  /// Adds substitutes for the lost entries before `rest`, so that the later ones keep their
  /// indexes.
  void pass_gap(const EntryHeader& next, ByteView rest, size_t max_bytes) {
    if (next.base_offset > run_.end()) doubtful_.merge(std::exchange(whole_, {}));
    trust_surviving_markers(rest);
    while (next.index > run_.last().plus(1) && run_.bytes() < max_bytes) substitute(next);
  }

  void take(const EntryView& entry) {
    const EntryHeader& header = entry.header;
    if (header.kind == EntryKind::kData) return take_batch(header, entry.body);
    const auto marker = marker_in(entry);
    if (marker && header.record_count > 0 && doubtful_.erase(marker->producer) > 0)
      return run_.add_abort(header, *marker);
    if (marker) whole_.erase(marker->producer);
    // A trim may list a compacted part that is lost.
    const bool stands_alone = marker || header.kind == EntryKind::kConfiguration ||
                              header.kind == EntryKind::kLossMarker ||
                              (has_queues_ && is_queue_state(header.kind));
    if (stands_alone) return run_.add(header, entry.body);
    run_.add_blank(header, header.record_count);
  }

 private:
  static std::optional<Marker> marker_in(const EntryView& entry) {
    return entry.header.kind == EntryKind::kMarker ? Marker::decode(entry.body) : std::nullopt;
  }

  uint64_t last_serial(int64_t producer) const {
    const auto* ended = transactions_.last_ended(producer);
    return ended != nullptr ? ended->serial : 0;
  }

  // If a producer's next marker has the next serial, no other marker of it is lost.
  void trust_surviving_markers(ByteView rest) {
    for (std::set<int64_t> unseen = doubtful_; !unseen.empty() && !rest.empty();) {
      const auto entry = decode_entry(rest, group_);
      if (!entry.ok()) return;
      rest = rest.subspan(entry->whole.size());
      if ((entry->header.flags & EntryHeader::kOpensTransaction) != 0)
        unseen.erase(store::transactional_producer_of(entry->body).value_or(-1));
      const auto marker = marker_in(*entry);
      if (marker && unseen.erase(marker->producer) > 0 &&
          marker->serial == last_serial(marker->producer) + 1)
        whole_.insert(doubtful_.extract(marker->producer));
    }
  }

  void substitute(const EntryHeader& next) {
    const uint64_t offsets = next.base_offset.value - run_.end().value;
    if (offsets == 0 && has_queues_) return run_.add_lost_queue_state(next);
    // One substitute must take the offsets that are left, and one may be needed for the queues.
    const uint64_t needed = (offsets > 1 ? 2U : 1U) + (has_queues_ && offsets > 1 ? 1U : 0U);
    const bool has_room = offsets > 0 && next.index > run_.last().plus(needed);
    if (doubtful_.empty() || !has_room) return run_.add_blank(next, offsets);
    // It has the serial of the producer's last marker, as the abort of an operator does.
    const int64_t producer = doubtful_.extract(doubtful_.begin()).value();
    run_.add_abort(next,
                   {producer, transactions_.open().at(producer).epoch, last_serial(producer)});
  }

  // The first batch that is left of a transaction opens it.
  void take_batch(EntryHeader header, ByteView body) {
    const auto producer = store::transactional_producer_of(body);
    const bool opens =
        producer && !doubtful_.contains(*producer) && whole_.insert(*producer).second;
    header.flags = opens ? EntryHeader::kOpensTransaction : 0;
    run_.add(header, body);
  }

  RunWriter run_;
  const GroupId group_;
  const store::TransactionTable& transactions_;
  const bool has_queues_;
  std::set<int64_t>& whole_;
  std::set<int64_t> doubtful_;
};

}  // namespace

std::vector<uint8_t> fill_gap(const store::ReplicaState& log, ByteView remnant, size_t max_bytes,
                              bool has_queues, std::set<int64_t>& whole_transactions) {
  GapFiller filler(log, has_queues, whole_transactions);
  RunWriter& run = filler.run();
  while (!remnant.empty() && run.bytes() < max_bytes) {
    const auto entry = decode_entry(remnant, log.spec.group);
    if (!entry.ok()) break;
    const EntryHeader& next = entry->header;
    if (next.index <= run.last() || next.base_offset < run.end() || next.term < log.end().term)
      break;
    if (next.index > run.last().plus(1)) {
      if (run.bytes() > 0) break;  // `log` describes the transactions only up to the first gap
      filler.pass_gap(next, remnant, max_bytes);
      continue;
    }
    if (next.base_offset != run.end()) break;
    filler.take(*entry);
    remnant = remnant.subspan(entry->whole.size());
  }
  return run.take();
}

}  // namespace strandlog::broker
