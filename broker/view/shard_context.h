// ShardContext: the state of one event loop that its groups of parts share.
#pragma once

#include "base/env.h"
#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/catalog/leaders.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/internal_client.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"
#include "broker/view/router.h"
#include "store/state/state_store.h"
#include "store/store.h"

namespace strandlog::broker {

/// For the classes that build and connect other parts. A handler takes only the references that it
/// uses, so that its constructor shows what it can change.
struct ShardContext {
  // ---- per broker
  const BrokerConfig& config;
  const Self& self;
  BrokerState& broker_state;
  Catalog& catalog;
  Leaders& leaders;
  PeerHealth& health;
  store::StateStore& state_store;
  // ---- per thread
  Turn& turn;
  Random& random;
  store::Store& store;
  Replicas& replicas;
  Peers& peers;
  PartitionLocator& locator;
  Metrics& metrics;
  EventReporter& reporter;
  InternalClient& client;
  Router router;
};

}  // namespace strandlog::broker
