#include "broker/cluster/survivor_recovery.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr int64_t kSurvivorCheckMs = 1000;
}  // namespace

std::vector<wire::SurvivorReport> SurvivorRecovery::tick(Time now) {
  std::vector<wire::SurvivorReport> reports;
  sweep_.start(now, kSurvivorCheckMs, catalog_.shared_version());
  sweep_.step(now, [&](const Replica& replica) { return visit(replica, reports); });
  return reports;
}

bool SurvivorRecovery::visit(const Replica& replica, std::vector<wire::SurvivorReport>& reports) {
  const Uid uid = replica.spec.uid;
  const wire::TopicPartition where{replica.spec.topic, replica.spec.partition};
  const CatalogPartition* partition = catalog_.partition(where);
  if (partition == nullptr || !partition->created || where == kCatalogPartition) return false;
  if (replica.group && replica.group->membership().awaits_voter) {
    await_voter(replica, *partition);
    return true;
  }
  const auto& voters = partition->replicas;
  if (voters.size() != 2 || !partition->written_off.empty()) return false;
  const wire::CatalogReplica& own = voters[0].uid == uid ? voters[0] : voters[1];
  const wire::CatalogReplica& other = voters[0].uid == uid ? voters[1] : voters[0];
  if (own.uid != uid || catalog_.is_lost(own) || !catalog_.is_lost(other)) return false;
  // The evidence holds only for this process, so it is needed again after the decision.
  if (const std::string doubt = doubt_about(replica, *partition, other); !doubt.empty()) {
    reporter_.conditions().raise(condition_kind("repair-needs-operator"),
                                 "cannot prove that its replica of " + name_of(catalog_, where) +
                                     " is complete, because " + doubt +
                                     ": run `strandlog restore force`");
  } else if (partition->barred == other.uid) {
    replicas_.continue_alone(uid);
  } else {
    reports.push_back(
        {where, partition->creation, uid, other.uid, health_.sessions().witness_for(other.store)});
  }
  return true;
}

std::string SurvivorRecovery::doubt_about(const Replica& replica, const CatalogPartition& partition,
                                          const wire::CatalogReplica& lost) const {
  if (!replica.group || replica.stored->is_short()) return "corruption has truncated it";
  if (health_.is_damaged(*partition.find(replica.spec.uid))) return "it has corrupt entries";
  if (replica.is_held) return "its data directory is a copy";
  // While the partition grows or moves, two other replicas can commit without this one.
  const raft::Membership& members = replica.group->membership();
  const bool is_pair = members.all().size() == 2 && members.outgoing.empty() &&
                       members.is_voter(replica.spec.uid) && members.is_voter(lost.uid);
  if (!is_pair || partition.move) return "its replicas were changing";
  if (!health_.sessions().has_met(lost.store)) return "it has restarted since the loss";
  if (health_.sessions().witness_for(lost.store) == BrokerId{})
    return "no third broker witnessed the loss";
  return "";
}

// An operator may lower the replication factor instead of waiting for the new replica. A catalog
// that this process has not registered in yet may be so old that it still has that factor.
void SurvivorRecovery::await_voter(const Replica& replica, const CatalogPartition& partition) {
  if (!replica.leads() || !broker_state_.is_registered) return;
  if (partition.copies > 1 || partition.replicas.size() > 1) {
    if (!catalog_.moving().empty()) return;
    const std::string& topic = replica.spec.topic_name;
    return reporter_.conditions().raise(condition_kind("repair-needs-operator"),
                                        "refuses records for " + topic + "/" +
                                            std::to_string(replica.spec.partition) +
                                            ", because no broker can take its second replica: add "
                                            "one, or run `strandlog topic set-replicas " +
                                            topic + " -r 1`");
  }
  const raft::Membership& now = replica.group->membership();
  (void)replicas_
      .change_membership(*replicas_.find(replica.spec.uid),
                         {now.index, now.voters, now.learners, true})
      .ok();
}

}  // namespace strandlog::broker
