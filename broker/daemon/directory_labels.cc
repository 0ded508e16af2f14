#include "broker/daemon/directory_labels.h"

#include <utility>

#include "base/log.h"
#include "store/directory/secure_mark.h"

namespace strandlog::broker {

// A copy keeps its old stamp until it is verified, so that a restart does not end the wait.
Result<void> DirectoryLabels::write_stamp_and_format(const Shard& shard) {
  if (!is_security_noted_) {
    TRY(store::set_secure_mark(directory_.path(), is_secure_));
    is_security_noted_ = true;
  }
  if (!is_stamped_ && !(directory_.is_copy() && shard.is_unverified_copy())) {
    TRY(directory_.mark_as_original());
    is_stamped_ = true;
  }
  return directory_.raise_format_version(shard.feature_level());
}

Result<void> DirectoryLabels::update(const Shard& shard, Time now) {
  // With the cluster's ID, a directory that lost its journal is not taken for an empty one.
  const ClusterId cluster = shard.cluster();
  if (!cluster.is_nil()) TRY(directory_.join(cluster));

  if (now < retry_at_) return {};
  const Result<void> written = write_stamp_and_format(shard);
  if (written.ok()) return {};
  retry_at_ = now.plus_ms(1000);  // the disk may be full
  if (!std::exchange(has_warned_, true)) {
    LOG(kWarn, "cannot update the data directory's labels; retrying",
        kv("why", written.error().text));
  }
  return {};
}

// A backup taken while the broker ran must not match, even if it is restored in place.
void DirectoryLabels::on_stop(const Shard& shard) {
  is_stamped_ = false;
  (void)write_stamp_and_format(shard).ok();  // the previous stamp stays valid
}

}  // namespace strandlog::broker
