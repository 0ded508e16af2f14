// A read of one page, and perhaps a write; see segment_headers.h.
#include "store/segment/segment_headers.h"

#include <algorithm>

namespace strandlog::store {
namespace {

// 0 where that entry was trimmed, and the one behind it, too.
uint64_t chain_before(const ReplicaLog& log, Index first) {
  if (log.state().start.index.plus(1) == first) return log.state().start.chain;
  const auto& all = log.segments();
  const auto before = std::partition_point(
      all.begin(), all.end(), [&](const auto& one) { return one.end.index.plus(1) < first; });
  return before != all.end() && before->end.index.plus(1) == first ? before->end.chain : 0;
}

// What a newer build wrote is none; a file that ends before is for readers to tell of.
std::optional<std::string> damage_of(const SegmentFile& file, ByteView page,
                                     const Result<uint64_t>& read) {
  if (!read.ok()) return read.error().text;
  if (*read < kSegmentHeaderBytes) return std::nullopt;
  const auto header = check_segment_header(file, page.first(*read));
  if (header.ok() || header.error().code == Code::kUnsupported) return std::nullopt;
  return header.error().text;
}

}  // namespace

SegmentHeaders::~SegmentHeaders() {
  for (const auto& [ticket, look] : looks_) disk_.close(look.handle);
}

void SegmentHeaders::mend(const ReplicaLog& log, const SegmentFile& file) {
  if (looks_.size() >= kMostAtOnce) return;
  // Once for both: opening it again could make a file that a trim has removed meanwhile.
  const auto handle = disk_.open(file.path, OpenMode::kWriteDirect);
  if (!handle.ok()) return;
  const SegmentRange& range = file.range;
  submit({file, *handle,
          header_of(log.state().spec, {range.first, range.term}, range.base_offset,
                    chain_before(log, range.first)),
          std::make_shared<Pages>(kSegmentHeaderBytes)});
}

void SegmentHeaders::submit(Look look) {
  DiskOp op;
  op.ticket = kTicket | next_ticket_++;
  op.file = look.handle;
  if (look.step == Look::Step::kWrite) {
    encode_segment_header(look.right, look.page->view());
    op.kind = DiskOp::Kind::kWrite;
    op.lane = DiskOp::Lane::kBackground;
    op.pieces = {Bytes(look.page, look.page->view())};
  } else {
    op.kind = DiskOp::Kind::kRead;
    op.lane = DiskOp::Lane::kRead;
    op.into = look.page->view();
  }
  looks_.emplace(op.ticket, std::move(look));
  disk_.submit(std::move(op));
}

std::optional<HeaderDamaged> SegmentHeaders::on_done(const DiskDone& done) {
  auto found = looks_.extract(done.ticket);
  if (!found) return std::nullopt;
  Look& look = found.mapped();
  if (look.step == Look::Step::kWrite) {  // however it went
    look.step = Look::Step::kReadAgain;
    submit(std::move(look));
    return std::nullopt;
  }
  const auto damage = damage_of(look.file, look.page->view(), done.result);
  if (damage && look.step == Look::Step::kRead) {
    look.step = Look::Step::kWrite;
    look.damage = *damage;
    submit(std::move(look));
    return std::nullopt;
  }
  disk_.close(look.handle);
  if (look.step == Look::Step::kRead) return std::nullopt;
  return HeaderDamaged{look.file.uid, look.damage, !damage};
}

}  // namespace strandlog::store
