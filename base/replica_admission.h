// Whether a broker can take a new replica. The controller and `restore status` share this rule.
#pragma once

#include <cstdint>
#include <string_view>

namespace strandlog {

/// Each purpose has the requirements of those before it, and more.
enum class ReplicaPurpose : uint8_t {
  kNewPartition,  ///< placement prefers brokers with space, but can do without
  kInternalLog,   ///< the catalog and `__groups` stay short
  kMissingCopy,   ///< the partition has too few replicas
  kReplacement,   ///< it takes the place of a replica on another broker
  kImprovement,   ///< no redundancy depends on it
};

struct TargetBroker {
  bool is_reachable = false;
  bool is_active = false;  ///< neither drained nor leaving
  bool is_stalled = false;
  bool is_full = false;
  bool has_refused = false;  ///< it has lately given up a replica for lack of space
  bool is_crowded = false;   ///< near its disk.budget
  bool is_slow = false;
  bool is_unstable = false;  ///< its recent outages add up to replace.after
};

enum class ReplicaRefusal : uint8_t {
  kNone,
  kUnreachable,
  kDrained,
  kStalled,
  kNoRoom,
  kSlow,
  kUnstable
};

constexpr ReplicaRefusal refusal_of(const TargetBroker& broker, ReplicaPurpose purpose) {
  using enum ReplicaPurpose;
  if (!broker.is_reachable) return ReplicaRefusal::kUnreachable;
  if (!broker.is_active) return ReplicaRefusal::kDrained;
  if (broker.is_stalled) return ReplicaRefusal::kStalled;
  if ((broker.is_full && purpose >= kInternalLog) ||
      (broker.has_refused && purpose >= kMissingCopy) ||
      (broker.is_crowded && purpose >= kReplacement))
    return ReplicaRefusal::kNoRoom;
  if (purpose < kImprovement) return ReplicaRefusal::kNone;
  if (broker.is_unstable) return ReplicaRefusal::kUnstable;
  return broker.is_slow ? ReplicaRefusal::kSlow : ReplicaRefusal::kNone;
}

constexpr bool can_take_replica(const TargetBroker& broker, ReplicaPurpose purpose) {
  return refusal_of(broker, purpose) == ReplicaRefusal::kNone;
}

/// It completes a sentence that begins with the broker.
constexpr std::string_view reason_for(ReplicaRefusal refusal) {
  switch (refusal) {
    case ReplicaRefusal::kNone:
      break;
    case ReplicaRefusal::kUnreachable:
      return "is unreachable: it cannot accept a replica now";
    case ReplicaRefusal::kDrained:
      return "is drained: it cannot accept a replica now";
    case ReplicaRefusal::kStalled:
      return "has a stalling disk: it cannot accept a replica now";
    case ReplicaRefusal::kNoRoom:
      return "has no space for the replica: its disk is full, or its logs use 90% of disk.budget";
    case ReplicaRefusal::kSlow:
      return "has a slow disk";
    case ReplicaRefusal::kUnstable:
      return "keeps failing";
  }
  return "can accept a replica";
}

}  // namespace strandlog
