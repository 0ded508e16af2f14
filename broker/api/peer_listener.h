// PeerListener: decodes messages from other brokers and routes their contents.
#pragma once

#include <vector>

#include "broker/api/forwarder.h"
#include "broker/api/peer_gate.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

class AppendQueue;
class CopyGuard;
class CutLogs;
class LeaderAnnouncer;
class Mending;
struct RepairServices;

/// Only what the PeerGate admits takes effect.
class PeerListener {
 public:
  PeerListener(const ShardContext& context, Authenticator& authenticator, PeerGate& gate,
               ClusterServices& cluster, AppendQueue& appends, RepairServices& repair,
               Forwarder& forwarder);

  /// A message from the peer port, or any event of an outgoing link.
  void on_event(const NetEvent& event);

 private:
  void on_member(const wire::PeerMessage& message);
  void route_contents(const wire::PeerMessage& message, const std::vector<Bytes>& frames);
  void relay_notices(const wire::PeerMessage& message);
  void respond_to_check(const wire::PeerMessage& message);
  /// The follower's topic is deleted, and its leader's broker does not know that.
  bool misses_deletion(BrokerId leader, Uid follower) const;
  void learn_from_stranger(const wire::PeerMessage& message, const std::vector<Bytes>& frames);
  void take_catalog_entries(const wire::PeerMessage& message, const std::vector<Bytes>& frames,
                            size_t used);

  const BrokerConfig& config_;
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
