// What a state machine is, told in entries of its own log, so that the log may begin there (ADR
// 21).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/replication/replicas.h"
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

/// Its log is twice as long as it may be, and nothing shortens it yet: it takes nothing more until
/// shorten_log() finds a moment when nothing is under way.
bool waits_for_snapshot(const store::ReplicaState& log, uint64_t most_entries);

/// Lets the log of a machine that is led here begin anew behind a snapshot, once it has become
/// long, and `applied` is all of it. `rows` tells what the machine is, `propose` makes an entry of
/// a part.
void shorten_log(store::Store& store, Replicas& replicas, Replica& replica, uint64_t most_entries,
                 Index applied, const std::function<std::vector<std::string>()>& rows,
                 const std::function<bool(const wire::SnapshotPart&)>& propose);

}  // namespace strandlog::broker
