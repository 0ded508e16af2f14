// DeletionTimes: finds the latest times among the records below an offset, without reading them.
#pragma once

#include <optional>

#include "base/deleted_times.h"
#include "broker/catalog/catalog.h"
#include "broker/partition/batch_starts.h"
#include "broker/partition/time_index.h"

namespace strandlog::broker {

/// It serves TrimGate::times_below(). A trim must not wait for a disk or an archive, so this uses
/// only summaries: the time index, the parts of a compacted prefix and the root of a remote log.
class DeletionTimes {
 public:
  DeletionTimes(const store::Store& store, Replicas& replicas, const Catalog& catalog,
                TimeIndex& index, const BatchStarts& batch_starts);

 private:
  std::optional<DeletedTimes> below(const Replica& replica, Offset end) const;
  void add_local(const Replica& replica, Offset from, Offset end, DeletedTimes& times) const;
  /// No local record below `end` was appended later.
  int64_t appended_below(const Replica& replica, Offset end) const;

  const store::Store& store_;
  const Catalog& catalog_;
  const TimeIndex& index_;
  const BatchStarts& batch_starts_;
};

}  // namespace strandlog::broker
