// IndexSaver: writes index pages behind segments that did not end by being full.
#pragma once

#include <map>

#include "base/env.h"
#include "store/segment/segment.h"

namespace strandlog::store {

/// An index is only a hint, so nothing is flushed, and a failed write is not repeated.
class IndexSaver {
 public:
  static constexpr uint64_t kTicket = uint64_t{1} << 54;  ///< bit of all its disk tickets

  explicit IndexSaver(Disk& disk) : disk_(disk) {}
  ~IndexSaver();
  IndexSaver(const IndexSaver&) = delete;
  IndexSaver& operator=(const IndexSaver&) = delete;

  /// Tickets of this start differ from those of any earlier one on the same Disk.
  void set_boot_epoch(BootEpoch epoch) { next_ticket_ = (epoch.value & 0xffffff) << 32 | 1; }
  /// Reading a short segment whole costs no more than reading it by an index.
  static bool is_worth_it(const SegmentRange& range) {
    return range.end_position > 2 * SegmentIndex::kDistance;
  }
  bool has_room() const { return writes_.size() < kMostAtOnce; }
  bool is_idle() const { return writes_.empty(); }
  bool writes(Uid uid) const;
  /// Writes on the background lane. The caller knows that nothing needs the bytes behind `range`.
  void save(Uid uid, const SegmentRange& range, const SegmentIndex& index);
  void on_done(const DiskDone& done);

 private:
  static constexpr size_t kMostAtOnce = 32;
  struct Write {
    Uid uid;
    FileHandle file;
  };

  Disk& disk_;
  std::map<uint64_t, Write> writes_;  ///< by disk ticket
  uint64_t next_ticket_ = 1;
};

}  // namespace strandlog::store
