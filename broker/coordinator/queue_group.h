// QueueGroup: the members of one queue, and the partitions from which each should fetch. Pure.
#pragma once

#include <map>
#include <string>

#include "base/env.h"
#include "broker/coordinator/group_plan.h"

namespace strandlog::broker {

/// Every partition gets a member, and every member gets a partition of each of its topics. Nothing
/// is revoked first, because locks keep the members apart.
class QueueGroup {
 public:
  static constexpr size_t kMaxMembers = 2000;
  static constexpr size_t kMaxSharedPartitions = 100;
  struct Member {
    wire::QueueMember shown;
    uint32_t epoch = 0;
    Time heard;
    bool is_silent = false;
  };

  /// kFenced or kOutOfRange. The result is valid until the next call.
  Result<const Member*> hear(const wire::QueueHeartbeatRequest& request, const std::string& host,
                             Time now);
  void remove(const std::string& member) { needs_plan_ |= members_.erase(member) > 0; }
  /// Others take over the partitions of a member that is silent, long before its session ends.
  void expire(Time silent_before, Time gone_before);

  bool needs_plan() const { return needs_plan_; }
  std::vector<std::string> topics() const;
  /// With `overlaps`, each member gets up to kMaxSharedPartitions of a topic, or its even share.
  void plan(const PartitionsOf& partitions, bool overlaps = false);

  uint32_t epoch() const { return epoch_; }
  const std::map<std::string, Member>& members() const { return members_; }

 private:
  std::map<std::string, Member> members_;
  uint32_t epoch_ = 0;
  bool needs_plan_ = false;
};

}  // namespace strandlog::broker
