#include "broker/cluster/removal_gate.h"

#include <utility>
#include <vector>

namespace strandlog::broker {

bool RemovalGate::may_remove(const Replica& leader, const CatalogPartition& partition) {
  CHECK(partition.move.has_value());
  const CatalogMove move = partition.move.value_or(CatalogMove{});
  const wire::CatalogReplica* leaving = move.from == Uid{} ? nullptr : partition.find(move.from);
  if (leaving == nullptr || catalog_.is_lost(*leaving) || health_.is_faulty(*leaving)) return true;
  std::vector<wire::CatalogReplica> remaining = partition.copies_made();
  std::erase_if(remaining, [&](const wire::CatalogReplica& replica) {
    return replica == *leaving || catalog_.is_lost(replica) || health_.is_faulty(replica);
  });
  if (remaining.size() >= ReadBacks::kEnoughReplicas) return true;
  if (remaining.empty() || !leader.group->committed_in_term()) return false;

  Goal& goal = goals_[partition.group];
  if (goal.leaving != move.from) goal = {move.from, leader.commit};
  goal.is_current = true;
  bool are_verified = true;
  for (const wire::CatalogReplica& replica : remaining)
    are_verified &= is_verified(leader, partition, replica, goal.last);
  if (!are_verified || goal.is_final) return are_verified;
  // The first pass can take hours. A second one covers what was written meanwhile.
  goal.is_final = true;
  return std::exchange(goal.last, leader.commit) == leader.commit;
}

bool RemovalGate::is_verified(const Replica& leader, const CatalogPartition& partition,
                              const wire::CatalogReplica& replica, Index last) {
  const auto read = health_.read_backs().ask(replica);
  const bool is_corrupt = health_.is_mendable(replica, partition);
  if (is_corrupt || (!read && health_.read_backs().is_asked(replica.uid))) {
    conditions_.raise(condition_kind("replica-unverified"),
                      "keeps an old replica of " +
                          name_of(catalog_, {leader.spec.topic, leader.spec.partition}) +
                          ", because " + name_of(replica.broker) +
                          (is_corrupt ? " has corrupt entries" : " does not read its replica"));
  }
  return read && read->last >= last && !is_corrupt;
}

void RemovalGate::forget_others() {
  std::erase_if(goals_, [](const auto& one) { return !one.second.is_current; });
  for (auto& [group, goal] : goals_) goal.is_current = false;
}

}  // namespace strandlog::broker
