// SurvivorRecovery: continues a partition with two replicas after one of them has lost its disk.
#pragma once

#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/event_reporter.h"
#include "broker/replication/replica_sweep.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Every commit of two voters is on both, so a survivor that has lost nothing itself is complete.
/// It reports that to the controller, and continues alone once the catalog has barred the other
/// replica. It accepts no records until a new replica votes.
class SurvivorRecovery {
 public:
  SurvivorRecovery(const BrokerState& broker_state, Replicas& replicas, const Catalog& catalog,
                   const PeerHealth& health, EventReporter& reporter)
      : broker_state_(broker_state),
        replicas_(replicas),
        catalog_(catalog),
        health_(health),
        reporter_(reporter) {}

  /// Visits the local replicas once a second. Returns the reports for the controller.
  std::vector<wire::SurvivorReport> tick(Time now);
  /// The next tick() does not wait for its second.
  void hurry() { sweep_.hurry(); }

 private:
  /// False if the replica needs nothing until it or the catalog changes.
  bool visit(const Replica& replica, std::vector<wire::SurvivorReport>& reports);
  /// Why the replica may lack something that was acknowledged; empty if it cannot.
  std::string doubt_about(const Replica& replica, const CatalogPartition& partition,
                          const wire::CatalogReplica& lost) const;
  void await_voter(const Replica& replica, const CatalogPartition& partition);

  const BrokerState& broker_state_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  EventReporter& reporter_;
  ReplicaSweep sweep_{replicas_};
};

}  // namespace strandlog::broker
