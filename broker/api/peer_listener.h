// PeerListener: decodes messages from other brokers and routes their contents.
#pragma once

#include <vector>

#include "base/metrics.h"
#include "broker/api/append_queue.h"
#include "broker/api/forwarder.h"
#include "broker/api/peer_gate.h"
#include "broker/catalog/catalog.h"
#include "broker/cluster/copy_guard.h"
#include "broker/cluster/leader_announcer.h"
#include "broker/common/turn.h"
#include "broker/controller/control_plane.h"
#include "broker/repair/cut_logs.h"
#include "broker/repair/mending.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Only what the PeerGate admits takes effect.
class PeerListener {
 public:
  PeerListener(const Self& self, Turn& turn, Replicas& replicas, Peers& peers,
               const Catalog& catalog, PartitionLocator& locator, PeerHealth& health,
               Metrics& metrics, PeerGate& gate, ControlPlane& control, CopyGuard& copy_guard,
               LeaderAnnouncer& announcer, AppendQueue& appends, CutLogs& cut_logs,
               Mending& mending, Forwarder& forwarder, Authenticator& authenticator)
      : self_(self),
        turn_(turn),
        replicas_(replicas),
        peers_(peers),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        metrics_(metrics),
        gate_(gate),
        control_(control),
        copy_guard_(copy_guard),
        announcer_(announcer),
        appends_(appends),
        cut_logs_(cut_logs),
        mending_(mending),
        forwarder_(forwarder),
        authenticator_(authenticator) {}

  /// A message from the peer port, or any event of an outgoing link.
  void on_event(const NetEvent& event);

 private:
  void on_member(const wire::PeerMessage& message);
  void route_contents(const wire::PeerMessage& message, const std::vector<Bytes>& frames);
  void learn_from_stranger(const wire::PeerMessage& message, const std::vector<Bytes>& frames);
  void take_catalog_entries(const wire::PeerMessage& message, const std::vector<Bytes>& frames,
                            size_t used);

  const Self& self_;
  Turn& turn_;
  Replicas& replicas_;
  Peers& peers_;
  const Catalog& catalog_;
  PartitionLocator& locator_;
  PeerHealth& health_;
  Metrics& metrics_;
  PeerGate& gate_;
  ControlPlane& control_;
  CopyGuard& copy_guard_;
  LeaderAnnouncer& announcer_;
  AppendQueue& appends_;
  CutLogs& cut_logs_;
  Mending& mending_;
  Forwarder& forwarder_;
  Authenticator& authenticator_;
  Time next_refusal_log_;
};

}  // namespace strandlog::broker
