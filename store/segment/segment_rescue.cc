#include "store/segment/segment_rescue.h"

#include <algorithm>
#include <vector>

#include "store/memory/base_image.h"
#include "store/memory/segment_reference.h"
#include "store/segment/segment_walk.h"

namespace strandlog::store {
namespace {

std::vector<SegmentName> segment_names_of(Disk& disk, Uid uid) {
  std::vector<SegmentName> names;
  const auto listed = disk.list(segment_directory(uid));
  for (size_t i = 0; listed.ok() && i < listed->size(); ++i) {
    if (const auto name = parse_segment_file_name((*listed)[i])) names.push_back(*name);
  }
  std::ranges::sort(names);
  return names;
}

/// Follows the log's chain from the end of its known segments, through one file after another.
class SegmentRescue {
 public:
  SegmentRescue(Disk& disk, ReplicaLog& log)
      : disk_(disk), log_(log), end_(end_of_segments(log.state().start, log.segments())) {
    if (!log.segments().empty()) ranges_.push_back(log.segments().back());
  }

  bool run() {
    const ReplicaState& state = log_.state();
    const std::vector<SegmentName> names = segment_names_of(disk_, state.spec.uid);
    // A startup writes entries to a new file again, so an earlier file may reach beyond its start.
    for (const SegmentName& name : names) {
      if (!ranges_.empty() && name.first <= end_.index) continue;
      if (!ranges_.empty()) read_file(ranges_.back(), name.first.previous());
      if (name.first > end_.index.plus(1)) break;
      SegmentRange next{name.first, name.term, {}, {name.first.previous(), {}, {}}, kPageBytes};
      const Index before = end_.index;
      read_file(next, ranges_.empty() ? end_.index.plus(1) : name.first);
      if (end_.index > before) ranges_.push_back(next);
    }
    if (!ranges_.empty()) read_file(ranges_.back(), state.had.last);
    if (end_.index <= state.last) return false;
    const auto applied = apply_segment_reference({ranges_, summaries_}, log_);
    if (!applied.ok()) log_.state().fault = "its segments do not fit: " + applied.error().text;
    return true;
  }

 private:
  /// Extends `range` up to entry `last`, as far as the entries are intact and belong to the log.
  void read_file(SegmentRange& range, Index last) {
    SegmentFile file = segment_file(log_, range);
    const auto handle = disk_.open(file.path, OpenMode::kRead);
    if (!handle.ok()) return;
    const auto size = disk_.size(*handle);
    if (size.ok() && disk_.flush(*handle).ok()) {
      file.terms.clear();  // the log does not know the later ones
      file.range.end.index = kUnknownEnd;
      file.range.end_position = *size;
      SegmentWalk walk(file, {range.end.index.plus(1), range.end.next_offset, range.end_position});
      std::vector<uint8_t> window;
      while (read_window(*handle, walk, window) && take_entries(walk, range, last)) {
      }
    }
    disk_.close(*handle);
  }

  bool read_window(FileHandle handle, SegmentWalk& walk, std::vector<uint8_t>& window) {
    const auto wanted = walk.wanted();
    if (!wanted) return false;
    window.resize(wanted->bytes);
    const auto got = read_around_damage(disk_, handle, wanted->position, window);
    if (got.ok()) walk.feed(wanted->position, ByteView(window).first(*got));
    return got.ok();
  }

  /// True if the walk needs another window.
  bool take_entries(SegmentWalk& walk, SegmentRange& range, Index last) {
    while (walk.next_index() <= last) {
      const auto entry = walk.next();
      if (!entry.ok()) return false;
      if (!*entry) return true;
      const EntryHeader& header = (*entry)->header;
      const LogPoint point{header.index, header.term, header.next_offset(), header.chain,
                           header.append_time_ms};
      if (header.index > end_.index) {  // the earlier ones are trimmed
        if (!belongs_to_log(header) || !walk.check_body(**entry).ok()) return false;
        if (header.index > log_.state().last) append_summary(header, (*entry)->whole, summaries_);
        if (header.kind == EntryKind::kTrim) take_start_term(header.index, (*entry)->whole);
        end_ = point;
      }
      if (header.index == range.first) range.base_offset = header.base_offset;
      range.end = point;
      range.end_position = (*entry)->position + (*entry)->whole.size();
      range.bytes += (*entry)->whole.size();
    }
    return false;
  }

  // A start that was taken from a segment's header has only the term of the entry after it.
  void take_start_term(Index index, ByteView entry) {
    LogStart& start = log_.state().start;
    const auto trim = decode_trim_entry(index, entry.subspan(kEntryHeaderBytes));
    if (trim.ok() && trim->start.index == start.index) start.term = trim->start.term;
  }

  bool belongs_to_log(const EntryHeader& header) const {
    const ReplicaState& state = log_.state();
    return log_.check_next(end_, header).ok() && header.term <= state.had.term &&
           header.index <= state.had.last &&
           (header.index != state.last || header.chain == state.chain);
  }

  Disk& disk_;
  ReplicaLog& log_;
  LogPoint end_;
  std::vector<SegmentRange> ranges_;
  std::vector<uint8_t> summaries_;
};

}  // namespace

bool rescue_from_segments(Disk& disk, ReplicaLog& log) { return SegmentRescue(disk, log).run(); }

std::vector<std::string> segment_files_after(Disk& disk, Uid uid, Index last) {
  std::vector<std::string> paths;
  for (const SegmentName& name : segment_names_of(disk, uid)) {
    if (name.first <= last.plus(1)) paths.clear();
    paths.push_back(segment_file_path(uid, name));
  }
  return paths;
}

std::optional<SegmentHeader> first_segment_header(Disk& disk, Uid uid) {
  for (const SegmentName& name : segment_names_of(disk, uid)) {
    const auto handle = disk.open(segment_file_path(uid, name), OpenMode::kRead);
    if (!handle.ok()) continue;
    std::vector<uint8_t> page(kSegmentHeaderBytes);
    const bool is_read = read_around_damage(disk, *handle, 0, page).ok();
    disk.close(*handle);
    const auto header = decode_segment_header(page);
    if (is_read && header.ok() && header->uid == uid) return *header;
  }
  return std::nullopt;
}

}  // namespace strandlog::store
