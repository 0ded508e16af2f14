// Shard: one thread's event loop and all it owns: partitions, Raft groups, journal, connections.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "broker/api/inspector.h"
#include "broker/api/internal_client.h"
#include "broker/api/native_listener.h"
#include "broker/api/peer_listener.h"
#include "broker/cluster/machine_watch.h"
#include "broker/kafka/listener.h"
#include "broker/repair/scrub.h"
#include "broker/space/space_account.h"
#include "store/store.h"

namespace strandlog::broker {

/// Used by one thread. Never blocks: the caller waits for sockets and disk between turns.
class Shard {
 public:
  /// Restores every replica the store holds. kCorruption when what the journal holds about the
  /// cluster cannot be read. All references must outlive it; `told` has what happened before.
  static Result<std::unique_ptr<Shard>> open(const BrokerConfig& config, StoreId store_id,
                                             Clock& clock, Random& random, store::Store& store,
                                             store::StateStore& state_store, Transport& transport,
                                             Events& told, KafkaPort kafka_port = {},
                                             Worker* worker = nullptr);

  /// One turn.
  void run_once();
  /// When the next turn is due even if nothing arrives.
  Time next_deadline() const;
  /// Starts a clean stop: hands leaderships over. stopped() tells when the process may end.
  void begin_stop();
  bool stopped() const;
  /// Set when the process must end at once. kStale: the store is an older copy, and nobody needs
  /// it; any other: the disk failed.
  const std::optional<Error>& failure() const { return broker_state_.failure; }
  std::string state() const { return admin_.state(); }
  /// The cluster this broker belongs to once its journal says so for good; nil before.
  ClusterId cluster() const;
  /// The disk took no records a moment ago.
  bool is_full() const { return machine_.is_full(); }
  /// Whether what this broker once had, and lost or set aside, is with others as far as anybody can
  /// tell: its catalog is up to date, each partition has a leader that a majority heard a moment
  /// ago, none lacks a record, and nothing was ever given up (ADR 18).
  bool is_led_everywhere() const;
  /// Nor is any replica on its way, nor one of a topic lost.
  bool has_all_copies() const;
  bool has_moves() const { return !catalog_.moving().empty(); }
  uint32_t feature_level() const { return catalog_.feature_level(); }
  const Catalog& catalog() const { return catalog_; }
  const ClusterClock& cluster_clock() const { return turn_.clock; }
  /// The data directory is a copy, and not every replica's voters have confirmed it yet.
  bool is_unverified_copy() const {
    return copy_guard_.held() > 0 || !broker_state_.outcast.empty();
  }
  /// For the HTTP port. Call them between turns, and run a turn afterwards.
  InternalClient& internal_client() { return internal_client_; }
  const Inspector& inspector() const { return inspector_; }
  /// For the HTTP port and the ZAP handler.
  Security& security() { return security_; }
  /// Every part reads this object. Only a reload of settings or keys may change it, between turns.
  BrokerConfig& config() { return config_; }
  /// For figures of the process that `status` shows beside the shard's own.
  void set_counter(const std::string& name, uint64_t value) { metrics_.counters[name] = value; }

 private:
  Shard(const BrokerConfig& config, Self self, Clock& clock, Random& random, store::Store& store,
        store::StateStore& state, Transport& transport, Events& told, KafkaPort kafka_port,
        Worker* worker);

  // ---- the turn, in order
  void receive();
  void finish_disk();
  void tick();
  void settle();
  void run_transactions();
  void send();
  void submit();
  void expire();
  bool has_ended_all() const;
  void seal();

  void on_read(const store::ReadDone& event);
  void on_damage(const store::EntriesDamaged& event);
  void act(const ReplicaEvent& event);
  void watch_copy();
  void send_own(OutgoingRequest request);

  // Each member takes references to earlier ones only.
  BrokerConfig config_;
  Self self_;
  Clock& clock_;
  Random& random_;
  store::Store& store_;
  store::StateStore& state_store_;
  Transport& transport_;
  Events& events_;
  Worker* worker_;
  Turn turn_{config_.max_clock_skew_ms};
  BrokerState broker_state_;
  Metrics metrics_;
  Catalog catalog_;
  Leaders leaders_;
  Peers peers_{self_, transport_};
  Replicas replicas_{config_, store_, peers_, random_};
  EventReporter reporter_{turn_, store_, events_};
  PeerHealth health_{self_, replicas_, catalog_};
  PartitionLocator locator_{self_, turn_, replicas_, catalog_, leaders_};
  const ShardContext context_{config_,   self_,        broker_state_, catalog_, leaders_,
                              health_,   state_store_, turn_,         random_,  store_,
                              replicas_, peers_,       locator_,      metrics_, reporter_};
  SpaceAccount space_{config_, self_,    turn_,   store_,  replicas_,
                      peers_,  catalog_, health_, metrics_};
  Security security_{config_, turn_, broker_state_, catalog_, transport_, metrics_, reporter_};

