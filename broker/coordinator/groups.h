// Groups: coordinates the groups of consumers whose partition of __groups is led here.
//
// What must not be forgotten is in that partition's log (group_table.h): members, who owns which
// partition, committed offsets. Who was heard from when, and who still reads what it is to give
// away, is known here alone; a new coordinator gives every member its full time.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/responder.h"
#include "broker/common/sweep.h"
#include "broker/common/turn.h"
#include "broker/coordinator/classic_bridge.h"
#include "broker/coordinator/classic_group.h"
#include "broker/coordinator/coordinator_logs.h"
#include "broker/coordinator/group_plan.h"
#include "broker/coordinator/subscriptions.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

/// Used by the shard's thread. A heartbeat is answered when its member is to read something else
/// than it does, so that a partition changes hands within some round trips, however rarely members
/// speak otherwise.
class Groups : private CoordinatorLogs::Observer {
 public:
  Groups(const BrokerConfig& config, const Turn& turn, Random& random, Replicas& replicas,
         const Catalog& catalog, CoordinatorLogs& logs, Metrics& metrics, Conditions& conditions)
      : config_(config),
        turn_(turn),
        random_(random),
        replicas_(replicas),
        catalog_(catalog),
        logs_(logs),
        metrics_(metrics),
        conditions_(conditions) {
    logs.add_observer(*this);
  }

  void handle(const ReplyTo& to, const wire::GroupHeartbeatRequest& request, uint32_t deadline_ms,
              const TopicFilter& may_match = {});
  void handle(const ReplyTo& to, const wire::CommitOffsetsRequest& request);
  void handle(const ReplyTo& to, const wire::DescribeGroupsRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::DeleteGroupRequest& request);
  /// Commits or discards the offsets that a transaction has sent to the group.
  void handle(const ReplyTo& to, const wire::WriteMarkersRequest& request);

  // Kafka's classic protocol (group_classic.cc). Of the other members, only those of KIP-848 can
  // join such a group.
  void handle(const kafka::JoinGroupRequest& request, const KafkaClient& client,
              KafkaReply<kafka::JoinGroupRequest> reply);
  void handle(const kafka::SyncGroupRequest& request, const KafkaClient& client,
              KafkaReply<kafka::SyncGroupRequest> reply);
  void handle(const kafka::HeartbeatRequest& request, const KafkaClient& client,
              const KafkaReply<kafka::HeartbeatRequest>& reply);
  void handle(const kafka::LeaveGroupRequest& request, const KafkaClient& client,
              const KafkaReply<kafka::LeaveGroupRequest>& reply);

  void on_read_index(const raft::ReadReady& ready);
  /// Call after CoordinatorLogs::tick().
  void tick();

 private:
  struct Waiting {
    ReplyTo to;
    Time deadline;
    bool is_prompt = false;  ///< it does not wait for an assignment that differs
  };
  struct Session {
    Time heard;
    /// What it may still read; none: everything it owns, since it has not said anything yet.
    std::optional<std::set<wire::TopicPartition>> holds;
    std::optional<Waiting> waiting;
    std::optional<wire::GroupMember> wants;  ///< as it last said
    bool has_joined = false;
    std::optional<std::set<wire::TopicPartition>> told = {};  ///< in the last response
    bool has_released_instance = false;
    uint32_t rebalance_ms = 0;  ///< 0: no limit
    std::optional<Time> revoking_since = {};
  };
  struct Live {
    std::map<std::string, Session> sessions;
    std::set<wire::TopicPartition> leaving;  ///< their owners are to let go of them
    Index proposed;  ///< last change of members or owners: nothing is planned before it is applied
    /// The generation, and the catalog, with which everybody had what it should.
    std::optional<std::pair<uint64_t, Index>> settled;
    /// The same for the last plan. It waits only for members to revoke `leaving`.
    std::optional<std::pair<uint64_t, Index>> planned;
    bool needs_look = false;  ///< at the next tick
    /// ConsumerGroup::owned() as of that generation. Owners change only with the generation.
    std::optional<uint64_t> owned_at;
    std::map<std::string, std::set<wire::TopicPartition>> owned;
  };
  struct Partition {
    explicit Partition(const GroupLog& its_log) : log(its_log) {}
    const GroupLog& log;
    std::map<std::string, Live> live;              ///< while this replica leads
    std::map<std::string, ClassicGroup> classic;   ///< the same
    std::map<std::string, ClassicBridge> bridges;  ///< of some of those
    std::map<Index, ReplyTo> pending;              ///< commits and deletions, by their entries
    std::set<std::string> changed;  ///< groups whose members or owners have just changed
    std::optional<Term> opened_in;  ///< every group with members is in `live` or `classic` since
    Sweep<std::string> sweep;
  };
  struct Question {
    ReplyTo to;
    Time deadline;
    Uid uid;
    std::vector<std::string> names;
    std::optional<Index> confirmed;
    std::optional<std::vector<wire::TopicPartition>> only_offsets;
    bool omits_members = false;
  };
  struct Led {
    Replica* replica = nullptr;
    Partition* partition = nullptr;
  };

