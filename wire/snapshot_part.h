// SnapshotPart: a piece of what a state machine is, told in an entry of its own log.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace strandlog::wire {

/// Changes nothing where all before it was applied; who begins behind that puts the parts together
/// (ADR 21).
struct SnapshotPart {
  uint32_t number = 0;  ///< of `parts`, from 0
  uint32_t parts = 0;   ///< may be 0 in all but the last
  std::vector<std::string> rows;
  bool operator==(const SnapshotPart&) const = default;
};

}  // namespace strandlog::wire
