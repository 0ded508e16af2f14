// Steps of moves, by what the group's leader and the catalog know; see group_changes.h.
#include "broker/cluster/group_changes.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "base/version.h"
#include "broker/replication/raft_wire.h"
#include "broker/space/room.h"

namespace strandlog::broker {
namespace {

raft::Member member_of(const wire::CatalogReplica& replica) {
  return {replica.uid, replica.broker, replica.store};
}

bool has(const std::vector<raft::Member>& members, Uid uid) {
  return std::any_of(members.begin(), members.end(),
                     [&](const raft::Member& member) { return member.uid == uid; });
}

std::vector<raft::Member> without(std::vector<raft::Member> members, Uid uid) {
  std::erase_if(members, [uid](const raft::Member& member) { return member.uid == uid; });
  return members;
}

/// Whether it leads, knows what is committed, and has no change under way.
bool is_at_rest(const Replica& replica) {
  if (is_mutant(Mutant::kChangesOverlap)) return replica.leads();
  if (!replica.leads() || !replica.group->committed_in_term()) return false;
  const raft::Membership& now = replica.group->membership();
  return now.outgoing.empty() && now.index <= replica.group->commit();
}

bool is_known(const CatalogPartition& partition, const raft::Membership& now) {
  return partition.replicas.size() == now.voters.size() &&
         std::all_of(partition.replicas.begin(), partition.replicas.end(),
                     [&](const auto& replica) { return has(now.voters, replica.uid); });
}

}  // namespace

std::vector<wire::GroupMembers> GroupChanges::step() {
  std::vector<wire::GroupMembers> news;
  for (const wire::TopicPartition& where : catalog_.moving()) {
    const CatalogPartition& partition = *catalog_.partition(where);
    Replica* replica = replicas_.find(partition.group);
    if (!replica || !replica->leads()) continue;
    const raft::Membership& now = replica->group->membership();
    if (!is_known(partition, now)) {
      if (!is_at_rest(*replica)) continue;
      news.push_back({where, partition.creation, now.index, to_wire(now).voters});
    } else if (!partition.move->cancelled) {
      advance(*replica, partition);
    } else if (!now.learners.empty()) {
      change(*replica, now.voters, {});
    } else if (Uid newcomer = partition.move->to.uid; has(now.voters, newcomer)) {
      // After a loss it counted with the others.
      change(*replica, without(now.voters, newcomer), {});
    } else if (is_at_rest(*replica)) {
      news.push_back({where, partition.creation, now.index, to_wire(now).voters, newcomer});
    }
  }
  removals_.forget_others();
  return news;
}

void GroupChanges::advance(Replica& replica, const CatalogPartition& partition) {
  const CatalogMove& move = *partition.move;
  const raft::Membership& now = replica.group->membership();
  std::vector<raft::Member> voters = without(now.voters, move.from), learners;
  bool has_new_learner = false, are_all_ready = true;
  for (const wire::CatalogReplica& learner : move.learners()) {
    const bool is_made = partition.made.contains(learner.uid);
    if (is_made && has(now.voters, learner.uid)) continue;  // it has voted in a forced election
    // Neither the copy nor the learner's promotion goes ahead without reserved space.
    const bool is_ready =
        is_made &&
        (!purpose_of_copy(catalog_, health_, {replica.spec.topic, replica.spec.partition},
                          move.from, learner.broker) ||
         reservation_of(health_, learner.broker, learner.uid, false) == Reservation::kGranted);
    const bool is_member = has(now.learners, learner.uid);
    if (is_ready || is_member) learners.push_back(member_of(learner));
    has_new_learner |= is_ready && !is_member;
    are_all_ready &= is_ready;
  }
  if (has_new_learner) return change(replica, now.voters, std::move(learners));
  if (!are_all_ready) return;
  voters.insert(voters.end(), learners.begin(), learners.end());
  if (removals_.may_remove(replica, partition)) change(replica, std::move(voters), {});
}

// A member that this catalog has not minted yet: the group has long gone on, and this broker's
// catalog is older than that.
bool GroupChanges::knows_more(const Replica& replica) const {
  if (!replica.group) return false;
  const std::vector<raft::Member> all = replica.group->membership().all();
  return std::any_of(all.begin(), all.end(), [this](const raft::Member& member) {
    return member.uid >= catalog_.next_uid();
  });
}

std::vector<wire::GroupMembers> GroupChanges::tidy(Time now) {
  constexpr int64_t kTidyMs = 1000;
  std::vector<wire::GroupMembers> news;
  tidying_.start(now, kTidyMs, catalog_.shared_version());
  tidying_.step(now, [&](const Replica& replica) { return tidy(replica, news); });
  return news;
}

bool GroupChanges::tidy(const Replica& replica, std::vector<wire::GroupMembers>& news) {
  const Uid uid = replica.spec.uid;
  wire::TopicPartition where{replica.spec.topic, replica.spec.partition};
  const auto* partition = catalog_.partition(where);
  const bool has_losses = partition && !partition->written_off.empty();
  // The report of the new leader ends it.
  const bool gives_up_entries =
      has_losses && partition->written_off.contains(CatalogPartition::kMissingEntries);
  if (has_losses && partition->find(uid) && !knows_more(replica)) {
    std::vector<wire::CatalogReplica> left = partition->copies_made();
    const size_t lost = std::erase_if(
        left, [&](const auto& one) { return partition->written_off.contains(one.uid); });
    const auto is_truncated = [this](const auto& one) { return health_.is_truncated(one); };
    if (lost > 0 || !gives_up_entries) {
      replicas_.go_on_with(uid, left);
    } else if (left.size() > 1 && std::ranges::any_of(left, is_truncated)) {
      replicas_.give_up_missing_entries(uid, left);  // CutLogs does that for a sole replica
    }
  }
  if (!is_at_rest(replica)) return has_losses || replica.leads();
  if (!partition || partition->group != replica.spec.group || !partition->created)
    return has_losses;
  const raft::Membership& now = replica.group->membership();
  const uint64_t end = catalog_.feature_level() >= kLevelSalvage ? replica.high_watermark.value : 0;
  const Offset reached{end - end % kLossMarkerOffsets};
  if (!is_known(*partition, now) || gives_up_entries || reached > partition->offset_floor) {
    news.push_back({where, partition->creation, now.index, to_wire(now).voters, {}, reached});
  } else if (!partition->move && !now.learners.empty()) {
    change(*replicas_.find(uid), now.voters, {});
  } else {
    return has_losses;
  }
  return true;
}

// What is refused now is tried again: a newcomer that lags, a transfer under way.
void GroupChanges::change(Replica& replica, std::vector<raft::Member> voters,
                          std::vector<raft::Member> learners) {
  Index seen = replica.group->membership().index;
  auto changed = replicas_.change_membership(
      replica, {.seen = seen, .voters = std::move(voters), .learners = std::move(learners)});
  if (!changed.ok()) return;
  LOG(kInfo, "changing Raft membership", kv("topic", replica.spec.topic_name),
      kv("partition", replica.spec.partition), kv("configuration", *changed));
}

}  // namespace strandlog::broker
