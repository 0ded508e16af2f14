// Groups of consumers, as plain structs: what their log holds, and what is asked of coordinators.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "wire/committed_offset.h"
#include "wire/detail/large_variant.h"
#include "wire/snapshot_part.h"
#include "wire/topic_partition.h"
#include "wire/transaction/messages.h"

namespace strandlog::wire {

/// Begins the group and the transactional ID of a named replay. Such a group never expires.
constexpr std::string_view kReplayGroupPrefix = "replay.";
/// A transaction's offsets for one group must fit one row of the state store. Each counts with its
/// metadata and kPendingOffsetBytes.
constexpr size_t kMaxPendingBytes = 900u << 10;
constexpr size_t kPendingOffsetBytes = 80;

/// The topic whose partitions hold the groups; whoever leads one coordinates those in it.
constexpr const char* kGroupsTopic = "__groups";
/// Which of them holds a group.
uint32_t partition_of_group(std::string_view group, uint32_t partitions);

struct GroupMember {
  std::string id;        ///< its own choice, never used twice
  std::string instance;  ///< group.instance.id; empty: none
  std::string client;    ///< for people
  std::vector<std::string> topics;
  uint32_t session_ms = 0;  ///< silent for longer, it is taken to be gone
  // From feature level 3, for Kafka's consumer protocol (KIP-848).
  std::string host = {};
  std::string assignor = {};  ///< "range"; anything else means uniform
  /// An RE2 expression. The coordinator sets `topics` to `named_topics` and all that match.
  std::string pattern = {};
  std::vector<std::string> named_topics = {};
  bool operator==(const GroupMember&) const = default;
};

struct OwnedPartition {
  TopicPartition where;
  std::string member;
  uint64_t since = 0;    ///< the group's generation that gave it to this member
  uint64_t commits = 0;  ///< the highest number of its commits since
  bool operator==(const OwnedPartition&) const = default;
};

/// The offsets that a producer's last transaction has sent to a group.
struct PendingOffsets {
  std::string group;
  int64_t producer = -1;
  uint64_t serial = 0;
  int64_t ended_ms = 0;  ///< when its marker came; 0: it is open
  std::vector<CommittedOffset> offsets = {};
  bool operator==(const PendingOffsets&) const = default;
};

/// A row of a snapshot, or of the state store.
using TransactionRow = std::variant<TransactionState, PendingOffsets>;

/// A member of a group of Kafka's classic protocol. The broker passes its bytes on unread.
struct ClassicMember {
  std::string id;
  std::string instance;
  std::string client;
  std::string host;
  uint32_t session_ms = 0;
  uint32_t rebalance_ms = 0;
  std::string metadata;  ///< for the group's protocol
  std::string assignment;
  bool operator==(const ClassicMember&) const = default;
};

/// The result of a classic group's rebalance.
struct ClassicGeneration {
  int32_t number = 0;
  std::string protocol_type;
  std::string protocol;
  std::string leader;
  std::vector<ClassicMember> members;
  bool operator==(const ClassicGeneration&) const = default;
};

enum class GroupPhase : uint8_t {
  kStable = 0,
  kRebalancing = 1,  ///< classic: waiting for the members to join
  kAssigning = 2     ///< classic: waiting for the leader's assignment
};

/// All there is to a group.
struct GroupState {
  std::string name;
  uint64_t generation = 0;  ///< rises with every change of members or owners
  std::vector<GroupMember> members;
  std::vector<OwnedPartition> owners;
  std::vector<CommittedOffset> offsets;
  int64_t used_ms = 0;  ///< when it last had a member or a commit
  /// Of each topic in which offsets of it have expired, the highest such partition. A row of a
  /// snapshot with these tells of nothing else.
  std::vector<TopicPartition> expired = {};
  /// In a response, `members` and `owners` show these members too, as far as they are consumers.
  std::optional<ClassicGeneration> classic = {};
  GroupPhase phase = GroupPhase::kStable;  ///< only in a response
  /// Only in a response: an open transaction may still change the offsets of these.
  std::vector<TopicPartition> unstable = {};
  /// Only in a response, after share_topics(): for each member, the one that lists its topics.
  std::vector<uint64_t> topics_as = {};
  const std::vector<std::string>& topics_of(size_t member) const {
    const bool is_shared = member < topics_as.size() && topics_as[member] < members.size();
    return members.at(is_shared ? topics_as[member] : member).topics;
  }
  std::set<std::string> subscribed_topics() const {
    std::set<std::string> topics;
    for (const GroupMember& member : members)
      topics.insert(member.topics.begin(), member.topics.end());
    return topics;
  }
  /// Makes a response small: lists equal subscriptions once, and drops the classic members' bytes.
  void share_topics();
  bool operator==(const GroupState&) const = default;
};

/// It stops at 0.
constexpr Offset shifted(Offset offset, int64_t by) {
  const auto step = static_cast<uint64_t>(by);
  return {by < 0 && offset.value < 0 - step ? 0 : offset.value + step};
}

struct GroupPosition {
  std::optional<Offset> committed;  ///< nothing: its lag counts from the log start
  std::string member;
};

/// The partitions that a group's lag covers: all of each topic in which it has an offset or an
/// assignment. `partitions_of` gives a topic's partition count, and 0 if the topic is deleted.
template <class PartitionsOf>
std::map<TopicPartition, GroupPosition> positions_of(const GroupState& group,
                                                     const PartitionsOf& partitions_of) {
  std::map<TopicPartition, GroupPosition> positions;
  const auto include = [&](const TopicPartition& where) {
    const size_t count = positions.contains({where.topic, 0}) ? 0 : partitions_of(where.topic);
    for (uint32_t number = 0; number < count; ++number) positions[{where.topic, number}];
    return positions.contains(where);
  };
  for (const CommittedOffset& one : group.offsets) {
    if (include(one.where)) positions[one.where].committed = one.offset;
  }
  for (const OwnedPartition& one : group.owners) {
    if (include(one.where)) positions[one.where].member = one.member;
  }
  return positions;
}

// ------------------------------------------------------------------------------------- the log

namespace groups {

/// A member comes, or wants other topics. It takes the place of one with the same instance.
struct Join {
  std::string group;
  GroupMember member;
  bool operator==(const Join&) const = default;
};
struct Leave {
  std::string group;
  std::string member;
  bool operator==(const Leave&) const = default;
};
/// Each counts if its partition is still `from`'s, and `to` a member.
struct Give {
  std::string group;
  struct Item {
    TopicPartition where;
    std::string from, to;  ///< empty: nobody
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  bool operator==(const Give&) const = default;
};
/// Each counts if the member owns its partition, or, without one, if the group has no members. What
/// comes late does not: what was sent before the partition was given to the member for the last
/// time, or before a commit that counted.
struct Commit {
  std::string group;
  std::string member;
  std::vector<CommittedOffset> items;
  uint64_t generation = 0;  ///< as the member knew it; 0: it does not say
  uint64_t number = 0;      ///< it counts its commits; 0: it does not
  // From feature level 3.
  bool is_checked = false;  ///< the coordinator has checked a classic member: every item counts
  bool removes = false;     ///< removes the items' offsets; without a member, every item counts
  // From feature level 7: the offsets count once this producer's transaction commits. They count
  // all or none.
  std::string transactional_id = {};
  int64_t producer = -1;
  int16_t epoch = -1;
  uint64_t transaction = 0;  ///< TransactionRequest::number
  uint64_t serial = 0;       ///< set by the broker
  /// Of a commit without a member: its coordinator's term, as the sender knew it. A later
  /// coordinator refuses the commit, because a newer one may have overtaken it. 0: not known.
  Term term = {};
  bool operator==(const Commit&) const = default;
};
/// With its offsets, if it has no members, and nobody used it since `used_ms`: it expires, which
/// is remembered. With -1 it is deleted, whenever it was used, and nothing is remembered.
struct Forget {
  /// As `used_ms`, from feature level 8: like -1, and open transactions lose their offsets too.
  static constexpr int64_t kWithPendingOffsets = -2;
  std::string group;
  int64_t used_ms = -1;
  bool operator==(const Forget&) const = default;
};
/// From feature level 3: replaces the members of a classic group. Void if the group has others.
struct SetGeneration {
  std::string group;
  ClassicGeneration generation;
  bool operator==(const SetGeneration&) const = default;
};
/// From feature level 14: these partitions of a group belong to a deleted topic. Readers of
/// __consumer_offsets get tombstones, unless `name` is empty. The offsets stay until `is_purged`,
/// because the topic can be undeleted.
struct DropTopic {
  std::string group;
  std::string name;
  std::vector<TopicPartition> partitions;
  bool is_purged = false;
  bool operator==(const DropTopic&) const = default;
};
using wire::SnapshotPart;

using CommandVariant = std::variant<Join, Leave, Give, Commit, Forget, SnapshotPart, SetGeneration,
                                    TransactionState, WriteMarkersRequest, DropTopic>;
using Command = LargeVariant<CommandVariant>;

}  // namespace groups

// --------------------------------------------------------------------------------- of coordinators

/// "I live, want this and read that." Answered when the member is to read something else than it
/// does, or after `wait_ms`.
struct GroupHeartbeatRequest {
  std::string group;
  GroupMember member;
  uint64_t generation = 0;            ///< as last answered; 0: it was no member yet
  std::vector<TopicPartition> owned;  ///< what it reads now
  uint32_t wait_ms = 0;
  bool leaves = false;
  /// From feature level 3: the member follows KIP-848. It may take up an assignment after it has
  /// sent its next heartbeat, and it leaves out what has not changed: an empty instance or
  /// assignor, and what the next three fields name.
  bool is_incremental = false;
  bool keeps_topics = false;
  bool keeps_pattern = false;
  bool keeps_owned = false;
  // Only inside a broker, never encoded.
  bool releases_instance = false;  ///< a static member stops, and lets a successor take its place
  uint32_t rebalance_ms = 0;       ///< how long it may take to revoke a partition; 0: unchanged
  bool operator==(const GroupHeartbeatRequest&) const = default;
};
struct GroupHeartbeatAnswer {
  uint64_t generation = 0;
  std::vector<TopicPartition>
      assigned;               ///< what it is to read; it lets go of all else, then says so
  bool is_unchanged = false;  ///< for an incremental heartbeat: the last response had the same
  bool operator==(const GroupHeartbeatAnswer&) const = default;
};

/// As groups::Commit, of offsets that a log can have: at most INT64_MAX.
struct CommitOffsetsRequest {
  groups::Commit commit;
  /// Only inside a broker, never encoded: see ProduceRequest::adds_partitions.
  bool adds_group = false;
  bool operator==(const CommitOffsetsRequest&) const = default;
};
struct CommitOffsetsAnswer {
  std::vector<TopicPartition> refused;  ///< another member's by now
  bool operator==(const CommitOffsetsAnswer&) const = default;
};

struct DescribeGroupsRequest {
  uint32_t partition = 0;          ///< of kGroupsTopic
  std::vector<std::string> names;  ///< none: all that are there, without their offsets
  /// Only inside a broker, never encoded: the response has these offsets and nothing else.
  std::optional<std::vector<TopicPartition>> only_offsets = {};
  bool omits_members = false;  ///< and owners; a consumer needs neither
  bool operator==(const DescribeGroupsRequest&) const = default;
};
struct DescribeGroupsAnswer {
  std::vector<GroupState> groups;
  bool operator==(const DescribeGroupsAnswer&) const = default;
};

struct DeleteGroupRequest {
  std::string group;
  bool operator==(const DeleteGroupRequest&) const = default;
};

}  // namespace strandlog::wire
