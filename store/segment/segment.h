// Reading segments: which bytes to ask the disk for, and what is right among the bytes it gave.
#pragma once

#include <optional>

#include "base/env.h"
#include "store/format/segment_format.h"
#include "store/memory/replica_log.h"
#include "store/segment/segment_index.h"
#include "store/segment/segment_walk.h"

namespace strandlog::store {

/// What a segment of that replica begins with.
SegmentHeader header_of(const ReplicaSpec& spec, const SegmentName& name, Offset base_offset,
                        uint64_t chain_before);
/// As decode_segment_header(), and kWrongIdentity when it is another file's. Errors name the file.
Result<SegmentHeader> check_segment_header(const SegmentFile& file, ByteView page);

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
  Result<void> take_whole();
  Result<void> take_around_damage();
  void add(const SegmentWalk::Entry& entry);
  SegmentWalk walk_;
  OnDamage on_damage_;
  bool header_seen_ = false;
  SegmentIndex index_;
  LogPoint end_;
  uint64_t end_position_ = kSegmentHeaderBytes;
};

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
    bool is_exact = false;   ///< as in ReadRequest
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
