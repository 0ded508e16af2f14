// LeaderAnnouncer: tells the other brokers which partitions this broker leads.
#pragma once

#include <vector>

#include "broker/catalog/leaders.h"
#include "broker/common/sweep.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

class LeaderAnnouncer {
 public:
  /// Each leadership is announced again at this interval, because a notice may be lost.
  static constexpr int64_t kRepeatMs = 5000;
  /// The interval in a cluster with this many Raft groups.
  static constexpr int64_t repeat_ms(size_t groups) {
    return kRepeatMs + Sweep<GroupId>::pass_ms(groups);
  }

  LeaderAnnouncer(const Self& self, const Turn& turn, Replicas& replicas, Peers& peers,
                  Leaders& leaders)
      : self_(self), turn_(turn), replicas_(replicas), peers_(peers), leaders_(leaders) {}

  /// The leader of the local replica's group has changed.
  void announce_leader(Uid uid);
  /// Sends every current leadership to a broker that has just begun a session.
  void greet(BrokerId broker) { peers_.leaders(broker, own_notices()); }
  /// Queues this turn's notices for all peers.
  void flush();

 private:
  bool is_own(const wire::LeaderNotice& notice) const {
    return notice.broker == self_.address.broker && notice.leader != Uid{};
  }
  std::vector<wire::LeaderNotice> own_notices() const;

  const Self& self_;
  const Turn& turn_;
  Replicas& replicas_;
  Peers& peers_;
  Leaders& leaders_;
  std::vector<wire::LeaderNotice> notices_;
  Sweep<GroupId> repeating_;
};

}  // namespace strandlog::broker
