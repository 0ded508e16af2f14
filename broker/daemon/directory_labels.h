// DirectoryLabels: keeps the small files of the data directory in step with the running broker.
#pragma once

#include "broker/shard.h"
#include "store/directory/data_directory.h"

namespace strandlog::broker {

/// Writes the cluster's ID, the format version, the copy stamp and the secure mark. Each write
/// blocks, but happens about once per start.
class DirectoryLabels {
 public:
  DirectoryLabels(store::DataDirectory& directory, bool is_secure)
      : directory_(directory), is_secure_(is_secure) {}

  /// Call after every iteration of the event loop. An error must end the process.
  Result<void> update(const Shard& shard, Time now);
  /// Call at a clean stop.
  void on_stop(const Shard& shard);

 private:
  Result<void> write_stamp_and_format(const Shard& shard);

  store::DataDirectory& directory_;
  const bool is_secure_;
  bool is_security_noted_ = false;
  bool is_stamped_ = false;
  bool has_warned_ = false;
  Time retry_at_;
};

}  // namespace strandlog::broker
