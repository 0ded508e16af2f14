// Shard: one thread's event loop and all it owns: partitions, Raft groups, journal, connections.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "broker/api/admin.h"
#include "broker/catalog/catalog.h"
#include "broker/cluster/catalog_keeper.h"
#include "broker/cluster/copy_guard.h"
#include "broker/cluster/founding.h"
#include "broker/cluster/leader_transfers.h"
#include "broker/common/config.h"
#include "broker/coordinator/groups.h"
#include "broker/partition/fetch.h"
#include "broker/partition/list_offsets.h"
#include "broker/partition/produce.h"
#include "broker/partition/retention.h"
#include "broker/repair/cut_logs.h"
#include "broker/repair/mending.h"
#include "broker/repair/scrub.h"
#include "broker/replication/backlog.h"
#include "broker/replication/disk_patience.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/context.h"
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
                                             Events& told);

  /// One turn.
  void run_once();
  /// When the next turn is due even if nothing arrives.
  Time next_deadline() const;
  /// Starts a clean stop: hands leaderships over. stopped() tells when the process may end.
  void begin_stop();
  bool stopped() const;
  /// Set when the process must end at once. kStale: the store is an older copy, and nobody needs
  /// it; any other: the disk failed.
  const std::optional<Error>& failure() const { return failure_; }
  std::string state() const { return admin_.state(); }
  /// The cluster this broker belongs to once its journal says so for good; nil before.
  ClusterId cluster() const;
  /// The disk took no records a moment ago.
  bool is_full() const { return full_; }
  /// Whether what this broker once had, and lost or set aside, is with others as far as anybody can
  /// tell: its catalog is up to date, each partition has a leader that a majority heard a moment
  /// ago, none lacks a record, and nothing was ever given up (ADR 18).
  bool is_led_everywhere() const;
  /// Nor is any replica on its way, nor one of a topic lost.
  bool has_all_copies() const;
  uint32_t feature_level() const { return catalog_.feature_level(); }
  const ClusterClock& cluster_clock() const { return context_.clock; }
  /// The data directory is a copy, and not every replica's voters have confirmed it yet.
  bool is_unverified_copy() const { return copy_guard_.held() > 0 || !context_.outcast.empty(); }
  /// For figures of the process that `status` shows beside the shard's own.
  void set_counter(const std::string& name, uint64_t value) { metrics_.counters[name] = value; }

 private:
  Shard(const BrokerConfig& config, Self self, Clock& clock, Random& random, store::Store& store,
        store::StateStore& state, Transport& transport, Events& told);

  // ---- the turn, in order
  void receive();
  void finish_disk();
  void tick();
  void settle();
  void send();
  void submit();
  void expire();
  bool has_ended_all() const;
  void seal();

  void on_client(const NetEvent& event);
  void on_request(const ReplyTo& to, wire::Request& request, const std::vector<Bytes>& frames);
  void on_peer(const NetEvent& event);
  void compare_past(const wire::PeerMessage& message);
  void on_refusal(const wire::PeerMessage& reminder);
  bool is_doubled(const wire::PeerMessage& second);
  void refuse(const NetEvent& event, const wire::PeerMessage& message, const std::string& why);
  /// What a newer configuration of the catalog's group says of a broker's store.
  std::optional<StoreId> store_by_configuration(BrokerId broker) const;
  void learn_from_stranger(const wire::PeerMessage& message, const std::vector<Bytes>& frames);
  void take_catalog_entries(const wire::PeerMessage& message, const std::vector<Bytes>& frames,
                            size_t used);
  void on_peer_content(const wire::PeerMessage& message, const std::vector<Bytes>& frames);
  bool has_room_for(const Backlog::Item& next) const;
  void run_backlog();
  void act(const ReplicaEvent& event);
  void announce_leader(Uid uid);
  void watch_disk();
  void watch_space();
  void update_cluster_time();
  void watch_clock();
  void watch_copy();
  void give_way_to_space();
  bool is_active(BrokerId broker) const { return catalog_.wanted(broker) == wire::Wanted::kActive; }
  void hand_over();
  void drain();
  bool is_well(const raft::Member& member) const;
  void on_damage(const store::EntriesDamaged& event);
  void give_way();
  void give_way(Replica& replica);
  void join_cluster_if_founded();
  bool is_current_store(const wire::PeerMessage& message) const;
  void introduce(const wire::PeerMessage& message);
  void look_for_silent_brokers();
  /// What a broker says of itself, if it fits who speaks; null otherwise.
  const wire::RegisterReport* introduction(const wire::PeerMessage& message) const;
  void keep_remembered_stores();
  void announce_again();

  static constexpr const char* kOutcastNote = "outcast";

  BrokerConfig config_;
  Self self_;
  Clock& clock_;
  store::Store& store_;
  Transport& transport_;
  Metrics metrics_;
  uint64_t& told_dropped_ = metrics_.counters["peer_messages_dropped_total"];
  uint64_t& told_deferred_ = metrics_.counters["deferred_bytes"];  ///< set in each turn
  Catalog catalog_;
  Leaders leaders_;
  Peers peers_;
  Replicas replicas_;
  Context context_;
  CopyGuard copy_guard_{self_.address.broker, replicas_, catalog_};
  Founding founding_;
  CatalogKeeper keeper_;
  Produce produce_;
  Fetch fetch_;
  ListOffsets list_offsets_;
  Groups groups_;
  Admin admin_;
  Retention retention_;
  Scrub scrub_;
  CutLogs cut_logs_;
  Mending mending_;
  LeaderTransfers transfers_;
  std::vector<NetEvent> net_events_;
  std::vector<store::StoreEvent> store_events_;
  Backlog backlog_{config_.max_deferred_bytes};
  std::vector<wire::LeaderNotice> notices_;
  Time next_tick_;
  DiskPatience patience_;
  bool stalled_ = false;  ///< said so; until the disk answers
  bool full_ = false;     ///< the disk took no records a moment ago; said so
  Time full_until_;
  std::optional<Time> stop_deadline_;
  bool is_sealing_ = false;   ///< the last thing before it stops
  bool place_taken_ = false;  ///< said so
  std::optional<Time> skewed_since_;
  bool is_skew_reported_ = false;
  int64_t own_wall_ms_ = 0;  ///< of this turn
  /// Of two processes that speak as one broker, the second.
  struct Second {
    BootId boot;
    Time since, heard;  ///< without a long pause
    Time both;          ///< the first one was alive then
  };
  std::map<std::pair<BrokerId, StoreId>, Second> doubled_;
  std::map<std::pair<BrokerId, BootId>, std::string> refusals_;  ///< last reason told per process
  RoundNumber worth_telling_;    ///< the last durable round that held something of a replica
  bool rounds_to_keep_ = false;  ///< peers' durable rounds moved since they were journalled
  Time keep_rounds_at_;
  Time announce_again_at_;
  Time drains_again_at_;
  std::set<Uid> in_the_way_;  ///< could not read what somebody needs: another one should lead
  std::optional<Error> failure_;
};

}  // namespace strandlog::broker
