// BatchStarts: finds on disk where a log can begin without the batches below an offset.
#pragma once

#include <map>
#include <optional>

#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// The store knows such a point only for entries in memory. This class reads the others.
class BatchStarts {
 public:
  BatchStarts(store::Store& store, Replicas& replicas) : store_(store), replicas_(replicas) {}

  /// Begins to look for the last committed entry that ends at `offset` or below, unless that has
  /// been done, or too many reads are under way.
  void look_up(const Replica& replica, Offset offset);
  std::optional<store::LogPoint> find(const Replica& replica, Offset offset) const;
  void on_read(const store::ReadDone& event);
  /// Forgets the logs that are no longer led here, or have passed their offset.
  void forget_unused();

 private:
  struct Search {
    Offset offset;
    std::optional<store::LogPoint> point = {};
  };
  void read(const Replica& replica, const store::ReadFrom& from);
  void take(const Replica& replica, const store::ReadResult& result);

  store::Store& store_;
  Replicas& replicas_;
  std::map<Uid, Search> searches_;
  std::map<uint64_t, std::pair<Uid, Offset>> reads_;  ///< by ticket
};

}  // namespace strandlog::broker
