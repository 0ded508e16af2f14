// PageEntries: writes the pages of a partition's queues into its log, and knows where they are.
// Pure, apart from the PageCache.
#pragma once

#include "broker/common/config.h"
#include "broker/queue/delivery_state.h"

namespace strandlog::broker {

/// A page stays in its entry until it changes, or a trim would delete it.
class PageEntries {
 public:
  using States = std::vector<DeliveryState*>;
  /// Appends an entry of the kind kQueuePages.
  using Append = std::function<Result<Index>(ByteView body)>;

  explicit PageEntries(const QueueSizes& sizes) : sizes_(sizes) {}

  /// For an entry that was loaded.
  void add(Index entry, uint64_t bytes) { bytes_ += bytes - std::exchange(entries_[entry], bytes); }
  /// Of the entries that it knows to have a needed page.
  uint64_t bytes() const { return bytes_; }
  /// Has the few pages that are left in old entries written again, so that a new leader reads at
  /// most about three times the state.
  void collect(const States& states);
  /// Has the pages in the entries up to `last` written again.
  void give_up(const States& states, Index last);
  /// Writes what has changed since the last call, and about `bytes` of the rest. True if the pages
  /// that are left are few enough for a whole update.
  Result<bool> write(const States& states, uint64_t bytes, const Append& append);

 private:
  void forget(const States& states, const std::function<bool(Index)>& is_gone);

  const QueueSizes sizes_;
  std::map<Index, uint64_t> entries_;  ///< with their sizes
  uint64_t bytes_ = 0;
  uint64_t left_ = UINT64_MAX;  ///< the unwritten bytes after the last call, unless it was the last
};

}  // namespace strandlog::broker
