// Catalog: the transitions of replica moves.
#include <algorithm>
#include <utility>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

std::vector<wire::CatalogReplica> CatalogMove::learners() const {
  std::vector<wire::CatalogReplica> all;
  if (to.uid != Uid{}) all.push_back(to);
  if (second) all.push_back(*second);
  return all;
}

const wire::CatalogReplica* CatalogMove::learner(Uid uid) const {
  if (uid != Uid{} && to.uid == uid) return &to;
  return second && second->uid == uid ? &*second : nullptr;
}

bool Catalog::accepts_second(const wire::catalog::MoveReplica& command,
                             const CatalogPartition& partition) const {
  if (!command.second) return true;
  const wire::CatalogReplica& second = *command.second;
  return partition.replicas.size() == 1 && command.from == Uid{} && second.uid > command.to.uid &&
         !is_lost(second) && second.store != command.to.store &&
         second.store != partition.replicas.front().store;
}

bool Catalog::has_dead_move(const CatalogPartition& partition) const {
  return feature_level_ >= kLevelSalvage && partition.move && partition.move->cancelled &&
         std::ranges::all_of(partition.move->learners(), [&](const auto& learner) {
           return is_lost(learner) || !partition.made.contains(learner.uid);
         });
}

// One at a time for a partition.
void Catalog::apply_one(const wire::catalog::MoveReplica& command) {
  CatalogPartition* partition = find(command.where);
  if (!partition || partition->creation != command.creation || !partition->created) return;
  if (command.held_until_ms != 0 && has_dead_move(*partition)) {
    // The learners may have become voters, so their stores must not return.
    for (const wire::CatalogReplica& learner : partition->move->learners()) {
      if (partition->made.contains(learner.uid)) written_off_.insert(learner.store);
    }
    drop_move(command.where, *partition);
  }
  if (partition->move) return;
  bool comes = command.to.uid != Uid{};
  if (comes && (command.to.uid < next_uid_ || is_lost(command.to))) return;
  if (!comes && partition->replicas.size() < 2) return;
  bool goes = comes && command.from == Uid{};
  for (const auto& replica : partition->replicas) {
    if (replica.uid == command.from) {
      goes = true;
    } else if (replica.store == command.to.store) {
      return;  // one replica a store
    }
  }
  if (!goes || !accepts_second(command, *partition)) return;
  partition->move = {command.to, command.from, false, command.second};
  partition->written_off.erase(CatalogPartition::kMissingEntries);  // that replica may be lost now
  if (comes) next_uid_ = command.second.value_or(command.to).uid.plus(1);
  const bool is_rebuild = partition->on(command.to.broker) != nullptr;
  const bool is_manual = command.held_until_ms != 0;
  if (comes && !is_rebuild &&
      (is_manual || std::ranges::count(partition->assigned, command.to.broker) == 0)) {
    partition->clear_assignment();
  }
  if (comes && !is_rebuild && feature_level() >= kLevelSalvage)
    partition->is_relocated = !is_manual;
  partition->held_until_ms = std::max(partition->held_until_ms, command.held_until_ms);
  note_move(command.where, *partition);
}

void Catalog::apply_one(const wire::catalog::CancelMove& command) {
  CatalogPartition* partition = find(command.where);
  if (!partition || partition->creation != command.creation) return;
  const auto& move = partition->move;
  if (!move || (move->to.uid != command.to && move->learner(command.to) == nullptr)) return;
  cancel(command.where, *partition);
}

// Who was never made cannot be in the group. Others may vote already, needed for a majority even
// when they are lost: of those the group has to say it.
void Catalog::cancel(const wire::TopicPartition& where, CatalogPartition& partition) {
  if (partition.copies_made().size() == partition.replicas.size())
    return drop_move(where, partition);
  partition.move->cancelled = true;
  changes_.partitions.insert(where);
}

void Catalog::drop_move(const wire::TopicPartition& where, CatalogPartition& partition) {
  for (const wire::CatalogReplica& learner : partition.move->learners()) {
    partition.made.erase(learner.uid);
    doom(where.topic, learner);
  }
  partition.move.reset();
  note_move(where, partition);
}

// The group has the last word on who votes in it; the catalog repeats it, in order.
void Catalog::apply_one(const wire::GroupMembers& command) {
  CatalogPartition* partition = find(command.where);
  if (!partition || partition->creation != command.creation || command.voters.empty()) return;
  if (command.configuration < partition->configuration) return;
  if (partition->written_off.erase(CatalogPartition::kMissingEntries) > 0)
    changes_.partitions.insert(command.where);
  if (command.reached > partition->offset_floor) {
    partition->offset_floor = command.reached;
    changes_.partitions.insert(command.where);
  }
  if (command.configuration > partition->configuration) take_voters(command, *partition);
  const auto& move = partition->move;
  if (move && move->cancelled && move->to.uid == command.without) {
    drop_move(command.where, *partition);
  }
}

void Catalog::take_voters(const wire::GroupMembers& command, CatalogPartition& partition) {
  partition.configuration = command.configuration;
  std::vector<wire::CatalogReplica> before = std::exchange(partition.replicas, command.voters);
  if (command.where != kCatalogPartition) {
    for (const auto& replica : before) --replica_counts_[replica.broker];
    for (const auto& replica : partition.replicas) ++replica_counts_[replica.broker];
  }
  for (const auto& replica : before) {
    if (partition.find(replica.uid) == nullptr) doom(command.where.topic, replica);
  }
  partition.is_growing &= partition.replicas.size() == 1;
  partition.adopt_assigned_factor();
  end_move(command.where.topic, partition);
  std::erase_if(partition.made, [&](Uid uid) { return partition.find(uid) == nullptr; });
  if (partition.find(partition.barred) == nullptr) partition.barred = {};
  std::erase_if(partition.written_off, [&](Uid uid) {
    const auto& all = partition.replicas;
    return std::none_of(all.begin(), all.end(), [uid](const auto& one) { return one.uid == uid; });
  });
  note_move(command.where, partition);
}

// Cancels each move whose learner has lost its store.
void Catalog::cancel_lost_moves() {
  for (const wire::TopicPartition& where : std::set<wire::TopicPartition>(moving_)) {
    CatalogPartition& partition = *find(where);
    const auto has_lost_store = [this](const auto& learner) { return is_lost(learner); };
    if (std::ranges::any_of(partition.move->learners(), has_lost_store)) cancel(where, partition);
  }
}

// Done, or void: who was to go has gone in favour of another, or there are enough without the new
// one.
void Catalog::end_move(const TopicId& topic, CatalogPartition& partition) {
  if (!partition.move) return;
  const CatalogMove move = *partition.move;
  auto votes = [&](Uid uid) {
    return std::any_of(partition.replicas.begin(), partition.replicas.end(),
                       [&](const auto& replica) { return replica.uid == uid; });
  };
  bool done = votes(move.to.uid) || (move.second && votes(move.second->uid));
  bool is_one_more = move.from == Uid{};
  bool are_enough = partition.copies > 0 && partition.replicas.size() >= partition.copies;
  if (votes(move.from) || (!done && is_one_more && !are_enough)) return;
  partition.move.reset();
  for (const wire::CatalogReplica& learner : move.learners()) {
    if (!votes(learner.uid)) doom(topic, learner);
  }
}

void Catalog::note_move(const wire::TopicPartition& where, const CatalogPartition& partition) {
  changes_.partitions.insert(where);
  if (partition.move) {
    moving_.insert(where);
  } else {
    moving_.erase(where);
  }
}

}  // namespace strandlog::broker
