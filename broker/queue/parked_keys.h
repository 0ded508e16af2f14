// ParkedKeys: the jobs that take no memory while they wait behind many others of their key. Pure.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "base/ids.h"

namespace strandlog::broker {

/// Its jobs are all records with this key in [begin, end).
struct ParkedKey {
  uint64_t key = 0;
  Offset begin = {}, end = {};
  uint64_t count = 0;  ///< an estimate after records were deleted. In a change, 0 removes the key
  bool operator==(const ParkedKey&) const = default;
};

class ParkedKeys {
 public:
  /// Null if the key has no parked jobs.
  const ParkedKey* find(uint64_t key) const {
    const auto found = keys_.find(key);
    return found == keys_.end() ? nullptr : &found->second;
  }
  void put(const ParkedKey& parked) {
    changed_.insert(parked.key);
    if (const ParkedKey* old = find(parked.key)) by_begin_.erase({old->begin, old->key});
    if (parked.count == 0) {
      keys_.erase(parked.key);
    } else {
      keys_[parked.key] = parked;
      by_begin_.emplace(parked.begin, parked.key);
    }
  }

  const std::map<uint64_t, ParkedKey>& all() const { return keys_; }
  const std::set<std::pair<Offset, uint64_t>>& by_begin() const { return by_begin_; }

  bool has_changes() const { return !changed_.empty(); }
  std::vector<ParkedKey> changes() const {
    std::vector<ParkedKey> all;
    all.reserve(changed_.size());
    for (const uint64_t key : changed_) all.push_back(find(key) ? *find(key) : ParkedKey{key});
    return all;
  }
  void forget_changes() { changed_.clear(); }

 private:
  std::map<uint64_t, ParkedKey> keys_;
  std::set<std::pair<Offset, uint64_t>> by_begin_;
  std::set<uint64_t> changed_;
};

}  // namespace strandlog::broker
