// Admin: metadata, partition descriptions and the broker's own figures.
#pragma once

#include <optional>
#include <string>

#include "base/broker_phase.h"
#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/cluster/copy_guard.h"
#include "broker/common/broker_state.h"
#include "broker/common/conditions.h"
#include "broker/common/events.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"
#include "store/store.h"

namespace strandlog::broker {

class ControlPlane;

class Admin {
 public:
  Admin(const Self& self, const Turn& turn, const BrokerState& broker_state, store::Store& store,
        Replicas& replicas, const Catalog& catalog, const PartitionLocator& locator,
        const PeerHealth& health, Metrics& metrics, const Events& events, ControlPlane& control,
        const CopyGuard& copy_guard, Conditions& conditions)
      : self_(self),
        turn_(turn),
        broker_state_(broker_state),
        store_(store),
        replicas_(replicas),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        metrics_(metrics),
        events_(events),
        control_(control),
        copy_guard_(copy_guard),
        conditions_(conditions) {}

  /// kTooLarge when it names more than wire::kMaxTopicsAsked topics.
  void handle(const ReplyTo& to, const wire::MetadataRequest& request, uint32_t deadline_ms,
              const TopicFilter& is_listed = {});
  void handle(const ReplyTo& to, const wire::DescribePartitionsRequest& request);
  void handle(const ReplyTo& to, const wire::StatusRequest& request);
  void handle(const ReplyTo& to, const wire::EventsRequest& request);
  /// Updates the conditions every few seconds, so that their events do not wait for a request.
  void tick();
  BrokerStage stage() const;
  wire::DescribePartitionsAnswer::Item describe(const wire::TopicPartition& where) const;

 private:
  /// The status without the counts that visit every replica.
  wire::StatusAnswer check_conditions();
  wire::StatusAnswer status();
  wire::MetadataAnswer::Topic describe(const CatalogTopic& topic) const;
  wire::MetadataAnswer::Partition describe(uint32_t number,
                                           const CatalogPartition& partition) const;
  /// The catalog's own group can be looked at like a topic.
  bool is_known(const std::string& name, uint32_t partitions) const;
  /// `why_unknown`: of topics that are not known here; without it they do not exist.
  void answer(const ReplyTo& to, const wire::MetadataRequest& request, const TopicFilter& is_listed,
              const std::optional<wire::WireError>& why_unknown);
  bool is_registered() const;  ///< this start of the broker is in the catalog it has
  bool knows_all(const wire::MetadataRequest& request) const;
  wire::WireError why_unknown() const;
  std::vector<wire::DescribePartitionsAnswer::Replica> conditions(
      const Replica& replica, const CatalogPartition& partition) const;

  const Self& self_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  Metrics& metrics_;
  const Events& events_;
  ControlPlane& control_;
  const CopyGuard& copy_guard_;
  Conditions& conditions_;
  Time next_check_;
};

}  // namespace strandlog::broker
