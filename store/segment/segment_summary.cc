#include "store/segment/segment_summary.h"

#include "store/memory/segment_reference.h"
#include "store/segment/segment_walk.h"

namespace strandlog::store {
namespace {

struct Summary {
  LogPoint end;
  std::vector<uint8_t> bytes;
};

Result<void> extend_from_window(SegmentWalk& walk, const ReplicaLog& log, Summary& summary) {
  while (true) {
    ASSIGN(const auto entry, walk.next());
    if (!entry) return {};
    const EntryHeader& header = entry->header;
    if (header.index <= log.state().last) continue;
    TRY(log.check_next(summary.end, header));
    TRY(walk.check_body(*entry));
    append_summary(header, entry->whole, summary.bytes);
    summary.end = {header.index, header.term, header.next_offset(), header.chain,
                   header.append_time_ms};
  }
}

Result<void> extend_from_file(Disk& disk, FileHandle handle, SegmentWalk walk,
                              const ReplicaLog& log, Summary& summary) {
  std::vector<uint8_t> window;
  while (const auto range = walk.wanted()) {
    window.resize(range->bytes);
    ASSIGN(const uint64_t bytes, disk.read(handle, range->position, window));
    walk.feed(range->position, ByteView(window).first(bytes));
    TRY(extend_from_window(walk, log, summary));
  }
  return {};
}

}  // namespace

std::optional<std::vector<uint8_t>> summarize_segments(Disk& disk, const ReplicaLog& log,
                                                       const std::vector<SegmentRange>& segments) {
  // The list must continue the segments that the log has.
  if (segments.front().first > log.filed_to().plus(1)) return std::nullopt;
  Summary summary{log.end(), {}};
  for (const SegmentRange& range : segments) {
    if (range.end.index <= log.state().last) continue;
    SegmentFile file = segment_file(log, range);
    file.terms.clear();  // the log does not know the later ones
    const auto handle = disk.open(file.path, OpenMode::kRead);
    if (!handle.ok()) return std::nullopt;
    const auto read =
        extend_from_file(disk, *handle, SegmentWalk(file, first_point_of(range)), log, summary);
    disk.close(*handle);
    if (!read.ok()) return std::nullopt;
  }
  if (summary.end.chain != segments.back().end.chain) return std::nullopt;
  return std::move(summary.bytes);
}

}  // namespace strandlog::store
