#include "store/engine/segment_rewriter.h"

#include <utility>

#include "base/log.h"

namespace strandlog::store {

void SegmentRewriter::begin(const ReplicaLog& log) {
  const ReplicaState& state = log.state();
  const Index first = state.start.index.plus(1);
  source_ = segment_file(log, log.segments().front());
  CHECK(!writer_ && source_.range.first < first && first <= source_.range.end.index);
  const SegmentHeader header = header_of(state.spec, {first, log.term_at(first).value_or(Term{})},
                                         state.start.offset, state.start.chain);
  writer_ = SegmentWriter::create({disk_, pool_, *this}, header, UINT64_MAX).value();
  has_ended_ = has_failed_ = false;
}

bool SegmentRewriter::writes(Uid uid, const SegmentName& name) const {
  return this->uid() == uid && name == SegmentName{writer_->taken().first, writer_->taken().term};
}

SegmentRewriter::Progress SegmentRewriter::step(uint64_t bytes) {
  if (is_reading_) return Progress::kRunning;
  if (has_failed_) {
    writer_->give_up();
    return writer_->idle() ? Progress::kFailed : Progress::kRunning;
  }
  const Index last = source_.range.end.index;
  if (has_ended_) {
    if (!writer_->idle()) return Progress::kRunning;
    return writer_->durable().end == source_.range.end ? Progress::kCopied : Progress::kFailed;
  }
  write_entries();
  if (!entries_.empty()) return Progress::kRunning;
  if (const Index next = writer_->taken().end.index.plus(1); next <= last) {
    // It fails only while too many reads wait.
    is_reading_ = reads_
                      .start({source_,
                              reads_.index_of(source_.uid, source_.range),
                              {next, last, bytes, false, next},
                              kReadTicket,
                              false,
                              ReadClass::kRebuild})
                      .ok();
  } else {
    has_ended_ = true;
    writer_->end();
    writer_->flush();
  }
  return Progress::kRunning;
}

void SegmentRewriter::write_entries() {
  while (!entries_.empty()) {
    Bytes& run = entries_.front();
    const uint64_t taken = writer_->append(run).value();  // the read has checked the headers
    if (taken < run.size()) {
      run = run.slice(taken, run.size() - taken);
      break;
    }
    entries_.pop_front();
  }
  writer_->flush_partial();
}

void SegmentRewriter::on_read(const ReadDone& done) {
  is_reading_ = false;
  if (has_failed_ || (!done.result.ok() && done.result.error().code == Code::kBusy)) return;
  const LogPoint& end = writer_->taken().end;
  has_failed_ =
      !done.result.ok() || done.result->first != end.index.plus(1) || done.result->pieces.empty();
  if (has_failed_) return;
  const EntryHeader first = decode_entry_header(done.result->pieces.front(), source_.group).value();
  has_failed_ =
      first.chain != chain_after(end.chain, first) || first.base_offset != end.next_offset;
  if (has_failed_) return;
  entries_.assign(done.result->pieces.begin(), done.result->pieces.end());
  write_entries();
}

// The log does not depend on the copy, so a failed write does not stop the store.
void SegmentRewriter::on_done(const DiskDone& done) {
  if (!writer_) return;
  if (const auto result = writer_->on_done(done); !result.ok() && !std::exchange(has_failed_, true))
    LOG(kWarn, "cannot rewrite a segment without its deleted records", kv("uid", source_.uid),
        kv("reason", result.error().text));
}

SegmentRange SegmentRewriter::take_copy() { return std::exchange(writer_, nullptr)->durable(); }

void SegmentRewriter::discard() {
  entries_.clear();
  DiskOp op;
  op.kind = DiskOp::Kind::kRemove;
  op.lane = DiskOp::Lane::kBackground;
  op.ticket = take(source_.uid);
  op.path = std::exchange(writer_, nullptr)->file().path;
  disk_.submit(std::move(op));
}

}  // namespace strandlog::store
