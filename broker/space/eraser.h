// Eraser: decides when, and how fast, the store removes deleted records from its files.
#pragma once

#include <optional>

#include "broker/catalog/catalog.h"
#include "broker/common/conditions.h"
#include "broker/common/turn.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// Recycled journal files and partly trimmed segments keep deleted records. An idle broker removes
/// them at once. A busy one replaces most of those files by itself, so it waits for hours, and goes
/// slowly.
class Eraser {
 public:
  Eraser(const Turn& turn, store::Store& store, const Replicas& replicas, const Catalog& catalog,
         Conditions& conditions)
      : turn_(turn),
        store_(store),
        replicas_(replicas),
        catalog_(catalog),
        conditions_(conditions) {}

  void tick();

 private:
  struct Job {
    std::optional<Time> due_since;
    std::optional<Time> running_since;
    bool has_run = false;
  };

  void measure_load();
  /// Starts the job once it has been due for long enough.
  bool is_running(Job& job, bool is_due) const;
  void rewrite_segments(const store::Store::Unerased& unerased);

  const Turn& turn_;
  store::Store& store_;
  const Replicas& replicas_;
  const Catalog& catalog_;
  Conditions& conditions_;
  Job journal_, segments_;
  std::optional<Time> failing_since_;  ///< some segment could not be rewritten
  Time next_retry_;
  Time next_measure_;
  uint64_t written_bytes_ = 0;  ///< at the last measure
  bool is_idle_ = false;
  uint64_t step_bytes_ = 0;
};

}  // namespace strandlog::broker
