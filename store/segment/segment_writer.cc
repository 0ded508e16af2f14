// Filling segment files.
#include "store/segment/segment_writer.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"
#include "store/segment/index_pages.h"

namespace strandlog::store {

std::shared_ptr<Pages> PiecePool::take(uint64_t bytes, bool has_own_limit) {
  if (out_ >= max_pieces_ && !has_own_limit) return nullptr;
  ++out_;
  if (bytes <= piece_bytes_ && !spare_.empty()) {
    std::shared_ptr<Pages> piece = std::move(spare_.back());
    spare_.pop_back();
    unused_ = std::min(unused_, spare_.size());
    return piece;
  }
  if (bytes <= piece_bytes_ && out_ <= max_pieces_ && has_own_limit)
    return Pages::lasting(piece_bytes_);
  return std::make_shared<Pages>(std::max(bytes, piece_bytes_));
}

void PiecePool::give_back(std::shared_ptr<Pages> piece) {
  CHECK(out_ > 0);
  --out_;
  if (piece->size() == piece_bytes_ && spare_.size() < max_pieces_)
    spare_.push_back(std::move(piece));
}

void PiecePool::release_unused() {
  for (size_t i = 0; i < unused_; ++i) spare_[i]->discard();
  unused_ = spare_.size();
}

SegmentWriter::SegmentWriter(Seams seams, SegmentHeader header, uint64_t segment_bytes)
    : seams_(seams),
      header_(std::move(header)),
      path_(segment_file_path(header_.uid, {header_.first, header_.term})),
      segment_bytes_(segment_bytes) {
  taken_.first = header_.first;
  taken_.term = header_.term;
  taken_.base_offset = header_.base_offset;
  taken_.end = {header_.first.previous(), Term{0}, header_.base_offset, header_.chain_before, 0};
  taken_.end_position = kSegmentHeaderBytes;
  written_ = durable_ = taken_;
}

Result<std::unique_ptr<SegmentWriter>> SegmentWriter::create(Seams seams,
                                                             const SegmentHeader& header,
                                                             uint64_t segment_bytes) {
  CHECK(header.first.value > 0);
  std::unique_ptr<SegmentWriter> writer(new SegmentWriter(seams, header, segment_bytes));
  writer->handle_ = seams.disk.open_later(writer->path_, OpenMode::kWriteDirect);
  writer->header_due_ = writer->name_due_ = true;
  return writer;
}

SegmentWriter::~SegmentWriter() {
  if (piece_) seams_.pool.give_back(std::move(piece_));
  for (Piece& piece : under_way_) {
    if (piece.memory) seams_.pool.give_back(std::move(piece.memory));
  }
  if (handle_.value != 0) seams_.disk.close(handle_);
}

// --------------------------------------------------------------------------------------- taking

bool SegmentWriter::open_piece(uint64_t entry_bytes) {
  uint64_t begin = header_due_ ? kSegmentHeaderBytes : 0;
  piece_ = seams_.pool.take(begin + entry_bytes, lane_ >= DiskOp::Lane::kDirect);
  if (!piece_) return false;
  piece_used_ = begin;
  if (header_due_) encode_segment_header(header_, piece_->view().first(kSegmentHeaderBytes));
  header_due_ = false;
  return true;
}

void SegmentWriter::add_entry(const EntryHeader& h, ByteView whole) {
  CHECK(h.index == taken_.end.index.plus(1));
  CHECK(h.index != header_.first || h.term == header_.term);
  CHECK(h.term >= taken_.end.term);
  CHECK(h.base_offset == taken_.end.next_offset);
  CHECK(h.chain == chain_after(taken_.end.chain, h));
  if (is_lent(whole.data())) {
    lent_taken_ += whole.size();
  } else {
    end_loan();
    std::memcpy(piece_->data() + piece_used_, whole.data(), whole.size());
  }
  uint64_t position = piece_position_ + piece_used_;
  piece_used_ += whole.size();
  index_.add({h.index, h.base_offset, position, h.append_time_ms});
  taken_.end = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
  taken_.end_position = position + whole.size();
  taken_.bytes += whole.size();
}

void SegmentWriter::lend(Bytes run) {
  end_loan();
  if (piece_ && piece_->size() - page_up(piece_used_) < run.size()) flush_partial();
  if (piece_) {
    std::memset(piece_->data() + piece_used_, 0, page_up(piece_used_) - piece_used_);
    piece_used_ = page_up(piece_used_);
  }
  lent_ = std::move(run);
}

void SegmentWriter::end_loan() {
  const Bytes lent = std::exchange(lent_, {});
  const uint64_t taken = std::exchange(lent_taken_, 0), whole = page_down(taken);
  if (taken == 0) return;
  const uint64_t begin = piece_used_ - taken;
  std::memcpy(piece_->data() + begin + whole, lent.data() + whole, taken - whole);
  close_part(begin);
  if (whole > 0) parts_.push_back(lent.slice(0, whole));
}

void SegmentWriter::close_part(uint64_t end) {
  const uint64_t begin = total_bytes(parts_);
  if (end > begin) parts_.emplace_back(piece_, ByteView(piece_->data() + begin, end - begin));
}

Result<uint64_t> SegmentWriter::append(ByteView run) {
  uint64_t taken = 0;
  while (!run.empty() && !full()) {
    ASSIGN(EntryHeader header, decode_entry_header(run, header_.group));
    uint64_t bytes = kEntryHeaderBytes + header.body_bytes;
    CHECK(bytes <= run.size());
    if (piece_ && piece_->size() - piece_used_ < bytes) flush_partial();
    if (!piece_ && !open_piece(bytes)) {
      end_loan();
      break;
    }
    add_entry(header, run.first(bytes));
    run = run.subspan(bytes);
    taken += bytes;
  }
  return taken;
}

void SegmentWriter::flush_partial() {
  end_loan();
  if (!piece_) return;
  uint64_t bytes = page_up(piece_used_);
  std::memset(piece_->data() + piece_used_, 0, bytes - piece_used_);
  close_part(bytes);
  under_way_.push_back({0, Piece::State::kWriting, piece_position_, bytes, std::move(piece_),
                        taken_, std::exchange(parts_, {})});
  piece_.reset();
  piece_used_ = 0;
  piece_position_ += bytes;
  submit_piece(under_way_.back());
}

void SegmentWriter::submit_piece(Piece& piece) {
  piece.ticket = seams_.tickets.take(header_.uid);
  piece.state = Piece::State::kWriting;
  submit_write(piece.ticket, piece.position, piece.parts);
}

void SegmentWriter::submit_write(uint64_t ticket, uint64_t position, std::vector<Bytes> parts) {
  DiskOp op;
  op.kind = DiskOp::Kind::kWrite;
  op.lane = lane_;
  op.ticket = ticket;
  op.file = handle_;
  op.position = position;
  op.pieces = std::move(parts);
  seams_.disk.submit(std::move(op));
}

// In memory of its own: the pool may have none, and a segment ends once.
void SegmentWriter::end() {
  flush_partial();
  const ByteRange place = index_pages(taken_);
  CHECK(place.position == piece_position_);
  auto pages = std::make_shared<Pages>(place.bytes);
  encode_index_pages(header_.uid, taken_, index_, pages->view());
  index_ticket_ = seams_.tickets.take(header_.uid);
  submit_write(index_ticket_, place.position, {Bytes(pages, pages->view().first(place.bytes))});
}

SegmentHeader SegmentWriter::next_header(Term term) const {
  SegmentHeader next = header_;
  next.first = taken_.end.index.plus(1);
  next.term = term;
  next.base_offset = taken_.end.next_offset;
  next.chain_before = taken_.end.chain;
  return next;
}

// ------------------------------------------------------------------------------------- flushing

void SegmentWriter::submit_flush(DiskOp::Kind kind, const std::string& path) {
  DiskOp op;
  op.kind = kind;
  op.lane = lane_;
  op.ticket = seams_.tickets.take(header_.uid);
  if (kind == DiskOp::Kind::kFlush) op.file = handle_;
  op.path = path;
  bool of_name = kind == DiskOp::Kind::kFlushDirectory;
  flushes_.push_back({op.ticket, of_name});
  seams_.disk.submit(std::move(op));
}

void SegmentWriter::flush_name() {
  submit_flush(DiskOp::Kind::kFlushDirectory, segment_directory(header_.uid));
  submit_flush(DiskOp::Kind::kFlushDirectory, kSegmentsDirectory);
}

void SegmentWriter::flush() {
  if (piece_position_ == 0) return;  // only the first write creates the file
  bool name_asked =
      std::any_of(flushes_.begin(), flushes_.end(), [](auto& f) { return f.of_name; });
  if (is_mutant(Mutant::kNamesNotFlushed)) name_due_ = false;
  if (name_due_ && !name_asked) flush_name();
  submit_flush(DiskOp::Kind::kFlush, "");
}

bool SegmentWriter::join_flush(uint64_t ticket) {
  use_lane(DiskOp::Lane::kBackground);
  if (lane_ != DiskOp::Lane::kBackground || piece_position_ == 0) return false;
  flushes_.push_back({ticket, false});
  return true;
}

// ---------------------------------------------------------------------------------- completions

Result<bool> SegmentWriter::on_done(const DiskDone& done) {
  if (done.ticket == index_ticket_) {
    index_ticket_ = 0;
    // On a full disk the segment does without: whoever reads it scans it.
    if (!done.result.ok() && !is_missing_ && done.result.error().code != Code::kDiskFull) {
      return done.result.error();
    }
    bytes_written_ += done.result.ok() ? *done.result : 0;
    return true;
  }
  for (Piece& piece : under_way_) {
    if (piece.ticket == done.ticket && piece.state == Piece::State::kWriting) {
      return on_piece_done(piece, done);
    }
  }
  return on_flush_done(done);
}

Result<bool> SegmentWriter::on_piece_done(Piece& piece, const DiskDone& done) {
  if (!done.result.ok()) {
    piece.state = Piece::State::kRefused;
    is_missing_ |= done.has_failed_to_open;
    const Error& error = done.result.error();
    const bool has_lost_descriptor = error.code == Code::kBusy && !done.has_failed_to_open;
    return has_lost_descriptor ? Error{Code::kIo, error.text} : error;
  }
  if (std::exchange(is_missing_, false)) {  // earlier flushes of its name came too soon
    name_due_ = true;
    flush_name();
  }
  CHECK(*done.result == piece.bytes);
  piece.state = Piece::State::kWritten;
  bytes_written_ += piece.bytes;
  seams_.pool.give_back(std::move(piece.memory));
  // A refused piece is a hole: what lies behind it does not count until it is filled.
  while (!under_way_.empty() && under_way_.front().state == Piece::State::kWritten) {
    written_ = under_way_.front().after;
    under_way_.erase(under_way_.begin());
  }
  return true;
}

Result<bool> SegmentWriter::on_flush_done(const DiskDone& done) {
  auto it = std::find_if(flushes_.begin(), flushes_.end(),
                         [&](const Flush& f) { return f.ticket == done.ticket; });
  if (it == flushes_.end()) return false;
  Flush flush = *it;
  flushes_.erase(it);
  if (is_missing_ && (done.has_failed_to_open ||
                      (!done.result.ok() && done.result.error().code == Code::kNotFound)))
    return true;  // nothing is written yet
  if (!done.result.ok()) {
    // Nothing a flush says may be taken back or asked again: a full disk is a failure here too.
    return Error{Code::kIo, path_ + ": " + done.result.error().text};
  }
  // The lane runs in order: what counts as written now was written before this flush.
  if (flush.of_name) return true;
  bool name_pending =
      std::any_of(flushes_.begin(), flushes_.end(), [](auto& f) { return f.of_name; });
  if (name_pending) {  // the file was created late
    if (flushes_.back().of_name) submit_flush(DiskOp::Kind::kFlush, "");
    return true;
  }
  name_due_ = false;
  durable_ = written_;
  return true;
}

bool SegmentWriter::must_retry() const {
  return std::any_of(under_way_.begin(), under_way_.end(),
                     [](const Piece& p) { return p.state == Piece::State::kRefused; });
}

void SegmentWriter::give_up() {
  end_loan();
  parts_.clear();
  if (piece_) seams_.pool.give_back(std::move(piece_));
  piece_.reset();
  std::erase_if(under_way_, [this](Piece& piece) {
    if (piece.state == Piece::State::kRefused) seams_.pool.give_back(std::move(piece.memory));
    return piece.state != Piece::State::kWriting;  // nobody else removes what lies behind a hole
  });
}

void SegmentWriter::retry() {
  for (Piece& piece : under_way_) {
    if (piece.state == Piece::State::kRefused) submit_piece(piece);
  }
}

}  // namespace strandlog::store
