// What a step of a tiered partition expires, copies and evicts. Pure.
#pragma once

#include "broker/common/tier_settings.h"
#include "store/store.h"

namespace strandlog::broker {

struct TierInput {
  const store::ReplicaState& log;
  const std::vector<store::LogPiece>& pieces;
  Index stable;  ///< the entries up to here are committed, and so are their transactions' markers
  TierSettings settings = {};
  int64_t retention_ms = -1, retention_bytes = -1;  ///< -1: nothing expires for it now
  Offset ages_below{UINT64_MAX};                    ///< later records do not expire by age
  bool may_expire = true;
  bool is_over_budget = false;
  Index catalog_applied = {};
  int64_t now_ms = 0;
};

struct TierPlan {
  /// Remote objects expire up to the first one that is retained.
  struct Expiry {
    Offset start;
    int64_t before_ms = INT64_MIN;
    uint64_t to_bytes = 0;
    Offset ages_below{UINT64_MAX};

    bool retains(const store::RemoteNode& node) const {
      const bool is_old = node.appended_ms < before_ms && node.end.offset <= ages_below;
      return node.end.offset > start && !is_old && node.end.bytes > to_bytes;
    }
  };
  struct Copy {
    store::LogStart awaited;  ///< the eviction waits for an upload up to here; 0: it does not
    Offset min_end;           ///< a shorter upload is not added to the remote log yet
  };

  bool drops_remote = false;  ///< then the step does nothing else
  std::optional<Expiry> expiry = {};
  std::optional<Copy> copy = {};
  /// The local retention wants to delete the entries up to here. Never above TierInput::stable.
  Index evicts_to = {};
};

/// Empty, at the local start, if the log has none.
store::RemoteLog remote_log_of(const store::LogStart& start);

TierPlan plan_tier_step(const TierInput& input);

/// The new local start after an eviction of about `max_bytes`. Invariants:
/// - The remote log, which ends at `remote_end`, has every evicted offset.
/// - It is after the old start, and not after `evicts_to`.
/// - A compacted prefix is never evicted, because the remote log does not have it.
std::optional<store::LogStart> plan_eviction(const store::ReplicaState& log,
                                             const std::vector<store::LogPiece>& pieces,
                                             Index evicts_to, Offset remote_end,
                                             uint64_t max_bytes);

}  // namespace strandlog::broker
