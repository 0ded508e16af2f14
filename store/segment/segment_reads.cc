// Reading segments without blocking.
#include "store/segment/segment_reads.h"

#include <algorithm>
#include <cstring>

#include "store/segment/index_pages.h"

namespace strandlog::store {

DamagedEntries all_of(const SegmentRange& range) {
  return {range.first, range.end.index.plus(1), range.end.next_offset};
}

DamagedEntries none_of(const SegmentRange& range) {
  return {range.first, range.first, range.base_offset};
}

SegmentReads::~SegmentReads() {
  for (const auto& [ticket, read] : reads_) disk_.close(read->handle);
  for (const auto& [key, reads] : awaiting_index_) {
    for (const auto& read : reads) disk_.close(read->handle);
  }
}

Result<void> SegmentReads::start(const Wanted& wanted) {
  const Load& open = open_[static_cast<size_t>(wanted.read_class)];
  if (open.reads >= kMaxReads || open.bytes >= max_bytes_) {
    return Error{Code::kBusy,
                 std::to_string(open.reads) + " reads are in progress, which is the limit; retry"};
  }
  auto read = std::make_unique<Read>();
  const OpenMode mode = wanted.is_direct ? OpenMode::kReadDirect : OpenMode::kRead;
  read->file = wanted.file;
  read->wish = wanted.wish;
  read->ticket = wanted.ticket;
  read->read_class = wanted.read_class;
  read->handle = disk_.open_later(wanted.file.path, mode);
  begin(std::move(read), wanted.index);
  return {};
}

void SegmentReads::begin(std::unique_ptr<Read> read, const SegmentIndex* index) {
  if (index && !index->points().empty()) {
    read->reader.emplace(read->file, *index, read->wish);
    const ByteRange range = *read->reader->wanted();
    return ask(std::move(read), range);
  }
  const auto [others, is_first] = awaiting_index_.try_emplace({read->file.uid, read->file.range});
  if (!is_first) {
    ++open_[static_cast<size_t>(read->read_class)].reads;
    others->second.push_back(std::move(read));
    return;
  }
  read->finds_index = true;
  ByteRange range = index_pages(read->file.range);
  read->reads_index = range.bytes <= kSegmentReadBytes;
  if (!read->reads_index) {
    begin_scan(*read);
    range = *read->scan->wanted();
  }
  ask(std::move(read), range);
}

// Without an index, the next of them looks for it.
void SegmentReads::resume_waiting(Read& finder, const SegmentIndex* index) {
  if (!std::exchange(finder.finds_index, false)) return;
  auto waiting = awaiting_index_.extract({finder.file.uid, finder.file.range});
  for (std::unique_ptr<Read>& read : waiting.mapped()) {
    --open_[static_cast<size_t>(read->read_class)].reads;
    begin(std::move(read), index);
  }
}

bool SegmentReads::uses(Uid uid, std::optional<SegmentName> name) const {
  return std::ranges::any_of(reads_, [&](const auto& entry) {
    const SegmentFile& file = entry.second->file;
    return file.uid == uid &&
           (!name || (file.range.first == name->first && file.range.term == name->term));
  });
}

// New memory is dear: what is as long as most is used again.
std::shared_ptr<Pages> SegmentReads::memory_for(uint64_t bytes) {
  const bool is_usual = bytes <= pool_->chunk_bytes() && bytes > pool_->chunk_bytes() / 2;
  return is_usual ? pool_->take(bytes) : std::make_shared<Pages>(bytes);
}

void SegmentReads::ask(std::unique_ptr<Read> read, const ByteRange& range) {
  const uint64_t ticket = kTicket | next_ticket_++;
  Load& open = open_[static_cast<size_t>(read->read_class)];
  ++open.reads;
  open.bytes += range.bytes;
  read->range = range;
  read->window.reset();
  read->urgency = read->read_class;
  if (read->finds_index) {
    for (const auto& other : awaiting_index_.at({read->file.uid, read->file.range}))
      read->urgency = std::min(read->urgency, other->read_class);
  }
  waiting_.push(read->urgency, ticket, range.bytes, std::exchange(read->has_begun, true));
  reads_[ticket] = std::move(read);
  submit_waiting();
}

void SegmentReads::submit_waiting() {
  while (running_.reads < kMaxRunning && running_.bytes < kMaxRunningBytes) {
    const std::optional<uint64_t> ticket = waiting_.pop();
    if (!ticket) return;
    Read& read = *reads_.at(*ticket);
    read.window = memory_for(read.range.bytes);
    ++running_.reads;
    running_.bytes += read.range.bytes;
    DiskOp op;
    op.kind = DiskOp::Kind::kRead;
    op.lane = DiskOp::Lane::kRead;
    op.ticket = *ticket;
    op.file = read.handle;
    op.position = read.range.position;
    op.may_yield = read.urgency != ReadClass::kReplication;
    op.into = read.window->view().first(read.range.bytes);
    ++disk_reads_;
    disk_.submit(std::move(op));
  }
}

// Hands over a window; what to read next, none when finished.
Result<std::optional<ByteRange>> SegmentReads::take(Read& read, uint64_t bytes) {
  const std::shared_ptr<Pages> memory = std::exchange(read.window, nullptr);
  const Bytes window(memory, memory->view().first(bytes));
  if (read.scan) return take_scanned(read, window);
  auto taken = read.reader->take(window);
  if (!taken.ok()) return end_at_damage(read, taken.error());
  return read.reader->wanted();
}

void SegmentReads::begin_scan(Read& read) {
  read.is_scanned = true;
  read.reader.reset();
  read.scan.emplace(read.file, SegmentScan::OnDamage::kPass);
}

Result<std::optional<ByteRange>> SegmentReads::take_scanned(Read& read, ByteView window) {
  const SegmentRange& range = read.file.range;
  read.damaged = all_of(range);
  TRY(read.scan->take(window));
  if (auto more = read.scan->wanted()) return more;
  if (read.finds_index && !read.is_unreadable && !read.scan->index().has_damage())
    scanned_.push_back({read.file.uid, range, read.ends_file});
  begin_reading(read, read.scan->index());
  read.scan.reset();
  return read.reader->wanted();
}

// Without them, or when they are damaged, all of the segment tells.
void SegmentReads::take_index(Read& read, const Result<uint64_t>& got) {
  read.reads_index = false;
  read.ends_file = got.ok() && *got == 0;
  if (got.ok()) {
    auto index =
        decode_index_pages(read.file.uid, read.file.range, read.window->view().first(*got));
    if (index.ok()) return begin_reading(read, *index);
  }
  begin_scan(read);
}

void SegmentReads::begin_reading(Read& read, const SegmentIndex& index) {
  indexes_.put({read.file.uid, read.file.range}, index);
  read.reader.emplace(read.file, index, read.wish);
  resume_waiting(read, &index);
}

// How far the damage of a header goes, a scan finds out.
Result<std::optional<ByteRange>> SegmentReads::end_at_damage(Read& read, const Error& why) {
  const Index at = read.reader->ended_at();
  read.damaged = {at, at, {}};
  if (const auto& body = read.reader->damaged_body()) {
    read.damaged = *body;
    return why;
  }
  const SegmentIndex* index = index_of(read.file.uid, read.file.range);
  if (const DamagedEntries* gap = index ? index->gap_at(at) : nullptr) {
    read.damaged = *gap;
    return why;
  }
  if (read.is_scanned) return why;  // it was there a moment ago
  begin_scan(read);
  return read.scan->wanted();
}

// One bad sector fails the read of a whole window. None when there are no more pages.
std::optional<ByteRange> SegmentReads::next_page(Read& read, const Result<uint64_t>& got) {
  const ByteRange all = *wanted(read);
  if (!read.salvage) {
    read.salvage = Salvage{};
    read.salvage->memory = std::make_shared<Pages>(all.bytes);
    return ByteRange{all.position, kPageBytes};
  }
  Salvage& salvage = *read.salvage;
  const uint64_t bytes = got.ok() ? *got : kPageBytes;
  uint8_t* place = salvage.memory->data() + salvage.bytes;
  if (got.ok()) {
    std::memcpy(place, read.window->data(), bytes);
  } else {
    std::memset(place, 0, bytes);
  }
  salvage.bytes += bytes;
  salvage.found_any |= got.ok();
  if (salvage.bytes >= all.bytes || bytes < kPageBytes) return std::nullopt;
  return ByteRange{all.position + salvage.bytes, kPageBytes};
}

SegmentReads::Finished SegmentReads::finish(std::unique_ptr<Read> read, Result<ReadResult> result) {
  disk_.close(read->handle);
  resume_waiting(*read, nullptr);
  std::optional<DamagedEntries> damaged;
  if (!result.ok() && result.error().code != Code::kBusy) damaged = read->damaged;
  return {read->file.uid, {read->ticket, std::move(result), damaged}, read->is_unreadable};
}

std::optional<SegmentReads::Finished> SegmentReads::on_done(const DiskDone& done) {
  auto found = reads_.find(done.ticket);
  if (found == reads_.end()) return std::nullopt;
  std::unique_ptr<Read> read = std::move(found->second);
  reads_.erase(found);
  for (Load* load : {&open_[static_cast<size_t>(read->read_class)], &running_}) {
    --load->reads;
    load->bytes -= read->range.bytes;
  }
  auto finished = advance(std::move(read), done);
  submit_waiting();
  return finished;
}

std::optional<SegmentReads::Finished> SegmentReads::advance(std::unique_ptr<Read> read,
                                                            const DiskDone& done) {
  Result<uint64_t> got = done.result;
  if (done.has_failed_to_open && got.error().code == Code::kBusy &&
      ++read->failed_opens < kMaxOpens) {
    const ByteRange range = read->range;
    ask(std::move(read), range);
    return std::nullopt;
  }
  if (done.has_failed_to_open) return finish_unopened(std::move(read), got.error());
  if (read->reads_index) {
    take_index(*read, got);
    const ByteRange range = *wanted(*read);
    ask(std::move(read), range);
    return std::nullopt;
  }
  if (read->salvage || !got.ok()) {
    read->is_unreadable = true;
    if (auto page = next_page(*read, got)) {
      ask(std::move(read), *page);
      return std::nullopt;
    }
    Salvage salvage = *std::exchange(read->salvage, std::nullopt);
    if (!salvage.found_any) return finish_unread(std::move(read), done.result.error());
    read->window = std::move(salvage.memory);
    got = salvage.bytes;
  }
  auto more = take(*read, *got);
  if (!more.ok()) {
    Error error{Code::kCorruption, more.error().text};
    return finish(std::move(read), error);
  }
  if (*more) {
    ask(std::move(read), **more);
    return std::nullopt;
  }
  ReadResult result = std::move(*read->reader).result();
  return finish(std::move(read), std::move(result));
}

SegmentReads::Finished SegmentReads::finish_unopened(std::unique_ptr<Read> read, const Error& why) {
  const SegmentRange& range = read->file.range;
  read->damaged = why.code == Code::kNotFound ? all_of(range) : none_of(range);
  return finish(std::move(read),
                Error{why.code == Code::kBusy ? Code::kBusy : Code::kCorruption, why.text});
}

// The disk gives nothing at all: that says nothing about the entries.
SegmentReads::Finished SegmentReads::finish_unread(std::unique_ptr<Read> read, const Error& why) {
  read->damaged = none_of(read->file.range);
  if (read->reader) {
    const Index at = read->reader->ended_at();
    read->damaged = {at, at, {}};
    ReadResult before = std::move(*read->reader).result();
    if (before.bytes > 0) return finish(std::move(read), std::move(before));
  }
  return finish(std::move(read), Error{Code::kCorruption, why.text});
}

}  // namespace strandlog::store
