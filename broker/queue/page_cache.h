// PageCache: keeps the encoded pages of a broker's queues in memory or in the state store.
#pragma once

#include <map>
#include <memory>

#include "store/state/state_store.h"

namespace strandlog::broker {

/// The logs have all that it has, so its rows last only as long as the process.
class PageCache {
 public:
  /// Its bytes never change. It must not outlive its cache.
  class Page {
   public:
    /// Without a cache, it stays in memory.
    Page(PageCache* cache, Bytes bytes);
    Page(const Page&) = delete;
    Page& operator=(const Page&) = delete;
    ~Page();

    /// Empty after a failure, which the cache remembers.
    Bytes read() const;
    size_t size() const { return size_; }
    uint32_t crc() const { return crc_; }
    bool is_cached() const { return cache_ != nullptr; }

   private:
    friend class PageCache;
    PageCache* const cache_;
    const uint64_t id_;
    const size_t size_;
    const uint32_t crc_;
    Bytes bytes_;  ///< empty while the state store has them
  };

  /// No earlier process has had this `boot`. Waits for the disk.
  PageCache(store::StateStore& store, uint64_t boot, size_t memory_bytes);

  /// Moves the oldest pages to the state store, as far as memory has too many, and erases the rows
  /// of those that are gone. After an error, they stay in memory.
  Result<void> spill();
  /// A read has failed, so the states that use the cache must not be stored, and must be loaded
  /// again. Then call recover().
  const std::optional<Error>& failure() const { return failure_; }
  /// All pages stay in memory from then on.
  void recover();

 private:
  std::string machine() const;

  store::StateStore& store_;
  const uint64_t boot_;
  const size_t max_memory_bytes_;
  uint64_t last_id_ = 0, generation_ = 0;
  Index writes_;
  std::map<uint64_t, Page*> in_memory_;
  uint64_t memory_bytes_ = 0, stored_bytes_ = 0;
  std::vector<uint64_t> unused_rows_;
  std::optional<Error> failure_;
  bool has_failed_before_ = false;
};

}  // namespace strandlog::broker
