// UnmatchedKeys: the offset of one record for each key's hash, in about 24 bytes each.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "base/ids.h"

namespace strandlog::broker {

/// Short sorted vectors, by the hashes' highest bits. No call moves more than one of them.
class UnmatchedKeys {
 public:
  struct Entry {
    uint64_t key = 0;
    Offset offset;
  };

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  /// It must not be empty.
  const Entry& highest() const { return buckets_.rbegin()->second.back(); }

  /// It must not have the key.
  void add(const Entry& entry) {
    std::vector<Entry>& bucket = buckets_[entry.key >> kBucketShift];
    bucket.insert(std::ranges::lower_bound(bucket, entry.key, {}, &Entry::key), entry);
    ++size_;
  }

  void erase(uint64_t key) {
    const auto bucket = buckets_.find(key >> kBucketShift);
    if (bucket == buckets_.end()) return;
    const auto found = std::ranges::lower_bound(bucket->second, key, {}, &Entry::key);
    if (found == bucket->second.end() || found->key != key) return;
    bucket->second.erase(found);
    --size_;
    if (bucket->second.empty()) buckets_.erase(bucket);
  }

 private:
  static constexpr int kBucketShift = 50;

  std::map<uint64_t, std::vector<Entry>> buckets_;
  size_t size_ = 0;
};

}  // namespace strandlog::broker
