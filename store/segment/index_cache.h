// IndexCache: the indexes of the segments that were read last.
#pragma once

#include <list>
#include <map>

#include "store/memory/replica_log.h"
#include "store/segment/segment_index.h"

namespace strandlog::store {

/// Names the content of a segment. A file can be truncated, or written again under its name.
struct SegmentKey {
  Uid uid;
  Index first;
  Term term;
  uint64_t chain = 0;  ///< of its last entry

  SegmentKey(Uid owner, const SegmentRange& range)
      : uid(owner), first(range.first), term(range.term), chain(range.end.chain) {}
  auto operator<=>(const SegmentKey&) const = default;  // NOLINT(modernize-use-nullptr)
};

class IndexCache {
 public:
  explicit IndexCache(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  /// Drops the indexes that were unused for longest, but never this one.
  void put(const SegmentKey& key, SegmentIndex index);
  /// Valid until the next put().
  const SegmentIndex* find(const SegmentKey& key);

 private:
  using Uses = std::list<std::pair<SegmentKey, SegmentIndex>>;
  void erase(Uses::iterator place);

  uint64_t max_bytes_;
  uint64_t bytes_ = 0;
  Uses by_use_;  ///< the latest first
  std::map<SegmentKey, Uses::iterator> places_;
};

}  // namespace strandlog::store
