#include "store/segment/index_cache.h"

namespace strandlog::store {
namespace {

uint64_t cached_bytes(const SegmentIndex& index) {
  constexpr uint64_t kNodeBytes = 256;
  return kNodeBytes + index.points().size() * sizeof(SegmentPoint);
}

}  // namespace

void IndexCache::put(const SegmentKey& key, SegmentIndex index) {
  if (const auto earlier = places_.find(key); earlier != places_.end()) erase(earlier->second);
  bytes_ += cached_bytes(index);
  while (bytes_ > max_bytes_ && !by_use_.empty()) erase(std::prev(by_use_.end()));
  by_use_.emplace_front(key, std::move(index));
  places_.emplace(key, by_use_.begin());
}

const SegmentIndex* IndexCache::find(const SegmentKey& key) {
  const auto found = places_.find(key);
  if (found == places_.end()) return nullptr;
  by_use_.splice(by_use_.begin(), by_use_, found->second);
  return &found->second->second;
}

void IndexCache::erase(Uses::iterator place) {
  bytes_ -= cached_bytes(place->second);
  places_.erase(place->first);
  by_use_.erase(place);
}

}  // namespace strandlog::store
