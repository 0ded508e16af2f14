// Shard: one thread's event loop and all it owns: partitions, Raft groups, journal, connections.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/broker_phase.h"
#include "base/env.h"
#include "broker/common/counters.h"
#include "broker/kafka/port.h"
#include "broker/security/security.h"
#include "broker/space/space_account.h"
#include "broker/view/lifetime_view.h"
#include "broker/view/service.h"
#include "broker/view/shard_context.h"

namespace strandlog::store {
class ObjectStore;
}

namespace strandlog::broker {

class ClusterServices;
class Inspector;
class JobPool;
class SourceNetwork;
class Worker;
struct Coordinators;
struct Listeners;
struct PartitionServices;
struct RepairServices;

/// Used by one thread. Never blocks: the caller waits for sockets and disk between turns.
class Shard {
 public:
  /// Restores every replica the store holds. kCorruption when what the journal holds about the
  /// cluster cannot be read. All references must outlive it; `told` has what happened before.
  static Result<std::unique_ptr<Shard>> open(const BrokerConfig& config, StoreId store_id,
                                             Clock& clock, Random& random, store::Store& store,
                                             store::StateStore& state_store, Transport& transport,
                                             Events& told, KafkaPort kafka_port = {},
                                             Worker* worker = nullptr, JobPool* pool = nullptr,
                                             store::ObjectStore* objects = nullptr,
                                             SourceNetwork* sources = nullptr);
  ~Shard();

  /// One turn.
  void run_once();
  /// When the next turn is due even if nothing arrives.
  Time next_deadline() const;
  /// Starts a clean stop: hands leaderships over. stopped() tells when the process may end.
  void begin_stop();
  bool is_stopping() const { return broker_state_.is_stopping; }
  bool stopped() const;
  /// Set when the process must end at once. kStale: the store is an older copy, and nobody needs
  /// it; any other: the disk failed.
  const std::optional<Error>& failure() const { return broker_state_.failure; }
  BrokerStage stage() const;
  /// The cluster this broker belongs to once its journal says so for good; nil before.
  ClusterId cluster() const;
  /// The disk took no records a moment ago.
  bool is_full() const;
  /// For the simulator; see Queues::find_broken_invariant().
  std::optional<std::string> check_queues();
  /// Whether what this broker once had, and lost or set aside, is with others as far as anybody can
  /// tell: its catalog is up to date, each partition has a leader that a majority heard a moment
  /// ago, none lacks a record, and nothing was ever given up (ADR 18).
  bool is_led_everywhere() const { return unled_groups() == std::set<GroupId>(); }
  /// The groups that lack such a leader. Nothing if one of the other conditions does not hold.
  std::optional<std::set<GroupId>> unled_groups() const;
  /// Nor is any replica on its way, nor one of a topic lost.
  bool has_all_copies() const;
  ReadBacks& read_backs() { return health_.read_backs(); }
  /// What it has stored names another broker. That is known from the first turn on.
  bool knows_other_members() const;
  bool has_moves() const { return !catalog_.moving().empty(); }
  uint32_t feature_level() const { return catalog_.feature_level(); }
  const Catalog& catalog() const { return catalog_; }
  const ClusterClock& cluster_clock() const { return turn_.clock; }
  /// The data directory is a copy, and not every replica's voters have confirmed it yet.
  bool is_unverified_copy() const;
  /// For the HTTP port. Call them between turns, and run a turn afterwards.
  InternalClient& internal_client() { return client_; }
  const Router& router() const { return context_.router; }
  const Inspector& inspector() const;
  /// For the HTTP port and the ZAP handler.
  Security& security() { return security_; }
  /// Every part reads this object. A reload of settings or keys may change it, between turns.
  BrokerConfig& config() { return config_; }
  /// For faults of the process around the event loop.
  Conditions& conditions() { return reporter_.conditions(); }
  /// For figures of the process that `status` shows beside the shard's own.
  void set_counter(const std::string& name, uint64_t value) { metrics_.counters[name] = value; }
  /// So that nothing advises a new cluster in its place.
  void set_quarantined_cluster(const ClusterId& cluster) {
    broker_state_.quarantined_cluster = cluster;
  }
  /// For `restore plan`.
  void add_quarantined(const GroupId& group, wire::QuarantinedLog log) {
    broker_state_.quarantined[group] = std::move(log);
  }
  void forget_quarantined(const GroupId& group) { broker_state_.quarantined.erase(group); }
  void forget_quarantined(const std::string& directory) {
    std::erase_if(broker_state_.quarantined,
                  [&](const auto& entry) { return entry.second.directory == directory; });
  }
  const Metrics& metrics() const { return metrics_; }

