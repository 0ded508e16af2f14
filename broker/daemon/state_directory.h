// StateDirectory: the store in state/, or one in memory while that cannot be opened.
#pragma once

#include <memory>
#include <string>

#include "broker/shard.h"
#include "store/state/state_store.h"

namespace strandlog::broker {

/// The tables can be rebuilt from the logs, so the broker starts without state/ if it must.
class StateDirectory {
 public:
  /// `reopenings`: how often this process has done that already. Each one doubles the next wait.
  static Result<StateDirectory> open(const std::string& path, Clock& clock, Events& told,
                                     unsigned reopenings);

  store::StateStore& store() { return *store_; }
  /// While the tables are in memory, it raises a condition and retries. True once state/ can be
  /// opened: the broker must then open its data directory again.
  bool has_recovered(Shard& shard, Time now);

 private:
  std::string path_;
  std::unique_ptr<store::StateStore> store_;
  std::string failure_;  ///< empty if the tables are on the disk
  Time next_attempt_;
};

}  // namespace strandlog::broker
