// BatchCache: the batches that lookups have unpacked more than once. Pure.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "base/record_batch.h"

namespace strandlog::broker {

/// The records point into `body` or `scratch`.
struct UnpackedBatch {
  Bytes body;
  std::vector<uint8_t> scratch = {};
  std::vector<RecordView> records = {};  ///< ascending

  size_t memory_bytes() const {
    return body.size() + scratch.capacity() + records.capacity() * sizeof(RecordView);
  }
};

/// It has at most 8 MiB, and the oldest go first.
class BatchCache {
 public:
  /// Compaction changes the checksum.
  struct Name {
    Uid replica;
    Offset base;
    uint32_t crc = 0;
    auto operator<=>(const Name&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  struct Found {
    std::shared_ptr<const UnpackedBatch> batch;
    bool is_repeated = false;  ///< it was looked for a short time ago, and so is worth keeping
  };

  Found find(const Name& name);
  /// Ignored if it is too large, or if its name has been dropped since find().
  void keep(const Name& name, std::shared_ptr<const UnpackedBatch> batch);
  size_t memory_bytes() const { return bytes_; }

  static constexpr size_t kMaxBytes = 8u << 20;

 private:
  static constexpr size_t kNameBytes = 1024;  ///< more than it takes, so that names age

  void evict();

  std::map<Name, std::shared_ptr<const UnpackedBatch>> batches_;
  std::deque<Name> order_;
  size_t bytes_ = 0;
};

}  // namespace strandlog::broker
