// Filing entries into segments.
#include "store/segment/segment_filer.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"

namespace strandlog::store {

uint64_t SegmentFiler::take(Uid owner) {
  uint64_t ticket = kTicket | next_ticket_++;
  owners_.emplace(ticket, owner);
  return ticket;
}

// The trim that ends a compaction can free the earlier entries only if they share no file with the
// compacted ones.
bool SegmentFiler::begins_segment(Files& files, const ReplicaLog& log, const EntryRef& next) {
  constexpr uint64_t kWorthAFile = 256u << 10;
  const auto kind = static_cast<EntryKind>(next.data[kEntryAtKind]);
  const bool begins_compaction = kind == EntryKind::kCompacted && !files.is_compacting;
  if (kind == EntryKind::kCompacted || kind == EntryKind::kTrim)
    files.is_compacting = kind == EntryKind::kCompacted;
  if (!files.writer) return false;
  if (begins_compaction) return files.writer->taken().bytes >= kWorthAFile;
  if (!log.segment_age_ms || kind != EntryKind::kData) return false;
  const auto header = decode_entry_header({next.data, kEntryHeaderBytes}, log.state().spec.group);
  // A log begins with a leader's first entry, which has no time.
  if (header.ok() && files.first_append_ms == 0) files.first_append_ms = header->append_time_ms;
  return header.ok() && header->append_time_ms - files.first_append_ms >= *log.segment_age_ms;
}

Result<SegmentWriter*> SegmentFiler::writer_for(Files& files, ReplicaLog& log,
                                                const EntryRef& next) {
  const bool is_at_limit = files.writer && files.writer->taken().bytes >= log.segment_limit;
  const bool is_boundary = begins_segment(files, log, next);
  if (is_at_limit || is_boundary || (files.writer && files.writer->full())) {
    files.writer->end();
    drain(files, log);
  }
  if (files.writer) return files.writer.get();
  const ReplicaSpec& spec = log.state().spec;
  ASSIGN(EntryHeader first, decode_entry_header({next.data, kEntryHeaderBytes}, spec.group));
  files.first_append_ms = first.append_time_ms;
  const std::vector<SegmentRange>& segments = log.segments();
  const SegmentHeader header =
      header_of(spec, {first.index, first.term}, first.base_offset,
                segments.empty() ? log.state().start.chain : segments.back().end.chain);
  ASSIGN(files.writer,
         SegmentWriter::create({disk_, pool_, *this}, header, options_.segment_bytes));
  return files.writer.get();
}

Result<bool> SegmentFiler::file(ReplicaLog& log, Index upto) {
  return file_on(DiskOp::Lane::kBackground, log, upto);
}

Result<void> SegmentFiler::write_through(ReplicaLog& log, DiskOp::Lane lane) {
  const Uid uid = log.state().spec.uid;
  CHECK(idle(uid) && log.filed_to() < log.state().last);
  ASSIGN(const bool is_filed, file_on(lane, log, log.state().last));
  CHECK(is_filed);
  if (!is_mutant(Mutant::kReferenceBeforeFlush)) files_[uid].writer->flush();
  return {};
}

bool SegmentFiler::is_refused(Uid uid) const {
  return std::find(refused_.begin(), refused_.end(), uid) != refused_.end();
}

void SegmentFiler::lend_long_run(SegmentWriter& writer, const ReplicaLog& log, Index upto) const {
  const EntryRef& first = log.entry(log.filed_to().plus(1));
  if (reinterpret_cast<uintptr_t>(first.data) % kPageBytes != 0 || writer.is_lent(first.data))
    return;
  uint64_t bytes = 0;
  for (Index at = log.filed_to().plus(1); at <= upto; at = at.plus(1)) {
    const EntryRef& entry = log.entry(at);
    if (entry.chunk != first.chunk || entry.data != first.data + bytes) break;
    bytes += entry.bytes;
  }
  if (bytes >= RoundBuffer::kAlignedFrom) writer.lend(log.slice(first, bytes, buffer_));
}

Result<bool> SegmentFiler::file_on(DiskOp::Lane lane, ReplicaLog& log, Index upto) {
  if (log.filed_to() >= upto) return true;
  Files& files = files_[log.state().spec.uid];
  if (files.writer) files.writer->use_lane(lane);
  while (log.filed_to() < upto) {
    const EntryRef& entry = log.entry(log.filed_to().plus(1));
    ASSIGN(SegmentWriter * writer, writer_for(files, log, entry));
    writer->use_lane(lane);
    lend_long_run(*writer, log, upto);
    ASSIGN(uint64_t taken, writer->append({entry.data, entry.bytes}));
    if (taken == 0) return false;
    filed_bytes_ += taken;
    unwritten_bytes_ += taken;
    log.mark_filed(writer->taken().end_position);
  }
  files.writer->flush_partial();
  return true;
}

void SegmentFiler::flush(Uid uid) {
  auto found = files_.find(uid);
  if (found == files_.end() || !found->second.writer) return;
  SegmentWriter& writer = *found->second.writer;
  writer.use_lane(DiskOp::Lane::kBackground);
  writer.flush_partial();
  if (writer.durable().end.index != writer.taken().end.index) writer.flush();
}

void SegmentFiler::flush_together(const std::set<Uid>& uids) {
  DiskOp op;
  op.kind = DiskOp::Kind::kFlushAll;
  op.lane = DiskOp::Lane::kBackground;
  op.ticket = kTicket | next_ticket_++;
  for (const Uid uid : uids) {
    const auto found = files_.find(uid);
    if (found == files_.end() || !found->second.writer) continue;  // an ended one flushes itself
    SegmentWriter& writer = *found->second.writer;
    writer.flush_partial();
    if (writer.join_flush(op.ticket)) {
      owners_.emplace(op.ticket, uid);
    } else {
      writer.flush();
    }
  }
  disk_.submit(std::move(op));
}

// The old file goes on to be written and flushed beside its successor.
void SegmentFiler::drain(Files& files, ReplicaLog& log) {
  if (files.writer->taken().bytes == 0) {
    files.writer.reset();
    return;
  }
  files.writer->flush_partial();
  files.writer->flush();
  log.segments().push_back(files.writer->taken());
  files.draining.push_back(std::move(files.writer));
}

void SegmentFiler::end_segment(ReplicaLog& log) {
  auto found = files_.find(log.state().spec.uid);
  if (found == files_.end() || !found->second.writer) return;
  found->second.writer->use_lane(DiskOp::Lane::kBackground);
  drain(found->second, log);
}

bool SegmentFiler::durable_through(Uid uid, Index last) const {
  auto found = files_.find(uid);
  if (found == files_.end()) return true;
  auto durable = [&](const SegmentWriter& writer) {
    return writer.taken().first > last ||
           writer.durable().end.index >= std::min(last, writer.taken().end.index);
  };
  const Files& files = found->second;
  return std::all_of(files.draining.begin(), files.draining.end(),
                     [&](const auto& old) { return durable(*old); }) &&
         (!files.writer || durable(*files.writer));
}

// An ended segment may have been cut since: what is behind the cut does not count any more.
Index SegmentFiler::written_to(const ReplicaLog& log) const {
  auto found = files_.find(log.state().spec.uid);
  if (found == files_.end()) return log.filed_to();
  for (const auto& old : found->second.draining) {
    const SegmentRange& written = old->written();
    auto is_same = [&](const SegmentRange& range) { return range.is_in_file_of(written); };
    auto range = std::find_if(log.segments().rbegin(), log.segments().rend(), is_same);
    bool counts = range != log.segments().rend() && written.end.index < range->end.index;
    if (counts) return std::min(written.end.index, log.filed_to());
  }
  const auto& writer = found->second.writer;
  return writer ? std::min(writer->written().end.index, log.filed_to()) : log.filed_to();
}

std::vector<SegmentRange> SegmentFiler::ranges(const ReplicaLog& log, Index after) const {
  const std::vector<SegmentRange>& ended = log.segments();
  const auto is_older = [after](const SegmentRange& range) { return range.end.index <= after; };
  std::vector<SegmentRange> all(std::partition_point(ended.begin(), ended.end(), is_older),
                                ended.end());
  const SegmentWriter* filling = writer(log.state().spec.uid);
  if (filling && filling->taken().bytes > 0) all.push_back(filling->taken());
  return all;
}

const SegmentWriter* SegmentFiler::writer(Uid uid) const {
  auto found = files_.find(uid);
  return found == files_.end() ? nullptr : found->second.writer.get();
}

std::optional<SegmentFiler::Readable> SegmentFiler::find(const ReplicaLog& log,
                                                         const ReadFrom& from) const {
  auto ends_before = [&](const SegmentRange& range) {
    if (auto* index = std::get_if<Index>(&from)) return range.end.index < *index;
    if (auto* offset = std::get_if<Offset>(&from)) return range.end.next_offset <= *offset;
    return range.end.append_time_ms < std::get<AppendedAt>(from).ms;
  };
  const std::vector<SegmentRange>& ended = log.segments();
  auto found = std::partition_point(ended.begin(), ended.end(), ends_before);
  auto files = files_.find(log.state().spec.uid);
  if (found == ended.end()) {
    const SegmentWriter* filling = writer(log.state().spec.uid);
    if (!filling || ends_before(filling->written())) return std::nullopt;
    return Readable{segment_file(log, filling->file().range), &filling->index()};
  }
  Readable readable{segment_file(log, *found), nullptr};
  if (files == files_.end()) return readable;
  for (const auto& old : files->second.draining) {
    const SegmentRange& written = old->written();
    if (!written.is_in_file_of(*found)) continue;
    readable.index = &old->index();
    if (written.end.index >= found->end.index) continue;
    if (ends_before(written)) return std::nullopt;  // still in memory
    readable.file.range = written;
  }
  return readable;
}

void SegmentFiler::sweep(Files& files) {
  std::erase_if(files.draining, [&](const std::unique_ptr<SegmentWriter>& old) {
    bool durable = old->idle() && old->durable().end.index == old->taken().end.index;
    if (durable) bytes_written_ += old->bytes_written();
    return durable;
  });
}

Result<std::vector<Uid>> SegmentFiler::on_done(const DiskDone& done) {
  std::vector<Uid> uids;
  const auto [begin, end] = owners_.equal_range(done.ticket);
  for (auto owner = begin; owner != end; ++owner) uids.push_back(owner->second);
  owners_.erase(begin, end);
  for (const Uid uid : uids) TRY(give(uid, done));
  return uids;
}

Result<void> SegmentFiler::give(Uid uid, const DiskDone& done) {
  Files& files = files_[uid];
  auto offer = [&](SegmentWriter& writer) -> Result<bool> {
    const uint64_t written = writer.written().bytes;
    auto mine = writer.on_done(done);
    unwritten_bytes_ -= writer.written().bytes - written;
    if (mine.ok() || (mine.error().code != Code::kDiskFull && mine.error().code != Code::kBusy))
      return mine;
    refused_.push_back(uid);
    return true;
  };
  for (const auto& old : files.draining) {
    ASSIGN(bool mine, offer(*old));
    if (!mine) continue;
    sweep(files);
    return {};
  }
  if (files.writer) TRY(offer(*files.writer));
  return {};
}

void SegmentFiler::retry() {
  for (Uid uid : std::exchange(refused_, {})) {
    auto found = files_.find(uid);
    if (found == files_.end()) continue;
    // Its flush may have come back before the piece was written; ask again.
    for (auto& old : found->second.draining) {
      old->retry();
      old->flush();
    }
    if (!found->second.writer) continue;
    found->second.writer->retry();
    found->second.writer->flush();
  }
}

bool SegmentFiler::writes(Uid uid, Index first, Term term) const {
  auto found = files_.find(uid);
  if (found == files_.end()) return false;
  auto same = [&](const std::unique_ptr<SegmentWriter>& writer) {
    return writer && writer->taken().first == first && writer->taken().term == term;
  };
  const Files& files = found->second;
  return same(files.writer) || std::any_of(files.draining.begin(), files.draining.end(), same);
}

bool SegmentFiler::idle(Uid uid) const {
  auto found = files_.find(uid);
  if (found == files_.end()) return true;
  const Files& files = found->second;
  return std::all_of(files.draining.begin(), files.draining.end(),
                     [](const auto& old) { return old->idle(); }) &&
         (!files.writer || files.writer->idle());
}

void SegmentFiler::give_up(Uid uid) {
  auto found = files_.find(uid);
  if (found == files_.end()) return;
  for (auto& old : found->second.draining) old->give_up();
  if (found->second.writer) found->second.writer->give_up();
}

void SegmentFiler::forget(Uid uid) {
  CHECK(idle(uid));
  auto found = files_.find(uid);
  if (found == files_.end()) return;
  auto unwritten = [](const SegmentWriter& w) { return w.taken().bytes - w.written().bytes; };
  for (auto& old : found->second.draining) unwritten_bytes_ -= unwritten(*old);
  if (found->second.writer) unwritten_bytes_ -= unwritten(*found->second.writer);
  files_.erase(found);
}

}  // namespace strandlog::store
