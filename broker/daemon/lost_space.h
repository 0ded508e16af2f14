// LostSpace: stores that were set aside are deleted once others need their space and nobody them.
#pragma once

#include <atomic>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "broker/shard.h"
#include "store/directory/lost_stores.h"
#include "store/engine/inspect.h"

namespace strandlog::broker {

/// Their space is needed when the disk is full, which it may be before all is back that they held;
/// and when a further one would find no place. So the space account counts those that may be
/// deleted as free. The oldest goes first. Beside the shard, on its thread; files are deleted on
/// another one.
class LostSpace {
 public:
  explicit LostSpace(const std::string& data_directory);
  void look(Shard& shard, Time now);

 private:
  struct Segments {
    Uid uid;
    GroupId group;
    uint64_t bytes = 0;
  };

  /// While some partitions have no leader: the segments of the others' replicas can go.
  void look_at_replicas(Shard& shard, const StoreId& store, const std::set<GroupId>& unled);
  /// Without `replicas`, the whole store.
  void remove(const StoreId& store, std::vector<Uid> replicas, const std::string& why);
  /// Of the partitions with a replica on this broker that have fewer than three. It asks for the
  /// reads, so call it until it returns true.
  bool are_remaining_replicas_read(Shard& shard, const std::set<GroupId>& unled = {});

  /// Tells the shard which replicas a store has, once a partition may need one of them.
  void list_replicas(Shard& shard);
  std::string path_of(const StoreId& store) const { return directory_ + "/lost/" + store.text(); }

  const std::string directory_;
  store::LostStores stores_;
  std::map<StoreId, std::future<Result<store::Inspection>>> listings_;
  std::vector<store::Identity> left_;  ///< none comes while the process runs
  std::map<StoreId, uint64_t> bytes_;
  std::map<StoreId, std::vector<Segments>> segments_;  ///< of the stores that were listed
  std::set<GroupId> unled_;                            ///< at the last look
  Time next_look_;
  Index checked_at_;  ///< the catalog that needed none of the stores
  std::optional<Time> spare_since_;
  std::set<Uid> read_;  ///< for that
  std::atomic<bool> is_removing_ = false;
  std::jthread remover_;
};

}  // namespace strandlog::broker
