// BrokerRegistry: the controller's record of brokers and of the cluster's feature level.
#pragma once
#include "broker/catalog/catalog.h"
#include "broker/cluster/floor_gate.h"
#include "broker/common/event_reporter.h"
#include "broker/controller/catalog_writer.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

class BrokerRegistry {
 public:
  BrokerRegistry(const Self& self, Replicas& replicas, const Catalog& catalog,
                 const PeerHealth& health, EventReporter& reporter, CatalogWriter& writer,
                 const FloorGate& floor_gate)
      : self_(self),
        replicas_(replicas),
        catalog_(catalog),
        health_(health),
        reporter_(reporter),
        writer_(writer),
        floor_gate_(floor_gate) {}

  /// Proposes a registration that StoreClaims has accepted, if it changes the catalog.
  void on_registration(const wire::RegisterReport& report);
  /// Proposes the next feature level once every broker supports it, or FloorGate asks for it.
  void raise_feature_level();
  /// Removes leaving brokers that hold no replica.
  void forget_brokers();

 private:
  const Self& self_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  EventReporter& reporter_;
  CatalogWriter& writer_;
  const FloorGate& floor_gate_;
  uint32_t proposed_level_ = 0;
};

}  // namespace strandlog::broker
