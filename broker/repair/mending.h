// Mending: entries that a replica has and cannot read any more are written anew from another copy.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"
#include "store/store.h"

namespace strandlog::broker {

/// Brokers tell each other what they cannot read (ADR 17). Who has a copy of it sends that, unasked
/// and without Raft: a committed entry is the same everywhere. What cannot be mended so, for there
/// is too much of it, or its place is not known, or the disk refuses to read there, goes with its
/// replica, which is made anew.
///
/// What logs lack that damage cut is sent likewise; `CutLogs` asks for it and takes it. Used by the
/// shard's thread.
class Mending {
 public:
  Mending(const Turn& turn, store::Store& store, Replicas& replicas, Peers& peers,
          const Catalog& catalog, const PeerHealth& health, Metrics& metrics,
          EventReporter& reporter)
      : turn_(turn),
        store_(store),
        replicas_(replicas),
        peers_(peers),
        catalog_(catalog),
        health_(health),
        metrics_(metrics),
        reporter_(reporter) {}

  /// Sends what others lack, again and again, less and less often.
  void tick();
  void on_read(const store::ReadDone& event);
  /// Such entries from another broker, for a replica here.
  void on_entries(BrokerId from, const wire::RaftMessage& message,
                  const std::vector<Bytes>& frames);
  /// Found here: nothing is written there.
  void leave(Uid uid, Index first) { left_.insert({uid, first}); }

 private:
  struct Wanted {
    BrokerId broker;
    wire::DamagedEntries damage;
    Uid copy;             ///< the replica here
    bool is_cut = false;  ///< it lies behind the end of a log
  };
  struct Sending {
    Time next;
    int64_t wait_ms = 0;
  };
  const Replica* copy_for(Uid damaged);
  void send_in_turns(const Wanted& wanted, std::map<wire::DamagedEntries, Sending>& sent);
  void begin(const Wanted& wanted);
  void send(const Wanted& wanted, store::ReadResult result);
  void send_remnant(const Wanted& wanted);

  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  Metrics& metrics_;
  EventReporter& reporter_;
  std::map<uint64_t, Wanted> reads_;  ///< by ticket
  std::map<wire::DamagedEntries, Sending> sent_;
  std::set<std::pair<Uid, Index>> left_;     ///< cannot be mended here
  size_t looked_for_ = 0;                    ///< in this turn
  std::map<Uid, Uid> copies_;                ///< of this turn: which replica here has whose log
};

}  // namespace strandlog::broker
