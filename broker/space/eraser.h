// Eraser: decides when, and how fast, the store removes deleted records from its files.
#pragma once

#include <optional>

#include "broker/catalog/catalog.h"
#include "broker/common/conditions.h"
#include "broker/common/turn.h"
#include "store/store.h"

namespace strandlog::broker {

/// Recycled journal files and partly trimmed segments keep deleted records. An idle broker removes
/// them at once. A busy one replaces most of those files by itself, so it waits for hours, and goes
/// slowly.
class Eraser {
 public:
  Eraser(const Turn& turn, store::Store& store, const Catalog& catalog, Conditions& conditions)
      : turn_(turn), store_(store), catalog_(catalog), conditions_(conditions) {}

  void tick();

 private:
  void measure_load();
  /// Begins an erasure if one is due.
  void begin();
  void report_delays();

  const Turn& turn_;
  store::Store& store_;
  const Catalog& catalog_;
  Conditions& conditions_;
  store::Store::ErasureStep step_;
  std::optional<Time> due_since_;
  std::optional<Time> running_since_;
  std::optional<Time> failing_since_;  ///< some segment could not be rewritten
  Time next_retry_;
  Time next_measure_;
  uint64_t written_bytes_ = 0;  ///< at the last measure
  bool is_idle_ = false;
};

}  // namespace strandlog::broker
