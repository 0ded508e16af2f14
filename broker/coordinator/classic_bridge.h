// ClassicBridge: the KIP-848 members of a group that still has members of the classic protocol.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/coordinator/classic_group.h"

namespace strandlog::broker {

/// Lets a group change its protocol in a rolling restart. Each KIP-848 member takes part in the
/// classic group as an eager consumer, whose requests the bridge makes:
///   1. In a rebalance, the member is told to revoke all its partitions.
///   2. When it has, the bridge joins, and then syncs for it. A classic member assigns.
///   3. The member gets that assignment, and the classic generation as its epoch.
/// When the last classic member has gone, the others revoke, are fenced, and join an empty group.
/// So no partition has two readers. Nothing here is logged: a new coordinator fences them too.
class ClassicBridge {
 public:
  /// `request` has the member's whole subscription. kFenced: it must join again. kBusy: retry.
  /// kDenied: the group uses an assignor that the bridge cannot speak for.
  Result<wire::GroupHeartbeatAnswer> heartbeat(ClassicGroup& group, const Catalog& catalog,
                                               const wire::GroupHeartbeatRequest& request);
  /// As of the member's last heartbeat. Null if it is not here.
  const wire::GroupMember* member(const std::string& id) const;
  /// Forgets the members that `group` has removed.
  void prune(const ClassicGroup& group);

 private:
  enum class Step { kRevoking, kJoining, kJoined, kSyncing, kStable };
  struct Member {
    wire::GroupMember wants;
    uint32_t rebalance_ms = 0;
    Step step = Step::kRevoking;
    int32_t generation = 0;  ///< of its last join
    std::string assignment = {};
    kafka::ErrorCode join_error = kafka::ErrorCode::kNone;
    bool has_new_topics = false;  ///< since its last join
    bool may_read = false;        ///< it has not confirmed an empty assignment
    std::optional<std::vector<wire::TopicPartition>> told = {};
  };

  static void join(ClassicGroup& group, const std::shared_ptr<Member>& member);
  static void sync(ClassicGroup& group, const std::shared_ptr<Member>& member);
  static Result<void> advance(ClassicGroup& group, const std::shared_ptr<Member>& member);

  /// Shared with the group's replies, which may outlive a member.
  std::map<std::string, std::shared_ptr<Member>> members_;
};

}  // namespace strandlog::broker
