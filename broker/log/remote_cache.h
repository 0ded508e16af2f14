// RemoteCache: downloads the pages and objects of remote logs, and keeps them for a while.
#pragma once

#include <deque>
#include <set>

#include "broker/view/shard_context.h"
#include "store/archive/remote_pages.h"

namespace strandlog::broker {

/// It stays within ArchiveConfig::cache_bytes, unless a single object or page is huge. Downloads
/// start in the order of demand, so many readers take turns instead of evicting each other's
/// objects.
class RemoteCache {
 public:
  struct Content {
    std::vector<store::RemoteNode> children;  ///< of a page
    Bytes entries;
    std::map<Offset, size_t> positions;  ///< of some entries, by base offset
    bool is_read_to_end = false;         ///< it may be evicted at once
    bool is_corrupt = false;             ///< a range that is not whole, valid entries
    bool has_noted_sizes = false;
  };

  RemoteCache(const ShardContext& context, store::ObjectStore* objects)
      : context_(context), objects_(objects) {}

  /// Valid until run(), tick() or read_ahead(). kBusy while it is being downloaded, and
  /// kUnreachable after a failure. run() then names `reader` when it should ask again.
  Result<Content*> get(const store::RemoteLog& log, const store::RemoteNode& node, Uid reader,
                       store::ObjectRequest::Range range = {});
  /// Whether the whole object is in memory, or on its way.
  bool has(const store::RemoteLog& log, const store::RemoteNode& node) const;
  /// Only with memory that nobody waits for.
  void read_ahead(const store::RemoteLog& log, const store::RemoteNode& node);
  /// A slice keeps its whole object in memory until a client has received it. So readers must copy
  /// while slow clients hold many evicted objects.
  bool may_slice();
  std::set<Uid> run();
  void tick();
  /// For each reader, the RemoteNode::Position::bytes of a node that it has repeatedly failed to
  /// get.
  std::map<Uid, uint64_t> take_failures() { return std::exchange(failed_, {}); }
  bool is_ready() const { return is_dirty_; }

 private:
  struct Slot {
    enum class State { kWaiting, kLoading, kLoaded, kFailed };
    store::ObjectRequest request;
    GroupId group;
    uint64_t bytes = 0;
    State state = State::kWaiting;
    Time used_at = {}, ended_at = {};
    std::set<Uid> readers = {};
    std::shared_ptr<Content> content = {};
    int failures = 0;
  };
  struct Pool {
    bool has_pages = false;
    std::map<std::string, Slot> slots = {};
    std::deque<Slot*> waiting = {};
    uint64_t bytes = 0;
    size_t downloads = 0;
  };

  Slot new_slot(const store::RemoteLog& log, const store::RemoteNode& node) const;
  bool make_room(Pool& pool, uint64_t bytes);
  void release(Pool& pool, const Slot& slot);
  void start(Pool& pool, Slot& slot);
  void finish(Pool& pool, Slot& slot, const Result<store::ObjectResponse>& response);

  const ShardContext context_;
  store::ObjectStore* objects_;
  Pool pages_{true}, data_;
  std::vector<std::weak_ptr<const void>> evicted_;
  std::set<Uid> woken_;
  std::map<Uid, uint64_t> failed_;
  bool is_dirty_ = false;
  Time next_event_;
};

}  // namespace strandlog::broker
