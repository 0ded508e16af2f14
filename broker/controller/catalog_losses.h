// Forced recovery: which replicas are lost, and how the catalog continues without a majority.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/cluster/catalog_follower.h"
#include "broker/common/event_reporter.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/controller/catalog_writer.h"
#include "broker/controller/store_claims.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

using Copies = std::vector<wire::CatalogReplica>;
using IsGone = std::function<bool(const wire::CatalogReplica&)>;

struct Losses {
  Copies lost, left;
  bool has_majority = false;  ///< only truncated logs prevent an election
};

/// Splits the voters of partition `name`. kConflict if forced recovery is not needed or not safe,
/// or if `needs_survivor` and no replica is left.
Result<Losses> losses_of(const PeerHealth& health, const std::string& name,
                         const std::vector<Copies>& halves, const IsGone& is_gone,
                         bool needs_survivor = true);

/// Forced recovery of the catalog itself. No controller exists then, so each broker decides alone,
/// from what the others report. It continues from the newest replica, or from newer tables.
class CatalogRecovery {
 public:
  CatalogRecovery(const Self& self, const Turn& turn, Replicas& replicas, const Catalog& catalog,
                  const PeerHealth& health, EventReporter& reporter,
                  const CatalogFollower& follower, const StoreClaims& claims, const Peers& peers,
                  store::Store& store)
      : self_(self),
        turn_(turn),
        replicas_(replicas),
        catalog_(catalog),
        health_(health),
        reporter_(reporter),
        follower_(follower),
        claims_(claims),
        peers_(peers),
        store_(store) {}

  wire::CatalogReport report(bool has_leader) const;
  void tick();
  /// Takes a message from any broker of this cluster, including one that the catalog does not know.
  void observe(const wire::PeerMessage& message);
  /// Makes the local replica continue without the voters whose disks were replaced. Fails with
  /// kStale if another broker should do that, and with kConflict if no broker may.
  /// Returns the replicas that must hold the election together, if it has agreed to take part.
  Copies write_off_catalog(const ReplyTo& to, const wire::WriteOffRequest& request);
  /// On the new controller: commits which stores were given up, so that they cannot return.
  void tell_what_is_written_off(CatalogWriter& writer);

 private:
  struct Report {
    wire::CatalogReport catalog;
    Time heard;
  };
  /// With `is_newest`, no configuration that another broker has can be a reason to refuse.
  Result<void> check_other_brokers(const raft::Membership& own, bool is_newest = false) const;
  /// The broker whose tables are newer than every voter's log; 0 if there is none.
  BrokerId broker_with_newest_tables() const;
  Result<Copies> continue_from_replica(bool dry_run, const std::string& marker_body);
  Result<void> continue_from_tables(bool dry_run, std::string_view marker_body);

  const Self& self_;
  const Turn& turn_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  EventReporter& reporter_;
  const CatalogFollower& follower_;
  const StoreClaims& claims_;
  const Peers& peers_;
  store::Store& store_;
  std::map<BrokerId, Report> reports_;
  Copies written_off_;
  Uid built_;  ///< the replica that this process has made from its tables
  bool is_built_open_ = true;
};

}  // namespace strandlog::broker
