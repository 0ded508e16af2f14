// Cutting a log back.
#include "store/segment/segment_cut.h"

#include <numeric>

#include "store/segment/segment_walk.h"

namespace strandlog::store {
namespace {

// `file`'s range cut to the entry `keep`, found by walking through it. What is damaged before that
// is for readers to tell of, and counts as long as its place is.
Result<SegmentRange> walk_to(Disk& disk, FileHandle handle, const SegmentFile& file, Index keep) {
  SegmentRange cut = file.range;
  cut.bytes = 0;
  cut.end_position = kSegmentHeaderBytes;
  SegmentWalk walk(file, first_point_of(file.range));
  Error why{Code::kCorruption, file.path + ": no entry " + std::to_string(keep.value)};
  std::vector<uint8_t> window;
  while (walk.wanted() && walk.next_index() <= keep) {
    const ByteRange range = *walk.wanted();
    window.resize(range.bytes);
    ASSIGN(const uint64_t got, read_around_damage(disk, handle, range.position, window));
    walk.feed(range.position, ByteView(window).first(got));
    while (walk.wanted() && walk.next_index() <= keep) {
      ASSIGN(const auto step, walk.step());
      if (!step) break;
      if (const auto& gap = step.gap) {
        if (gap->entries.first < gap->entries.end) cut.bytes += walk.position() - cut.end_position;
        why = gap->why;
        continue;
      }
      const EntryHeader& h = step.entry->header;
      cut.bytes += step.entry->whole.size();
      cut.end = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
      cut.end_position = step.entry->position + step.entry->whole.size();
      if (h.index == keep) return cut;
    }
  }
  return why;
}

Result<SegmentRange> cut_by_walking(Disk& disk, const SegmentFile& file, Index keep) {
  ASSIGN(FileHandle handle, disk.open(file.path, OpenMode::kRead));
  Result<SegmentRange> cut = walk_to(disk, handle, file, keep);
  disk.close(handle);
  return cut;
}

SegmentRange cut_in_memory(const ReplicaLog& log, SegmentRange range, const LogPoint& point) {
  for (Index at = point.index.plus(1); at <= range.end.index; at = at.plus(1)) {
    range.bytes -= log.entry(at).bytes;
  }
  range.end = point;
  range.end_position = log.entry(point.index).filed_end;
  return range;
}

}  // namespace

Result<void> cut_log(Disk& disk, ReplicaLog& log, Index keep) {
  std::vector<SegmentRange>& segments = log.segments();
  size_t kept = segments.size();
  while (kept > 0 && segments[kept - 1].first > keep) --kept;
  auto point = log.point_at(keep);
  bool inside = kept > 0 && segments[kept - 1].end.index > keep;
  if (inside) {
    SegmentRange& range = segments[kept - 1];
    if (point && log.in_memory(keep)) {
      range = cut_in_memory(log, range, *point);
    } else if (keep > log.state().start.index) {
      ASSIGN(range, cut_by_walking(disk, segment_file(log, range), keep));
      point = range.end;
    } else {
      --kept;  // a trim left the front of this segment; nothing of it counts any more
    }
  }
  if (!point) return Error{Code::kCorruption, "no entry " + std::to_string(keep.value)};
  segments.resize(kept);
  bool all_in_segments = keep < log.memory_begin();
  log.cut_to(*point);
  if (all_in_segments) {
    log.state().bytes = std::accumulate(segments.begin(), segments.end(), uint64_t{0},
                                        [](uint64_t n, auto& s) { return n + s.bytes; });
  }
  return {};
}

}  // namespace strandlog::store
