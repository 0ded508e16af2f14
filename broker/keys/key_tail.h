// KeyTail: the keys of a leader's newest records, which its index does not have yet. Pure.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "broker/common/record_keys.h"

namespace strandlog::broker {

/// The keys of a batch in a log.
struct KeyedBatch {
  Offset base, end;
  int64_t append_ms = 0;
  std::optional<int64_t> producer;  ///< if the batch is in a transaction
  std::shared_ptr<const RecordKeys> keys;

  KeyHit hit_of(const RecordKeys::Entry& entry) const {
    if (!entry.is_id) return {base.plus(entry.record), 0, entry.is_tombstone};
    return {base.plus(entry.record), append_ms, false, keys->key_hash_of(entry)};
  }
};

/// It has every batch of the offsets [begin, end), also uncommitted and aborted ones. It hashes
/// their names only when it is searched, so plain writes do not pay for that.
class KeyTail {
 public:
  Offset begin() const { return begin_; }
  Offset end() const { return end_; }
  const std::deque<KeyedBatch>& batches() const { return batches_; }
  size_t memory_bytes() const { return bytes_; }
  bool has_ids() const;

  void restart(Offset at);
  /// Requires that it begins at end(). A transaction's marker has no keys.
  void append(KeyedBatch batch);
  /// Requires the batches of [from, begin()).
  void prepend(Offset from, std::vector<KeyedBatch> batches);
  void drop_below(Offset offset);

  /// Calls `visit` for the records with this name, the newest first, until it returns false.
  void search(const KeyName& name,
              const std::function<bool(const KeyedBatch&, const KeyHit&)>& visit);

 private:
  struct Link {
    uint32_t hash = 0, batch = 0, entry = 0;
    uint32_t older = 0;  ///< 1 + its position in links_; 0: none
  };

  static size_t bytes_of(const KeyedBatch& batch);
  void forget_links();
  void link_batches();
  uint32_t& bucket_of(uint32_t hash);

  Offset begin_, end_;
  std::deque<KeyedBatch> batches_;
  size_t bytes_ = 0;
  size_t linked_batches_ = 0;
  std::vector<Link> links_;
  std::vector<uint32_t> buckets_;  ///< as Link::older
};

}  // namespace strandlog::broker
