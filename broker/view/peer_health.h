// PeerHealth: what each broker last reported about its disk, its replicas and its software.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/replica_admission.h"
#include "broker/catalog/catalog.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/disk_comparison.h"
#include "broker/view/peer_links.h"
#include "broker/view/read_backs.h"
#include "broker/view/session_history.h"

namespace strandlog::broker {

/// The lists name the same replicas for the same purposes, with the same verdicts. Sizes may
/// differ, because they grow with the logs.
bool are_alike(const std::vector<wire::SpaceClaim>& a, const std::vector<wire::SpaceClaim>& b);

/// Combines the peers' heartbeats with this broker's own replicas, so that callers need not ask
/// where a replica is. A report stays until the same broker sends another one.
class PeerHealth {
 public:
  using Damaged = std::set<wire::DamagedEntries>;

  PeerHealth(const Self& self, Replicas& replicas, const Catalog& catalog)
      : self_(self), replicas_(replicas), catalog_(catalog) {}

  // ---- reports
  /// Takes the condition from a trusted peer's message, if the message has one.
  void observe(const wire::PeerMessage& message);
  /// Nothing: the broker has begun a new session, and its software is not known yet.
  void set_software(BrokerId broker, const std::optional<wire::Software>& software);
  /// `full`: the disk takes no records. `crowded`: it has no room for more replicas.
  void hear_of_space(BrokerId broker, bool full, bool crowded);
  void set_longest_log(BrokerId broker, std::optional<uint64_t> bytes) {
    longest_logs_[broker] = bytes;
  }
  /// An unreachable broker may return with another disk or budget.
  void forget_budgets_of_unreachable_brokers();
  /// Takes a broker's account of its disk space, also this broker's own.
  void set_space(BrokerId broker, wire::SpaceReport report);
  /// Notes which brokers are reachable now. Call it several times a second.
  void watch_brokers(Time now);

  // ---- brokers
  PeerLinks& links() { return links_; }
  const PeerLinks& links() const { return links_; }
  DiskComparison& disks() { return disks_; }
  const DiskComparison& disks() const { return disks_; }
  SessionHistory& sessions() { return sessions_; }
  const SessionHistory& sessions() const { return sessions_; }
  ReadBacks& read_backs() { return read_backs_; }
  /// It is unreachable, and no partition names it, so nothing has to wait for it. It still belongs
  /// to the cluster, and may return.
  bool is_retired(BrokerId broker) const { return retired_.contains(broker); }
  /// True for this broker, too.
  bool is_reachable(BrokerId broker) const {
    return broker == self_.address.broker || replicas_.alive(broker);
  }
  /// The sender is of this cluster, but the applied catalog does not name its store.
  void hear_stranger(BrokerId broker, const StoreId& store) {
    strangers_[broker] = {store, watched_at_};
  }
  /// Its store, if it was heard within the last moments.
  std::optional<StoreId> stranger(BrokerId broker) const;
  /// A recovery can survey it. `address` may be from a catalog that is not applied yet.
  bool can_survey(const wire::BrokerAddress& address) const {
    return is_reachable(address.broker) || stranger(address.broker) == address.store;
  }
  /// Nothing if the broker is unreachable.
  std::optional<wire::Software> running_software(BrokerId broker) const;
  /// What another broker has last reported to this process. Nothing from version 0.5.0.
  std::optional<wire::LifetimeReport> lifetimes(BrokerId broker) const;
  /// False only if the broker is known to have applied this entry of the catalog. Version 0.5.0
  /// does not report that, and counts as current.
  bool may_lack(BrokerId broker, Index catalog_entry) const;
  /// How long the broker has been unreachable, at most since this process learned of it.
  int64_t unreachable_ms(BrokerId broker) const;
  /// The broker's last account; null if it has sent none.
  const wire::SpaceReport* space(BrokerId broker) const;
  const std::map<BrokerId, wire::SpaceReport>& spaces() const { return spaces_; }
  /// It changes whenever a broker has made or withdrawn a claim.
  uint64_t claims_version() const { return claims_version_; }
  bool is_full(BrokerId broker) const { return full_brokers_.contains(broker); }
  /// Full, or near its `disk.budget`.
  bool is_crowded(BrokerId broker) const { return crowded_brokers_.contains(broker); }
  TargetBroker as_target(BrokerId broker) const;
  /// The size to which logs must shrink to fit the broker's `disk.budget`; nothing if they fit.
  std::optional<uint64_t> longest_log(BrokerId broker) const;
  /// Corrupt entries of replicas that are in service on other brokers.
  const std::map<BrokerId, Damaged>& damaged_elsewhere() const { return damaged_elsewhere_; }
  /// Entries that other brokers lack because corruption truncated their logs.
  const std::map<BrokerId, std::vector<wire::DamagedEntries>>& lacking_elsewhere() const {
    return lacking_elsewhere_;
  }

