// JournalEraser: decides when, and how fast, the store overwrites its journal.
#pragma once

#include <optional>

#include "broker/common/conditions.h"
#include "broker/common/turn.h"
#include "store/store.h"

namespace strandlog::broker {

/// Recycled journal files keep deleted records until they are overwritten. An idle broker does that
/// at once. A busy one overwrites most of them by itself, so it waits for hours, and goes slowly.
class JournalEraser {
 public:
  JournalEraser(const Turn& turn, store::Store& store, Conditions& conditions)
      : turn_(turn), store_(store), conditions_(conditions) {}

  void tick();

 private:
  void measure_load();

  const Turn& turn_;
  store::Store& store_;
  Conditions& conditions_;
  std::optional<Time> due_since_;
  std::optional<Time> running_since_;
  Time next_measure_;
  uint64_t written_bytes_ = 0;  ///< at the last measure
  bool is_idle_ = false;
};

}  // namespace strandlog::broker
