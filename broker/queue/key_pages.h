// KeyPages: which pages may have a job of a key. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "base/check.h"

namespace strandlog::broker {

/// It takes four bytes for each key of each page. Among five million, it names a wrong page for two
/// keys in a hundred, so the caller must look at the page.
class KeyPages {
 public:
  static constexpr int kPageBits = 20;
  static constexpr uint32_t kPageMask = (1U << kPageBits) - 1;

  void add(uint64_t key, uint32_t page) {
    std::vector<uint32_t>& bucket = buckets_[bucket_of(key)];
    if (bucket.size() == bucket.capacity()) bucket.reserve(bucket.size() + bucket.size() / 8 + 2);
    bucket.push_back(tag_of(key) | page);
  }
  /// Requires an earlier add().
  void remove(uint64_t key, uint32_t page) {
    std::vector<uint32_t>& bucket = buckets_.at(bucket_of(key));
    const auto found = std::ranges::find(bucket, tag_of(key) | page);
    CHECK(found != bucket.end());
    bucket.erase(found);
    if (bucket.empty()) buckets_.erase(bucket_of(key));
  }
  /// Calls `visit` with each such page, the one that was added last first, until it returns false.
  void visit(uint64_t key, const auto& visit) const {
    const auto bucket = buckets_.find(bucket_of(key));
    if (bucket == buckets_.end()) return;
    const uint32_t tag = tag_of(key);
    for (auto at = bucket->second.rbegin(); at != bucket->second.rend(); ++at) {
      if ((*at & ~kPageMask) == tag && !visit(*at & kPageMask)) return;
    }
  }

 private:
  // The high bits of an FNV hash hardly depend on the last bytes of its text.
  static uint64_t mixed(uint64_t key) { return (key ^ key >> 32) * 0x9e3779b97f4a7c15; }
  static uint16_t bucket_of(uint64_t key) { return static_cast<uint16_t>(mixed(key) >> 48); }
  static uint32_t tag_of(uint64_t key) {
    return static_cast<uint32_t>(mixed(key) >> 16) & ~kPageMask;
  }

  std::unordered_map<uint16_t, std::vector<uint32_t>> buckets_;  // order never escapes
};

}  // namespace strandlog::broker
