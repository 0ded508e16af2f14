// LostSpace: stores that were set aside are deleted once others need their space and nobody them.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "broker/shard.h"
#include "store/directory/lost_stores.h"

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
  void remove(const StoreId& store, const std::string& why);

  store::LostStores stores_;
  std::vector<store::Identity> left_;  ///< none comes while the process runs
  std::map<StoreId, uint64_t> bytes_;
  Time next_look_;
  std::optional<Time> spare_since_;
  std::atomic<bool> is_removing_ = false;
  std::jthread remover_;
};

}  // namespace strandlog::broker
