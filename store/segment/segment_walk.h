// SegmentWalk: from entry to entry of a segment file, over damage if need be.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "store/format/segment_format.h"
#include "store/memory/replica_log.h"
#include "store/segment/segment_index.h"

namespace strandlog::store {

/// A segment file and how much of it counts: from base image and rounds, never from its size.
struct SegmentFile {
  std::string path;
  Uid uid;
  GroupId group;
  SegmentRange range;
  /// Of its entries, as far as they are known: the file may once have held others at their indexes.
  std::vector<TermStart> terms = {};
};

SegmentFile segment_file(const ReplicaLog& log, const SegmentRange& range);
/// Where the first entry of a segment begins.
SegmentPoint first_point_of(const SegmentRange& range);

/// [position, position + bytes) of a file; whole pages, except after skip_below().
struct ByteRange {
  uint64_t position = 0;
  uint64_t bytes = 0;
  bool operator==(const ByteRange&) const = default;
};

/// One read asks for this much, or more when one entry is longer.
constexpr uint64_t kSegmentReadBytes = 1u << 20;

/// Goes from entry to entry over windows of a file that the caller reads. A pure state machine:
/// while wanted() names a range, read it, feed() it, and take entries by next() or by
/// step() until there is none.
class SegmentWalk {
 public:
  /// Begins at `from`, a point of the file's index. Reads about `window_bytes` at a time.
  SegmentWalk(SegmentFile file, const SegmentPoint& from,
              uint64_t window_bytes = kSegmentReadBytes);

  /// What the entry before `from` was, when known: the first one must continue it.
  void continue_from(const LogPoint& before) { before_ = before; }

  /// From now on, it reads only the headers of large entries below this offset, and next() omits
  /// them. It then reads `bytes`, or one entry. Its ranges are not whole pages.
  void skip_below(Offset offset, uint64_t bytes);

  struct Entry {
    EntryHeader header;
    uint64_t position = 0;  ///< in the file
    ByteView whole;         ///< in the window; its body is not checked yet
  };
  /// What to read next; none when every entry that counts was taken.
  std::optional<ByteRange> wanted() const;
  /// What the disk gave from `position` on; shorter than wanted only where the file ends. Stays
  /// alive while entries are taken.
  void feed(uint64_t position, ByteView window);
  /// The next entry: header CRC, dense index, its term, offset and chain continued; none when
  /// the window holds no more whole ones. kCorruption names file, position and index.
  Result<std::optional<Entry>> next();

  /// Damage, up to the next header that is whole.
  struct Gap {
    DamagedEntries entries;  ///< none, when it was padding
    uint64_t position = 0;   ///< where it begins, at the latest
    Error why;               ///< what next() says there
  };
  /// One of the two; neither when the window holds no more.
  struct Step {
    std::optional<Entry> entry;
    std::optional<Gap> gap;
    explicit operator bool() const { return entry || gap; }
  };
  /// As next(), but goes on behind damage, which is told once its end is known. kCorruption only
  /// where nothing can follow: the last entry is another than the one recorded.
  Result<Step> step();

  /// kCorruption, in the same words, unless the body has the CRC its header says.
  Result<void> check_body(const Entry& entry) const;
  const SegmentFile& file() const { return file_; }
  uint64_t position() const { return position_; }  ///< where the next entry is expected
  Index next_index() const { return next_index_; }

 private:
  Error damaged(const std::string& what) const;
  std::optional<DamagedEntries> pass_damage();
  Result<void> skip_padding(ByteView rest);
  Result<void> check_follows(const EntryHeader& header) const;
  Result<void> check_end() const;
  bool has_its_term(const EntryHeader& header) const;
  bool may_come_next(const EntryHeader& header) const;
  bool finished() const { return next_index_ > file_.range.end.index; }
  Result<std::optional<Entry>> needs(uint64_t bytes);
  Result<void> pass(const EntryHeader& header);

  SegmentFile file_;
  uint64_t window_bytes_;
  uint64_t position_;
  Index next_index_;
  std::optional<LogPoint> before_;
  uint64_t needed_ = 0;  ///< bytes from position_ on that the next window must hold
  uint64_t window_begin_ = 0;
  ByteView window_;
  bool file_ended_ = false;
  std::optional<Gap> passing_;  ///< its end is not found yet
  struct Target {
    Offset offset;
    uint64_t bytes = 0;
  };
  std::optional<Target> target_;
};

}  // namespace strandlog::store
