// Listeners: the ways into the broker, and the Dispatcher behind them.
#pragma once

#include "broker/api/admin.h"
#include "broker/api/forwarder.h"
#include "broker/api/inspector.h"
#include "broker/api/native_listener.h"
#include "broker/api/peer_listener.h"
#include "broker/kafka/listener.h"
#include "broker/view/service.h"

namespace strandlog::broker {

struct RepairServices;

/// Per broker.
struct Listeners : Service {
  struct Ports {
    Transport& transport;
    KafkaPort kafka;
  };

  Listeners(const ShardContext& context, const Ports& ports, Security& security,
            const Events& events, ClusterServices& cluster, PartitionServices& partitions,
            Coordinators& coordinators, RepairServices& repair);

  void tick() override;
  void on_event(const ReplicaEvent& event, const Replica* replica) override;
  void resume() override { kafka.respond(); }
  Time next_deadline() const override { return kafka.next_deadline(); }
  wire::ListConnectionsAnswer list_connections(const wire::ListConnectionsRequest& request);

  Admin admin;
  Dispatcher dispatcher;
  Forwarder forwarder;
  Inspector inspector;
  NativeListener native;
  PeerGate gate;
  PeerListener peer;
  Backend kafka_backend;
  KafkaListener kafka;
};

}  // namespace strandlog::broker
