// MachineWatch: notices a stalled disk, a full disk and a wrong clock on this machine.
#pragma once

#include <optional>

#include "base/metrics.h"
#include "broker/cluster/leadership_policy.h"
#include "broker/common/config.h"
#include "broker/common/counters.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/replication/disk_patience.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"
#include "store/store.h"

namespace strandlog::broker {

/// Reports each condition once as an event, and starts the reaction to it.
class MachineWatch {
 public:
  MachineWatch(const BrokerConfig& config, const Self& self, const Turn& turn, store::Store& store,
               Replicas& replicas, Peers& peers, PeerHealth& health, Metrics& metrics,
               EventReporter& reporter, LeadershipPolicy& policy)
      : config_(config),
        self_(self),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        peers_(peers),
        health_(health),
        metrics_(metrics),
        reporter_(reporter),
        policy_(policy),
        patience_(config.disk_stall_ms) {}

  /// Gives way to faster disks once this one has not responded for BrokerConfig::disk_stall_ms.
  void watch_disk();
  /// Call after giving the disk new work, so that its wait is measured from now.
  void note_disk_work() { patience_.look(turn_.now, store_.disk_lanes()); }
  /// When the group commit in progress was submitted.
  std::optional<Time> writing_since() const { return patience_.owes_round_since(); }
  void watch_space(bool is_near_budget);
  void watch_clock();

  bool is_stalled() const { return stalled_; }
  /// The disk has refused records within the last 5 s.
  bool is_full() const { return full_; }

 private:
  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  PeerHealth& health_;
  Metrics& metrics_;
  EventReporter& reporter_;
  LeadershipPolicy& policy_;
  DiskPatience patience_;
  bool stalled_ = false;
  /// Since the disk last went 20 s without one.
  uint64_t& recent_stalls_ = metrics_.counters[counter_name("disk_stalls_recent")];
  Time stall_shown_until_;
  Time first_stall_, last_stall_;  ///< of those that `recent_stalls_` counts
  Time next_resignation_;
  bool full_ = false;
  Time full_until_;
  std::optional<Time> skewed_since_;
  bool is_skew_reported_ = false;
};

}  // namespace strandlog::broker
