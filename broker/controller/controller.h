// Controller: everything that only the catalog's leader does and remembers.
#pragma once

#include "base/env.h"
#include "broker/catalog/catalog.h"
#include "broker/cluster/catalog_follower.h"
#include "broker/cluster/duty_timer.h"
#include "broker/cluster/replica_lifecycle.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/controller/balancer.h"
#include "broker/controller/broker_registry.h"
#include "broker/controller/catalog_losses.h"
#include "broker/controller/catalog_operations.h"
#include "broker/controller/catalog_requests.h"
#include "broker/controller/repair_supervisor.h"
#include "broker/controller/replica_supervisor.h"
#include "broker/controller/store_claims.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// One object serves one term. ControlPlane creates it when the local replica leads, calls
/// end_term() when the leadership is lost, and then destroys it. Between the loss and end_term(),
/// CatalogWriter refuses every proposal.
class Controller {
 public:
  Controller(const ShardContext& context, DutyTimer& duty, const CatalogFollower& follower,
             const ReplicaLifecycle& lifecycle, StoreClaims& claims, CatalogRecovery& recovery,
             const FloorGate& floor_gate);
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;

  TopicRequests& topics() { return topics_; }
  OperatorRequests& operations() { return operations_; }
  Balancer& balancer() { return balancer_; }
  ConfirmedReads& confirmed_reads() { return confirmed_; }
  size_t partitions_without_room() const { return room_.waiting(); }

  // ---- reports from brokers, including this one
  void on_registration(const wire::RegisterReport& report);
  void on_report(const wire::ReplicaReport& report);
  void on_members(const wire::GroupMembers& members);
  /// Null until the controller knows the whole log.
  RepairSupervisor* repairs();

  /// Responds to the requests that waited for this applied command.
  void on_command(const wire::catalog::Command& command);
  /// Proposes whatever is due. Runs on the DutyTimer.
  void lead();
  void expire_requests();
  void settle_deletions() { topics_.settle_deletions(); }
  /// Fails every waiting request.
  void end_term();
  /// Runs in every iteration, because a snapshot in progress holds up other commands.
  void shorten_log();

 private:
  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  const CatalogFollower& follower_;
  const ReplicaLifecycle& lifecycle_;
  StoreClaims& claims_;
  CatalogRecovery& recovery_;
  CatalogWriter writer_;
  ConfirmedReads confirmed_;
  Balancer balancer_;
  PartitionPlanner planner_;
  TopicRequests topics_;
  OperatorRequests operations_;
  BrokerRegistry registry_;
  CopyAdmission room_;
  ReplicaSupervisor supervisor_;
  RepairSupervisor repairs_;
  Time next_supervision_;
};

}  // namespace strandlog::broker
