#include "broker/cluster/leader_announcer.h"

#include <utility>

namespace strandlog::broker {

// What this replica knows of its group's leader; told to the others only by the leader itself.
void LeaderAnnouncer::announce_leader(Uid uid) {
  const Replica* replica = replicas_.find(uid);
  // One that was replaced may have come back with an old disk: it does not speak for its group.
  if (!replica || replicas_.find(replica->spec.group) != replica) return;
  wire::LeaderNotice notice{replica->spec.group, {}, {}, {}};
  const auto* known = leaders_.find(notice.group);
  if (replica->group) {
    notice.term = replica->group->term();
    notice.leader = replica->group->leader();
    const raft::Member* leader = replica->group->membership().find(notice.leader);
    if (leader) notice.broker = leader->broker;
    // One that removed itself leads until that is committed.
    if (notice.leader == uid) notice.broker = self_.address.broker;
    if (notice.leader != Uid{} && notice.broker == BrokerId{})
      return;  // it says itself where it is
  } else if (known) {
    notice.term = known->term;  // out of service: an end of what was announced, at most
  }
  if (notice.leader == Uid{}) {
    if (!known || known->term > notice.term || known->broker != self_.address.broker) return;
    notice.broker = self_.address.broker;
  }
  if (replica->group && replica->leads()) {
    notice.out_of_sync = replica->group->out_of_sync();
    leaders_.hear(notice, turn_.now);
  } else {
    leaders_.learn(notice);
  }
  if (notice.broker == self_.address.broker) notices_.push_back(notice);
}

std::vector<wire::LeaderNotice> LeaderAnnouncer::own_notices() const {
  std::vector<wire::LeaderNotice> own;
  for (const auto& [group, notice] : leaders_.all()) {
    if (is_own(notice)) own.push_back(notice);
  }
  return own;
}

void LeaderAnnouncer::flush() {
  repeating_.start(turn_.now, kRepeatMs);
  repeating_.step(turn_.now, leaders_.all(),
                  [this](const GroupId&, const wire::LeaderNotice& notice) {
                    if (is_own(notice)) notices_.push_back(notice);
                  });
  if (!notices_.empty()) peers_.leaders(std::exchange(notices_, {}));
}

}  // namespace strandlog::broker