 private:
  Shard(const BrokerConfig& config, Self self, Clock& clock, Random& random, store::Store& store,
        store::StateStore& state, Transport& transport, Events& told, KafkaPort kafka_port,
        Worker* worker, JobPool* pool, store::ObjectStore* objects, SourceNetwork* sources);

  // ---- the turn, in order
  void receive();
  void finish_disk();
  void tick();
  void settle();
  void send();
  void submit();
  bool has_ended_all() const;
  void seal();

  void on_read(const store::ReadDone& event);
  void on_damage(const store::EntriesDamaged& event);
  void watch_space();
  void accept_invitation();

  // Each member takes references to earlier ones only.
  BrokerConfig config_;
  Self self_;
  Clock& clock_;
  Random& random_;
  store::Store& store_;
  store::StateStore& state_store_;
  Transport& transport_;
  Events& events_;
  Turn turn_{config_.max_clock_skew_ms};
  BrokerState broker_state_;
  Metrics metrics_;
  Catalog catalog_;
  Leaders leaders_;
  Peers peers_{self_, transport_};
  Replicas replicas_{config_, store_, peers_, random_};
  EventReporter reporter_{turn_, store_, events_};
  PeerHealth health_{self_, replicas_, catalog_};
  PartitionLocator locator_{self_, turn_, replicas_, catalog_, leaders_, health_.links()};
  InternalClient client_;
  Scheduler scheduler_;  ///< of the router's tasks
  const ShardContext context_{config_,
                              self_,
                              broker_state_,
                              catalog_,
                              leaders_,
                              health_,
                              state_store_,
                              turn_,
                              random_,
                              store_,
                              replicas_,
                              peers_,
                              locator_,
                              metrics_,
                              reporter_,
                              client_,
                              Router(turn_, locator_, client_, scheduler_)};
  SpaceAccount space_{config_, self_,    turn_,   store_,  replicas_,
                      peers_,  catalog_, health_, metrics_};
  LifetimeView lifetimes_{context_};
  Security security_{config_, turn_, broker_state_, catalog_, transport_, metrics_, reporter_};

  // ---- all other parts, in groups whose headers only shard.cc needs
  std::unique_ptr<ClusterServices> cluster_;
  std::unique_ptr<PartitionServices> partitions_;
  std::unique_ptr<RepairServices> repair_;
  std::unique_ptr<Coordinators> coordinators_;
  std::unique_ptr<Listeners> listeners_;
  std::vector<Service*> services_;          ///< in the order of their timers
  std::vector<Service*> catalog_services_;  ///< those whose timers also run below the floor level

  // ---- the loop's own state
  uint64_t& told_dropped_ = metrics_.counters[counter_name("peer_messages_dropped_total")];
  uint64_t& raft_messages_ = metrics_.counters[counter_name("raft_messages_sent_total")];
  uint64_t& told_deferred_ =
      metrics_.counters[counter_name("deferred_bytes")];  ///< set in each turn
  Histogram& journal_write_us_ = metrics_.histograms[kJournalWriteHistogram];
  std::vector<NetEvent> net_events_;
  std::vector<store::StoreEvent> store_events_;
  Time next_progress_record_;
  Time next_tick_;
  std::optional<Time> stop_deadline_;
  bool is_sealing_ = false;     ///< the last thing before it stops
  bool is_wound_down_ = false;  ///< only the seal is left to write
  RoundNumber worth_telling_;   ///< the last durable round that held something of a replica
};

}  // namespace strandlog::broker
