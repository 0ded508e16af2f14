// Context: what every request handler of a shard works with, and how it answers.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/catalog/leaders.h"
#include "broker/common/cluster_clock.h"
#include "broker/common/config.h"
#include "broker/common/events.h"
#include "broker/replication/replicas.h"
#include "store/store.h"
#include "wire/codec.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// On whose behalf a request runs. Only "anonymous" until authentication exists.
struct Principal {
  std::string name = "anonymous";
};

/// Where an answer goes.
struct ReplyTo {
  LinkId link;
  uint64_t request = 0;
  Principal principal;
};

struct Context {
  const BrokerConfig& config;
  const Self& self;
  store::Store& store;
  Transport& transport;
  Random& random;
  Replicas& replicas;
  Catalog& catalog;
  Leaders& leaders;
  Metrics& metrics;
  Events& events;
  Time now;             ///< of this turn
  int64_t wall_ms = 0;  ///< the cluster's time, by `clock`
  wire::FoundingState founding = wire::FoundingState::kBlank;
  ClusterId cluster;
  /// Replicas that other brokers, each for itself, last reported out of service, or damaged, and
  /// what logs lack there that damage cut.
  std::map<BrokerId, std::set<Uid>> faulty_elsewhere;
  std::map<BrokerId, std::set<wire::DamagedEntries>> damaged_elsewhere = {};
  std::map<BrokerId, std::vector<wire::DamagedEntries>> lacking_elsewhere = {};
  /// Whose disks take no records: this one's, and others' as each last said.
  std::set<BrokerId> full_brokers = {};
  /// Who has no room for more replicas: these, and those that are near their `disk.budget`.
  std::set<BrokerId> crowded_brokers = {};
  /// Bytes that a log may have for all on a broker to fit its `disk.budget`, as each last said;
  /// none: they do.
  std::map<BrokerId, std::optional<uint64_t>> longest_logs = {};
  /// Why this store is an older copy, if so: its broker takes part in nothing any more.
  std::string outcast = {};
  /// Another process lives under this broker's number, or did lately: it is not claimed before.
  Time waits_until = {};
  ClusterClock clock{config.max_clock_skew_ms};
  /// What each other broker's present process has reported.
  std::map<BrokerId, wire::Software> software_elsewhere = {};
  /// Why this broker has stopped applying a log; empty while it has not.
  std::string unsupported_entry = {};

  /// Nothing if the broker is unreachable.
  std::optional<wire::Software> running_software(BrokerId broker) const;
  void report_unsupported_entry(const std::string& log, Index index, const Error& why);

  void answer(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> frames = {});
  void fail(const ReplyTo& to, wire::WireError error);
  void fail(const ReplyTo& to, Code code, std::string text) {
    fail(to, wire::WireError{code, std::move(text), {}, {}});
  }

  void tell(const EventKind& kind, std::vector<LogField> fields) {
    events.tell(wall_ms, kind, std::move(fields));
  }
  /// Of a replica in this store, which is named by its partition and uid.
  void tell_of(Uid uid, const EventKind& kind, std::vector<LogField> fields);

  /// What a broker says of its disk: whether it takes no records, and no more replicas.
  void hear_of_space(BrokerId broker, bool full, bool crowded);
  /// What a peer says of a leader. It may say so before this broker's catalog has the group, and
  /// after it has lost it: what is of no group here is dropped once there is much of it.
  void hear_of_leader(const wire::LeaderNotice& notice);
  /// The leader of a group if it is known and heard from (or is this broker).
  const wire::LeaderNotice* leader_of(const GroupId& group) const {
    const wire::LeaderNotice* notice = leaders.find(group);
    bool here = notice && notice->broker == self.address.broker;
    return notice && (here || replicas.alive(notice->broker)) ? notice : nullptr;
  }
  /// Out of service, as its own broker says.
  bool is_faulty(const wire::CatalogReplica& replica) const;
  /// It serves, but cannot read all of its entries, as its own broker says.
  bool is_damaged(const wire::CatalogReplica& replica) const;
  /// Some of what it cannot read, another replica of its partition may have.
  bool is_mendable(const wire::CatalogReplica& replica, const CatalogPartition& partition) const;
  /// Where readers go on when no voter of a group that is led here has that committed entry, as
  /// each one's broker says; none while one may have it.
  std::optional<Offset> behind_lost(const Replica& replica, Index index) const;
  /// Every voter has said so of that entry, or its disk is gone: no copy is left that somebody
  /// could still get something out of.
  bool is_rotten_everywhere(const Replica& replica, Index index) const;
  bool is_on_lost_disk(const raft::Member& member) const;
  /// kDiskFull when no majority of its voters could take new records, and full disks are among the
  /// reasons. This broker's own disk is asked of the store.
  Result<void> majority_has_room(const Replica& replica) const;
  /// The local leading replica of a partition, or the typed reason with a hint where to go.
  struct Located {
    Replica* replica = nullptr;
    wire::WireError error;
  };
  Located leading(const wire::TopicPartition& where);
  /// The same, and of the catalog's own group: to look at it or to hand it over, nothing else.
  Located leading_any(const wire::TopicPartition& where);
  /// Where it does not lead, too: of two here the one that has more. Without one the error names
  /// who leads.
  Located holding(const wire::TopicPartition& where);
  /// kNotLeader with the leader's address when one is known, kNoLeader otherwise.
  wire::WireError not_leader(const GroupId& group, const std::string& what) const;
};

}  // namespace strandlog::broker
