// Reading segments: which bytes to ask the disk for, and what is right among the bytes it gave.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "store/replica_log.h"
#include "store/segment_format.h"
#include "store/segment_index.h"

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

/// What a segment of that replica begins with.
SegmentHeader header_of(const ReplicaSpec& spec, const SegmentName& name, Offset base_offset,
                        uint64_t chain_before);
/// As decode_segment_header(), and kWrongIdentity when it is another file's. Errors name the file.
Result<SegmentHeader> check_segment_header(const SegmentFile& file, ByteView page);

/// [position, position + bytes) of a file; whole pages.
struct ByteRange {
  uint64_t position = 0;
  uint64_t bytes = 0;
  bool operator==(const ByteRange&) const = default;
};

/// One read asks for this much, or more when one entry is longer.
constexpr uint64_t kSegmentReadBytes = 1u << 20;

/// Goes from entry to entry over windows of a file that the caller reads. A pure state machine:
/// while wanted() names a range, read it, feed() it, and take entries by next() until there is
/// none.
class SegmentWalk {
 public:
  /// Begins at `from`, a point of the file's index. Reads about `window_bytes` at a time.
  SegmentWalk(SegmentFile file, const SegmentPoint& from,
              uint64_t window_bytes = kSegmentReadBytes);

  /// What the entry before `from` was, when known: the first one must continue it.
  void continue_from(const LogPoint& before) { before_ = before; }

  struct Entry {
    EntryHeader header;
    uint64_t position = 0;  ///< in the file
    ByteView whole;         ///< in the window; its body is not checked yet
  };
  /// What to read next; none when every entry that counts was taken.
  std::optional<ByteRange> wanted() const;
  /// What the disk gave from `position` on; shorter than wanted only where the file ends. Stays
  /// alive while next() is called.
  void feed(uint64_t position, ByteView window);
  /// The next entry: header CRC, dense index, its term, offset and chain continued; none when
  /// the window holds no more whole ones. kCorruption names file, position and index.
  Result<std::optional<Entry>> next();
  /// After an error of next(): goes to the next header that is whole, byte by byte, and tells what
  /// lies before it. None while the window has none: feed() more and call it again.
  std::optional<DamagedEntries> pass_damage();
  /// kCorruption, in the same words, unless the body has the CRC its header says.
  Result<void> check_body(const Entry& entry) const;
  const SegmentFile& file() const { return file_; }
  uint64_t position() const { return position_; }  ///< where the next entry is expected
  Index next_index() const { return next_index_; }

 private:
  Error damaged(const std::string& what) const;
  Result<void> skip_padding(ByteView rest);
  Result<void> check_follows(const EntryHeader& header) const;
  Result<void> check_end() const;
  bool has_its_term(const EntryHeader& header) const;
  bool may_come_next(const EntryHeader& header) const;
  bool finished() const { return next_index_ > file_.range.end.index; }
  Result<std::optional<Entry>> needs(uint64_t bytes);

  SegmentFile file_;
  uint64_t window_bytes_;
  uint64_t position_;
  Index next_index_;
  std::optional<LogPoint> before_;
  uint64_t needed_ = 0;  ///< bytes from position_ on that the next window must hold
  uint64_t window_begin_ = 0;
  ByteView window_;
  bool file_ended_ = false;
};

/// Reads a whole segment, header page included, and builds its index.
class SegmentScan {
 public:
  enum class OnDamage {
    kEnd,   ///< with an error; every byte that counts is checked
    kPass,  ///< noting it in the index; bodies are not looked at
  };
  SegmentScan(SegmentFile file, OnDamage on_damage);
  std::optional<ByteRange> wanted() const;
  /// Takes the bytes read at wanted(). kCorruption, kWrongIdentity (another replica's file).
  Result<void> take(ByteView window);
  /// Of the entries so far.
  const SegmentIndex& index() const { return index_; }
  const LogPoint& end() const { return end_; }
  uint64_t end_position() const { return end_position_; }

 private:
  Result<void> take_header(ByteView page);
  bool pass_gap();
  SegmentWalk walk_;
  OnDamage on_damage_;
  bool header_seen_ = false;
  bool in_gap_ = false;
  SegmentIndex index_;
  LogPoint end_;
  uint64_t end_position_ = kSegmentHeaderBytes;
};

/// The whole scan at once. Blocks.
Result<SegmentIndex> scan_segment(Disk& disk, const SegmentFile& file,
                                  SegmentScan::OnDamage on_damage = SegmentScan::OnDamage::kEnd);

/// One read request inside one segment. Pure: the caller reads wanted() and hands it to take()
/// until nothing is wanted any more.
class SegmentReader {
 public:
  struct Wish {
    ReadFrom from;
    Index last;              ///< nothing above it
    uint64_t max_bytes = 0;  ///< stop before exceeding it, but never before the first entry
    bool takes_rot = false;  ///< as in ReadRequest
    Index least = {};        ///< nothing below it, whatever its time: the log was trimmed
  };
  /// `index` must not be empty; an index or offset is not before the segment's first entry.
  SegmentReader(const SegmentFile& file, const SegmentIndex& index, const Wish& wish);
  std::optional<ByteRange> wanted() const;
  /// The result keeps slices of `window`. kCorruption when anything that would be served is
  /// damaged.
  Result<void> take(const Bytes& window);
  /// After an error: the entry at which it ended …
  Index ended_at() const { return damaged_body_ ? damaged_body_->first : walk_.next_index(); }
  /// … and what is damaged, if that is its body alone.
  const std::optional<DamagedEntries>& damaged_body() const { return damaged_body_; }
  /// Whole, checked entries; `last` < `first` when there are none. Padding makes as many pieces as
  /// there were flushes: they are joined to kMaxReadPieces.
  ReadResult result() &&;

 private:
  bool wants(const EntryHeader& header) const;
  void keep(const Bytes& window, const SegmentWalk::Entry& entry);

  Wish wish_;
  SegmentWalk walk_;
  bool done_ = false;
  bool piece_open_ = false;  ///< the last piece may grow: it ends where the next entry begins
  std::optional<DamagedEntries> damaged_body_;
  ReadResult result_;
};

}  // namespace strandlog::store
