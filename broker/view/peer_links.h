// PeerLinks: which brokers reach each other, from this broker's sessions and its peers' reports.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

/// A broker that this one cannot reach may still serve clients. If a third broker reaches both, it
/// is their relay: it passes on leader notices and forwarded requests, but no Raft messages.
class PeerLinks {
 public:
  PeerLinks(const Self& self, const Replicas& replicas, const Catalog& catalog)
      : self_(self), replicas_(replicas), catalog_(catalog) {}

  /// Takes the report of a trusted peer's heartbeat.
  void observe(BrokerId peer, const std::optional<wire::LinkReport>& report);
  /// Call it several times a second.
  void update(Time now);
  void begin_stop() { own_.is_stopping = true; }
  const wire::LinkReport& own_report() const { return own_; }

  /// The broker itself if it is reachable, or else its relay. Nothing if it is down or cut off.
  std::optional<BrokerId> route_to(BrokerId broker) const;
  /// The brokers that only a relay reaches, each with its relay.
  const std::map<BrokerId, BrokerId>& relays() const { return relays_; }
  /// The reachable peers that do not reach `broker`.
  std::vector<BrokerId> peers_without(BrokerId broker) const;
  /// Its last heartbeat announced a clean stop.
  bool is_stopping(BrokerId broker) const;

 private:
  const Self& self_;
  const Replicas& replicas_;
  const Catalog& catalog_;
  wire::LinkReport own_;
  std::map<BrokerId, wire::LinkReport> reports_;
  std::map<BrokerId, Time> broken_since_;
  std::map<BrokerId, BrokerId> relays_;
};

}  // namespace strandlog::broker
