// ClassicGroup: one group of Kafka's classic protocol, on its coordinator.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/coordinator/kafka_client.h"
#include "wire/group_messages.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// A rebalance has three steps. All members join. One of them, the leader, sends an assignment. The
/// coordinator logs that generation, and only then gives each member its part. So a later
/// coordinator never gives out a second assignment for the same generation.
///
/// Only finished generations are logged. A new coordinator begins with the last one, and gives
/// every member its whole session timeout. Pure: the caller supplies time, IDs and the log.
class ClassicGroup {
 public:
  /// Of one member's protocols.
  static constexpr size_t kMaxMemberBytes = 4u << 20;
  /// As the version of a join: it comes from the ClassicBridge, whose members cannot assign.
  static constexpr int16_t kBridgeVersion = -1;

  /// Appends a generation to the log. on_applied() follows, unless the leadership ends first.
  using Log = std::function<Result<Index>(wire::ClassicGeneration)>;

  ClassicGroup(const Turn& turn, const GroupLimits& limits, Log log,
               const wire::ClassicGeneration& last);

  /// `new_id` is used if the request has no member ID. An empty group waits until no new member has
  /// come for `initial_delay_ms`, and at most for the rebalance timeout.
  void join(const kafka::JoinGroupRequest& request, const KafkaClient& client,
            const std::string& new_id, KafkaReply<kafka::JoinGroupRequest> reply,
            int64_t initial_delay_ms = 0);
  void sync(const kafka::SyncGroupRequest& request, KafkaReply<kafka::SyncGroupRequest> reply);
  kafka::ErrorCode heartbeat(const kafka::HeartbeatRequest& request);
  /// A static member may be named by its instance alone.
  kafka::ErrorCode leave(const std::string& id, const std::optional<std::string>& instance);
  /// Whether the member may commit offsets now.
  kafka::ErrorCode check_commit(const std::string& id, int32_t generation);

  size_t member_count() const { return members_.size(); }
  /// Of all members' protocols.
  size_t metadata_bytes() const;

  /// The log is applied up to `applied`.
  void on_applied(Index applied);
  /// Removes members whose time is over.
  void tick();
  /// Responds to every waiting request with the error.
  void fail_waiting(kafka::ErrorCode error);

  bool has_members() const { return !members_.empty(); }
  bool has_member(const std::string& id) const { return members_.contains(id); }
  /// Not all members are the bridge's.
  bool has_classic_clients() const;
  /// The object holds nothing that the log does not have.
  bool is_idle() const {
    return members_.empty() && invited_.empty() && !logging_ && !needs_logging_;
  }
  wire::GroupPhase phase() const { return phase_; }
  wire::ClassicGeneration current() const;

 private:
  using Protocols = std::vector<kafka::JoinGroupRequest::Protocol>;
  struct Member {
    wire::ClassicMember logged;  ///< without metadata, which is in `protocols`
    Protocols protocols;
    Time expires;
    KafkaReply<kafka::JoinGroupRequest> join;  ///< set while the request waits
    KafkaReply<kafka::SyncGroupRequest> sync;  ///< set while the request waits
    bool has_synced = true;                    ///< in this generation
    bool can_skip_assignment = false;          ///< by the version of its last join
    bool is_bridged = false;                   ///< the same
  };

  kafka::ErrorCode check_join(const kafka::JoinGroupRequest& request, const Member* replaced) const;
  kafka::ErrorCode check_member(const std::string& id,
                                const std::optional<std::string>& instance) const;
  const Member* find_instance(const std::optional<std::string>& instance) const;
  void replace_static(const std::string& old_id, const std::string& new_id);
  void remove(const std::string& id);
  void renew(Member& member) const { member.expires = turn_.now.plus_ms(member.logged.session_ms); }
  void begin_rebalance();
  Time rebalance_deadline() const;
  void finish_joining_if_due();
  std::string elect_protocol() const;
  void respond_to_join(Member& member, bool may_assign);
  void respond_to_sync(Member& member, kafka::ErrorCode error);
  void log_generation();

  const Turn& turn_;
  const GroupLimits& limits_;
  Log log_;
  wire::GroupPhase phase_ = wire::GroupPhase::kStable;
  int32_t generation_;
  std::string protocol_type_;
  std::string protocol_;
  std::string leader_;
  std::map<std::string, Member> members_;
  std::map<std::string, Time>
      invited_;                        ///< IDs given out with MEMBER_ID_REQUIRED, and their expiry
  Time phase_ends_;                    ///< members must have joined, or synced, by then
  std::optional<Time> gathers_until_;  ///< during the first rebalance of an empty group
  std::optional<Index> logging_;       ///< the entry that the waiting requests wait for
  bool needs_logging_ = false;         ///< the group is empty, and the log refused to say so
};

}  // namespace strandlog::broker
