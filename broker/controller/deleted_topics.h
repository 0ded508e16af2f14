// What the controller decides about topics that can still be undeleted (ADR 35).
#pragma once

#include <vector>

#include "broker/cluster/replica_lifecycle.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Beyond this, the topics that were deleted first are purged early.
constexpr size_t kMaxDeletedPartitions = 10'000;

/// kNotFound if no such topic is kept, and kConflict if its name is in use.
Result<wire::catalog::ChangeDeletion> plan_undeletion(const Catalog& catalog,
                                                      const wire::UndeleteTopicRequest& request);

/// kBusy while the brokers that have not applied the deletion of a topic with this name hold a
/// majority of one of its partitions. They could acknowledge records that are meant for a new one.
Result<void> check_former_topics_are_fenced(const Catalog& catalog, const PeerHealth& health,
                                            const std::string& name);

/// For the topics whose grace period is over, or whose replicas are in a broker's way.
std::vector<wire::catalog::ChangeDeletion> plan_purges(const BrokerConfig& config,
                                                       const Catalog& catalog,
                                                       const PeerHealth& health,
                                                       const ReplicaLifecycle& lifecycle);

}  // namespace strandlog::broker
