// PeerGate: decides who sent a peer message, before anything in the message takes effect.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/metrics.h"
#include "broker/api/seed_opinions.h"
#include "broker/catalog/catalog.h"
#include "broker/cluster/founding.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

class ControlPlane;

/// Refuses other clusters, older software, stale data directories and second processes with the
/// same broker ID. It also finds out when this broker's own data directory is stale.
class PeerGate {
 public:
  enum class Sender {
    kRejected,  ///< nothing in the message counts
    kStranger,  ///< of this cluster, but the local catalog names another store for its ID
    kMember
  };

  PeerGate(const BrokerConfig& config, const Self& self, const Turn& turn,
           BrokerState& broker_state, store::Store& store, Replicas& replicas, Peers& peers,
           const Catalog& catalog, Metrics& metrics, EventReporter& reporter, Founding& founding,
           ControlPlane& control)
      : config_(config),
        self_(self),
        turn_(turn),
        broker_state_(broker_state),
        store_(store),
        replicas_(replicas),
        peers_(peers),
        catalog_(catalog),
        metrics_(metrics),
        reporter_(reporter),
        founding_(founding),
        control_(control) {}

  /// Loads what the journal remembers of peers. kCorruption if that cannot be read.
  Result<void> restore();
  /// Tells a refused sender why, on `link`. May complete this broker's bootstrap.
  Sender admit(LinkId link, const wire::PeerMessage& message);
  /// A message on an outgoing link: a seed names its cluster, or a peer has refused this broker.
  void on_response(LinkId link, const wire::PeerMessage& message);
  /// Stops a broker whose seeds contradict its cluster. Call it at startup, and at each tick.
  void watch_seeds();
  bool doubts_seeds() const {
    return seeds_.has_others() && !seeds_.is_confirmed(broker_state_.cluster);
  }
  /// The sender's store is the one that the catalog names for its broker ID.
  bool is_current_store(const wire::PeerMessage& message) const;
  /// The sender's registration, if it is consistent and its ID is free; otherwise null.
  const wire::RegisterReport* introduction(const wire::PeerMessage& message) const;
  /// Contacts unreachable brokers at their addresses in the catalog, and forgets removed ones.
  void look_for_silent_brokers();
  /// The catalog names the broker, or has invited it. Without a catalog, the initial brokers count.
  bool expects(BrokerId broker) const;
  /// Writes the peers' boots and durable group commits to the journal.
  void keep_remembered_stores();

 private:
  /// The later of two processes that use one broker ID.
  struct Second {
    BootId boot;
    Time since, heard;  ///< the span in which it spoke without a long pause
    Time both;          ///< the first process was still alive at this time
  };

  void on_refusal(const wire::PeerMessage& reminder);
  void compare_past(const wire::PeerMessage& message);
  bool is_replaced(const wire::PeerMessage& message) const;
  bool is_meant_for_another(const wire::PeerMessage& message) const;
  void refuse(LinkId link, const wire::PeerMessage& message, const std::string& why);
  bool is_doubled(const wire::PeerMessage& second);
  void introduce(const wire::PeerMessage& message);
  /// The broker's store according to a catalog configuration that is not applied yet.
  std::optional<StoreId> store_by_configuration(BrokerId broker) const;

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  const Catalog& catalog_;
  Metrics& metrics_;
  EventReporter& reporter_;
  Founding& founding_;
  ControlPlane& control_;
  SeedOpinions seeds_{config_};
  std::optional<Time> asks_seeds_since_;
  bool place_taken_ = false;  ///< the event has been reported
  std::map<std::pair<BrokerId, StoreId>, Second> doubled_;
  struct Refusal {
    std::string why;
    std::string client_address;  ///< empty until the process has sent it
  };
  std::map<std::pair<BrokerId, BootId>, Refusal> refusals_;  ///< the last one per process
  bool rounds_to_keep_ = false;  ///< peers' durable group commits have moved since the last write
  Time keep_rounds_at_;
};

}  // namespace strandlog::broker
