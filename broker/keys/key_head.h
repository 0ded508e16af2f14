// KeyHead: the row that describes an index of keys. Pure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "wire/keys/messages.h"

namespace strandlog::broker {

/// The postings of a range of offsets. Its pages never change.
struct KeyRun {
  uint64_t id = 0;
  Offset written_from;  ///< its pages may have postings from here on
  Offset begin, end;    ///< only the postings in this range count
  uint64_t bytes = 0;
  uint32_t pages = 0;
  int64_t newest_id_ms = 0;   ///< 0: it has no ID
  Offset misplaced_end = {};  ///< after its last key that belongs in another partition
  /// The first hash of each page. It has a row of its own.
  std::shared_ptr<const std::vector<uint32_t>> fences = {};
};

struct KeyHead {
  Uid replica;
  wire::KeyPlacement placement;
  /// It has the records in this range that are not aborted.
  Offset begin = {}, end = {};
  /// A committed entry at or after the last one that it has read.
  Index last_index = {};
  Term last_term = {};
  /// The newest part of the compacted prefix that it knows of.
  Index prefix_version = {};
  /// In this range it may still have records that compaction has removed.
  Offset stale_begin = {}, stale_end = {};
  uint64_t last_run_id = 0;
  std::vector<KeyRun> runs = {};           ///< ascending and disjoint
  std::vector<wire::KeyLoss> losses = {};  ///< ascending
  /// The pages that are left of runs which are unfinished or replaced, by their IDs.
  std::map<uint64_t, uint32_t> unused = {};

  bool has_stale_range() const { return stale_begin < stale_end; }
  bool has_misplaced_key() const;
  uint64_t bytes() const;

  Bytes encode() const;
  /// The runs have no fences.
  static std::optional<KeyHead> decode(ByteView bytes);
};

}  // namespace strandlog::broker