  // ---- replicas
  /// `leader` is that of its partition, or null.
  wire::MetadataAnswer::Replica describe(const wire::CatalogReplica& replica,
                                         const wire::LeaderNotice* leader) const;
  /// The replica is out of service.
  bool is_faulty(const wire::CatalogReplica& replica) const;
  /// The replica is on another broker, and its index of keys is incomplete.
  bool is_indexing(const raft::Member& member) const {
    const auto told = indexing_elsewhere_.find(member.broker);
    return told != indexing_elsewhere_.end() && told->second.contains(member.uid);
  }
  /// A broker names at most so many of its replicas that are indexing.
  static constexpr size_t kMaxIndexing = 1000;
  /// Its broker has named all of those, and not this one.
  bool has_indexed(const raft::Member& member) const {
    const auto told = indexing_elsewhere_.find(member.broker);
    return told != indexing_elsewhere_.end() && told->second.size() < kMaxIndexing &&
           !told->second.contains(member.uid);
  }
  /// Its journal has lost entries, which no leader is sending.
  bool is_truncated(const wire::CatalogReplica& replica) const;
  /// The replica is in service, but has corrupt entries.
  bool is_damaged(const wire::CatalogReplica& replica) const;
  /// Another replica of the partition may have some of those entries.
  bool is_mendable(const wire::CatalogReplica& replica, const CatalogPartition& partition) const;
  /// For a partition that is led here: the offset where readers continue if no voter has the
  /// committed entry `index`. Nothing while a voter may have it.
  std::optional<Offset> behind_lost(const Replica& replica, Index index) const;
  /// Every voter has reported the entry as corrupt, or has lost its disk.
  bool is_rotten_everywhere(const Replica& replica, Index index) const;
  /// kDiskFull if full disks are a reason why no majority can take records. The caller asks the
  /// store about this broker's own disk.
  /// An append of `bytes` above kLargeBatchBytes does not fit a follower's reserve, so the follower
  /// must have reported room for it.
  Result<void> majority_has_room(const Replica& replica, uint64_t bytes = 0) const;
  bool is_on_lost_disk(const raft::Member& member) const;

 private:
  const Self& self_;
  Replicas& replicas_;
  const Catalog& catalog_;
  PeerLinks links_{self_, replicas_, catalog_};
  DiskComparison disks_;
  SessionHistory sessions_;
  ReadBacks read_backs_;
  std::set<BrokerId> retired_;
  Time next_retirement_check_;
  std::map<BrokerId, std::set<Uid>> faulty_elsewhere_;
  std::map<BrokerId, std::set<Uid>> indexing_elsewhere_;
  std::map<BrokerId, Damaged> damaged_elsewhere_;
  std::map<BrokerId, std::vector<wire::DamagedEntries>> lacking_elsewhere_;
  std::set<BrokerId> full_brokers_;
  std::set<BrokerId> crowded_brokers_;
  std::map<BrokerId, std::optional<uint64_t>> longest_logs_;
  std::map<BrokerId, wire::Software> software_elsewhere_;
  std::map<BrokerId, Index> applied_elsewhere_;
  std::map<BrokerId, std::optional<wire::LifetimeReport>> lifetimes_;
  std::map<BrokerId, wire::SpaceReport> spaces_;
  uint64_t claims_version_ = 0;
  std::map<BrokerId, Time> reachable_at_;
  Time watched_at_;
  std::map<BrokerId, std::pair<StoreId, Time>> strangers_;  ///< with the time of the last message
};

}  // namespace strandlog::broker
