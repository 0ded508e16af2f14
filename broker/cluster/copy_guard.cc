#include "broker/cluster/copy_guard.h"

#include "base/mutant.h"

namespace strandlog::broker {

void CopyGuard::hold_all() {
  if (is_mutant(Mutant::kCopyVotesAtOnce)) return;
  for (const auto& [uid, replica] : replicas_.all()) {
    replicas_.set_held(uid, true);
    held_.insert(uid);
  }
  tick();
}

void CopyGuard::on_confirmed(BrokerId broker) {
  if (!held_.empty()) confirmed_.insert(broker);
}

// A held replica receives no entries, so the catalog may know a newer configuration than its log.
std::set<BrokerId> CopyGuard::voters_of(const Replica& replica) const {
  std::set<BrokerId> brokers;
  const raft::Membership& members = replica.group->membership();
  const auto* partition = catalog_.stored_partition({replica.spec.topic, replica.spec.partition});
  if (partition != nullptr && partition->configuration > members.index) {
    for (const wire::CatalogReplica& voter : partition->replicas) brokers.insert(voter.broker);
    return brokers;
  }
  for (const raft::Member& member : members.all()) {
    if (members.is_voter(member.uid)) brokers.insert(member.broker);
  }
  return brokers;
}

void CopyGuard::tick() {
  awaited_.clear();
  std::erase_if(held_, [this](Uid uid) {
    const Replica* replica = replicas_.find(uid);
    if (replica == nullptr || replica->group == nullptr) return true;
    bool waits = false;
    for (const BrokerId broker : voters_of(*replica)) {
      if (broker == self_ || confirmed_.contains(broker)) continue;
      awaited_.insert(broker);
      waits = true;
    }
    if (!waits) replicas_.set_held(uid, false);
    return !waits;
  });
}

}  // namespace strandlog::broker
