// What a state machine is, told in entries of its own log, so that the log may begin there (ADR
// 21).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "wire/snapshot_part.h"

namespace strandlog::broker {

/// Parts for these rows, in the order in which they must follow one another.
std::vector<wire::SnapshotPart> in_parts(std::vector<std::string> rows);

/// Puts parts together again as they come from a log.
class SnapshotParts {
 public:
  /// All rows once `part`, of entry `index`, is the last of a snapshot whose parts came one after
  /// the other. What was begun and not finished counts for nothing.
  std::optional<std::vector<std::string>> add(Index index, wire::SnapshotPart part);

 private:
  std::vector<std::string> rows_;
  Index last_;
  uint32_t next_ = 0;  ///< number of the part to come
};

}  // namespace strandlog::broker