  /// The partition of this group if it is led and known to its end here; else `to` is told why not.
  Led locate(const ReplyTo& to, const std::string& group);
  Led locate(const ReplyTo& to, uint32_t number);
  /// The same without responding: `error` says why the result is empty.
  Led find(const std::string& group, wire::WireError& error);
  Led with_partition(const std::optional<CoordinatorLogs::Led>& led);
  void on_applied(Uid uid, Index index, const wire::groups::Command& command,
                  const std::vector<wire::TopicPartition>& refused) override;
  void on_advanced(Uid uid) override;
  void on_lost_leadership(Uid uid) override;
  void on_dropped(Uid uid) override { partitions_.erase(uid); }
  static void note_end(Partition& partition, const std::string& group);
  void answer_applied(Partition& partition, const ReplyTo& to, const wire::groups::Command& command,
                      std::vector<wire::TopicPartition> refused);
  Result<Index> propose(Replica& replica, const wire::groups::Command& command) {
    return logs_.propose(replica, command);
  }
  void heartbeat(const ReplyTo& to, const Led& led, const wire::GroupHeartbeatRequest& request,
                 Time deadline);
  /// An error if another member may still be using the new member's instance ID.
  Result<void> check_instance_is_free(const ConsumerGroup* group, Live& live,
                                      const wire::GroupMember& member) const;
  void drop_predecessors(Live& live, const wire::GroupMember& member);
  void look(Replica& replica, Partition& partition, const std::string& name);
  /// Makes members of those who want to be, and lets go of those who are none any more.
  void join(Replica& replica, const std::string& name, const ConsumerGroup* group, Live& live);
  void plan(Replica& replica, const std::string& name, const ConsumerGroup& group, Live& live);
  /// With what everybody has what it should, as long as it stays.
  std::pair<uint64_t, Index> settled_by(const ConsumerGroup& group) const {
    return {group.generation, catalog_.applied()};
  }
  using Assigned = std::set<wire::TopicPartition>;
  void answer_waiting(const ConsumerGroup* group, Live& live, const std::string& id,
                      Session& session);
  void look_at_changed(Replica& replica, Partition& partition);
  void tick_members(Replica& replica, Partition& partition, bool has_new_catalog);
  void sweep_groups(Replica& replica, Partition& partition);
  void expire_sessions(Replica& replica, Partition& partition);
  void forget_if_unused(Replica& replica, Partition& partition, const std::string& name,
                        const ConsumerGroup& group);
  void describe_live(Partition& partition, wire::GroupState& state) const;
  bool is_copy_for_other_topics(Partition& partition, const wire::groups::Commit& commit) const;
  /// Null, with the error set, if this broker does not coordinate the group or it is not classic.
  /// Only a join `creates` a group.
  ClassicGroup* find_classic(const std::string& name, bool creates, kafka::ErrorCode& error);
  ClassicGroup& open_classic(Partition& partition, const std::string& name);
  static bool has_classic_members(const Partition& partition, const std::string& name);
  Result<void> check_classic_commit(Partition& partition, const wire::groups::Commit& commit);
  void bridge(const ReplyTo& to, Partition& partition, wire::GroupHeartbeatRequest request,
              const TopicFilter& may_match);
  void tick_classic(Partition& partition);
  void show_classic_members(wire::GroupState& state) const;
  void answer_questions();
  void report_limit(const std::string& group, const std::string& why);
  void refuse_member(const ReplyTo& to, const std::string& group, const Error& why);
  void update_gauges();
  PartitionsOf partitions_of(const ConsumerGroup& group) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  Random& random_;
  Replicas& replicas_;
  const Catalog& catalog_;
  CoordinatorLogs& logs_;
  Metrics& metrics_;
  Conditions& conditions_;
  std::map<Uid, Partition> partitions_;  ///< of the logs that this broker has led
  std::map<uint64_t, Question> questions_;
  Subscriptions subscriptions_{catalog_, turn_, config_.groups};
  Time next_look_;
  Time next_gauges_;
  Index seen_catalog_;
};

}  // namespace strandlog::broker