  // ---- the cluster
  CopyGuard copy_guard_{self_.address.broker, replicas_, catalog_};
  Founding founding_{self_, turn_, broker_state_, store_, random_, reporter_};
  ControlPlane control_{context_};
  LeaderAnnouncer announcer_{self_, turn_, replicas_, peers_, leaders_};
  LeadershipPolicy policy_{self_, turn_, broker_state_, replicas_, catalog_, health_};
  LeaderTransfers transfers_{config_, self_, turn_, replicas_, catalog_, locator_, health_};
  MachineWatch machine_{config_, self_,   turn_,    store_,    replicas_,
                        peers_,  health_, metrics_, reporter_, policy_};

  // ---- partitions and groups
  ProducerIds producer_ids_{self_, catalog_};
  Produce produce_{config_,  producer_ids_, turn_,   store_,  replicas_,
                   catalog_, locator_,      health_, metrics_};
  Fetch fetch_{config_, turn_, store_, replicas_, locator_, health_, metrics_};
  ListOffsets list_offsets_{config_, turn_, store_, replicas_, locator_, health_};
  TimeIndex time_index_{turn_, store_, state_store_, replicas_};
  TimeLookups time_lookups_{config_, turn_, store_, replicas_, locator_, health_, time_index_};
  Retention retention_{config_,  self_,    turn_,   broker_state_, store_,   replicas_,
                       catalog_, locator_, health_, metrics_,      reporter_};
  CoordinatorLogs logs_{context_};
  Groups groups_{config_, turn_, random_, replicas_, catalog_, logs_};

  Compactor compactor_{{config_, turn_, store_, replicas_, catalog_, health_, space_, metrics_},
                       locator_,
                       reporter_,
                       worker_};
  RequestOutbox outbox_;
  TransactionCoordinator transactions_{config_,       turn_,   catalog_, locator_, logs_,
                                       producer_ids_, outbox_, metrics_, reporter_};

  // ---- repair
  Scrub scrub_{config_, self_, turn_, store_, reporter_};
  CutLogs cut_logs_{turn_, store_, replicas_};
  Mending mending_{turn_, store_, replicas_, peers_, catalog_, health_, metrics_, reporter_};

  // ---- requests and peer messages
  Admin admin_{self_,    turn_,   broker_state_, store_,  replicas_, catalog_,
               locator_, health_, metrics_,      events_, control_,  copy_guard_};
  AppendQueue appends_{config_, turn_, broker_state_, store_, replicas_, metrics_, produce_};
  TransactionGate transaction_gate_{config_,  turn_,    catalog_, locator_,
                                    appends_, produce_, groups_,  outbox_};
  Dispatcher dispatcher_{
      self_,      turn_,         broker_state_,    catalog_,   metrics_,      founding_,
      control_,   appends_,      produce_,         fetch_,     list_offsets_, time_lookups_,
      retention_, groups_,       admin_,           transfers_, locator_,      security_,
      compactor_, transactions_, transaction_gate_};
  Forwarder forwarder_{self_, turn_, peers_, health_, dispatcher_};
  InternalClient internal_client_{self_, dispatcher_, forwarder_};
  Inspector inspector_{self_,    broker_state_, replicas_, catalog_,
                       locator_, health_,       metrics_,  admin_};
  NativeListener native_listener_{turn_,    broker_state_, transport_,
                                  metrics_, security_,     dispatcher_};
  PeerGate gate_{config_, self_,    turn_,    broker_state_, store_,    replicas_,
                 peers_,  catalog_, metrics_, reporter_,     founding_, control_};
  PeerListener peer_listener_{self_,
                              turn_,
                              replicas_,
                              peers_,
                              catalog_,
                              locator_,
                              health_,
                              metrics_,
                              gate_,
                              control_,
                              copy_guard_,
                              announcer_,
                              appends_,
                              cut_logs_,
                              mending_,
                              forwarder_,
                              security_.authenticator};
  Backend kafka_backend_{config_,  turn_,       broker_state_, random_,   catalog_, metrics_,
                         control_, dispatcher_, forwarder_,    security_, health_};
  KafkaListener kafka_listener_;

  // ---- the loop's own state
  uint64_t& told_dropped_ = metrics_.counters["peer_messages_dropped_total"];
  uint64_t& told_deferred_ = metrics_.counters["deferred_bytes"];  ///< set in each turn
  std::vector<NetEvent> net_events_;
  std::vector<store::StoreEvent> store_events_;
  Time next_tick_;
  std::optional<Time> stop_deadline_;
  bool is_sealing_ = false;    ///< the last thing before it stops
  RoundNumber worth_telling_;  ///< the last durable round that held something of a replica
};

}  // namespace strandlog::broker
