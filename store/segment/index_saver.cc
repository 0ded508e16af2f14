#include "store/segment/index_saver.h"

#include <algorithm>
#include <memory>

#include "store/segment/index_pages.h"

namespace strandlog::store {

IndexSaver::~IndexSaver() {
  for (const auto& [ticket, write] : writes_) disk_.close(write.file);
}

bool IndexSaver::writes(Uid uid) const {
  return std::ranges::any_of(writes_, [uid](const auto& one) { return one.second.uid == uid; });
}

void IndexSaver::save(Uid uid, const SegmentRange& range, const SegmentIndex& index) {
  const ByteRange place = index_pages(range);
  const auto pages = std::make_shared<Pages>(place.bytes);
  encode_index_pages(uid, range, index, pages->view());
  DiskOp write;
  write.kind = DiskOp::Kind::kWrite;
  write.lane = DiskOp::Lane::kBackground;
  write.ticket = kTicket | next_ticket_++;
  write.file =
      disk_.open_later(segment_file_path(uid, {range.first, range.term}), OpenMode::kWriteDirect);
  write.position = place.position;
  write.pieces = {Bytes(pages, pages->view().first(place.bytes))};
  writes_.emplace(write.ticket, Write{uid, write.file});
  disk_.submit(std::move(write));
}

void IndexSaver::on_done(const DiskDone& done) {
  if (const auto write = writes_.extract(done.ticket)) disk_.close(write.mapped().file);
}

}  // namespace strandlog::store
