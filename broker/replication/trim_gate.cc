#include "broker/replication/trim_gate.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {
namespace {

struct TrimTraits {
  bool is_expiry = false;
  const char* why = nullptr;  ///< for the log line; null: it deletes none of a topic's records
};

TrimTraits traits_of_trim(TrimReason reason) {
  switch (reason) {
    case TrimReason::kRetention:
    case TrimReason::kTiering:
      return {true, "retention"};
    case TrimReason::kDiskBudget:
      return {true, "disk.budget"};
    case TrimReason::kTieringDisabled:
      return {true, "remote.log.delete.on.disable"};
    case TrimReason::kRequest:
      return {false, "asked for"};
    case TrimReason::kCompaction:
      return {false, "compaction"};
    case TrimReason::kRestore:
    case TrimReason::kSnapshot:
      break;
  }
  return {};
}

}  // namespace

void TrimGate::hold(Uid uid, Hold wanted) {
  release(uid, wanted.name);
  holds_[uid].push_back(std::move(wanted));
}

void TrimGate::release(Uid uid, std::string_view name) {
  const auto found = holds_.find(uid);
  if (found == holds_.end()) return;
  std::erase_if(found->second,
                [&](const Hold& one) { return one.name == name || one.until <= now_; });
  if (found->second.empty()) holds_.erase(found);
}

std::vector<TrimGate::Hold> TrimGate::holds(Uid uid) const {
  const auto found = holds_.find(uid);
  if (found == holds_.end()) return {};
  std::vector<Hold> current = found->second;
  std::erase_if(current, [this](const Hold& one) { return one.until <= now_; });
  return current;
}

std::optional<TrimGate::Hold> TrimGate::aging_hold(Uid uid) const {
  std::optional<Hold> lowest;
  for (Hold& one : holds(uid)) {
    if (one.effect == Hold::Effect::kStopsAging && (!lowest || one.from < lowest->from))
      lowest = std::move(one);
  }
  return lowest;
}

ExpiryRule TrimGate::expiry_rule(const Replica& replica) const {
  ExpiryRule rule = topic_rule_ ? topic_rule_(replica) : ExpiryRule{};
  const KeyNeeds needs = key_needs(replica);
  if (rule.ms >= 0) rule.ms = std::max(rule.ms, needs.retention_ms);
  rule.compaction_lag_ms = needs.compaction_lag_ms;
  for (const Hold& one : holds(replica.spec.uid)) {
    if (one.effect == Hold::Effect::kStopsAging)
      rule.ages_below = std::min(rule.ages_below, one.from);
    if (one.effect == Hold::Effect::kStopsExpiry)
      rule.held_from = std::min(rule.held_from.value_or(one.from), one.from);
  }
  return rule;
}

bool TrimGate::may_age(const Replica& replica, Offset aged_to) const {
  return aged_to <= replicas_.log_start(replica) || aged_to <= expiry_rule(replica).ages_below;
}

bool TrimGate::is_held(const Replica& leader, const Proposal& proposal, Offset kept) const {
  if (!may_age(leader, proposal.aged_to)) return true;
  if (!traits_of_trim(proposal.reason).is_expiry) return false;
  const ExpiryRule rule = expiry_rule(leader);
  if (rule.held_from == Offset{}) return true;
  if (kept <= replicas_.log_start(leader)) return false;
  if (rule.held_from && kept > *rule.held_from) return true;
  if (proposal.reason == TrimReason::kTieringDisabled) return false;
  // Without a limit on size, age is the only possible reason, whatever the proposal says.
  const bool is_by_age = rule.bytes < 0 && proposal.reason != TrimReason::kDiskBudget;
  return rule.is_frozen || (is_by_age && kept > rule.ages_below);
}

Result<void> TrimGate::check(const Replica& leader, const Proposal& proposal) const {
  const store::ReplicaState& log = *leader.stored;
  if (!leader.leads()) return Error{Code::kNotLeader, "only the leader can trim a log"};
  if (!leader.group->committed_in_term() || !log.trims.empty())
    return Error{Code::kBusy, "an earlier trim may still be pending"};
  if (log.start != proposal.expected) return Error{Code::kBusy, "the log start has changed"};
  if (proposal.start.index != log.start.index && !log.knows_configuration_at(proposal.start.index))
    return Error{Code::kBusy, "its replicas have changed too often"};

  const Offset readable = replicas_.log_start(leader);
  const Offset kept = std::max(first_kept(proposal.start, proposal.prefix), leader.deleted_below);
  if (!proposal.start.is_after(log.start) ||
      (kept < readable && proposal.reason != TrimReason::kRestore))
    return Error{Code::kConflict, "the trim would move the log start back"};
  if (is_held(leader, proposal, kept)) return Error{Code::kBusy, "the records are held"};
  return {};
}

// A trim of all records would each time also take the pages that were moved for the one before.
void TrimGate::keep_moved_state(const Replica& leader, Proposal& proposal) const {
  const auto awaiting = awaiting_queues_.find(leader.spec.uid);
  if (awaiting == awaiting_queues_.end() || proposal.prefix) return;
  const store::LogPoint& end = awaiting->second;
  store::LogStart& start = proposal.start;
  if (end.next_offset != start.offset || end.index >= start.index ||
      end.index <= leader.stored->start.index || !leader.stored->knows_configuration_at(end.index))
    return;
  start.index = end.index;
  start.term = end.term;
  start.chain = end.chain;
}

Result<void> TrimGate::propose(Replica& leader, Proposal proposal) {
  keep_moved_state(leader, proposal);
  TRY(check(leader, proposal));
  const store::ReplicaState& log = *leader.stored;
  if (keep_queues_ && !is_mutant(Mutant::kTrimWithoutQueueSnapshot)) {
    store::LogPoint& end = awaiting_queues_[leader.spec.uid];
    end.index = proposal.start.index;
    end.term = proposal.start.term;
    end.next_offset = proposal.start.offset;
    end.chain = proposal.start.chain;
    TRY(keep_queues_(leader, end.index));
    awaiting_queues_.erase(leader.spec.uid);
  }
  const Offset from = first_kept(log.start, log.prefix);
  const Offset to = first_kept(proposal.start, proposal.prefix);
  store::LogStart start = proposal.start;
  // A restore deletes only the markers that stand for the records which the original had lost.
  if (proposal.reason != TrimReason::kRestore)
    start.deleted = to > from ? times_below(leader, to) : log.start.deleted;
  TRY(replicas_.propose(leader, EntryKind::kTrim, 0,
                        store::encode_trim_entry(start, proposal.prefix), 0));
  if (const char* why = traits_of_trim(proposal.reason).why; why != nullptr && to > from) {
    LOG(kInfo, "permanently deleting the oldest records of a partition", kv("why", why),
        kv("topic", leader.spec.topic_name), kv("partition", leader.spec.partition),
        kv("from", from), kv("to", to));
  }
  return {};
}

// An index of keys that a compaction overtakes must start over, and one that an eviction overtakes
// must download the records.
bool TrimGate::delays_removal(const Replica& replica) {
  const Uid uid = replica.spec.uid;
  const auto overtakes_index = [&](const store::WantedTrim& trim) {
    return replica.indexed_to && *replica.indexed_to < trim.start.offset &&
           (trim.prefix || trim.start.has_remote());
  };
  if (std::ranges::count(holds(uid), Hold::Effect::kDelaysRemoval, &Hold::effect) == 0 &&
      std::ranges::none_of(replica.stored->trims, overtakes_index))
    return false;
  return now_ < delayed_since_.try_emplace(uid, now_).first->second.plus_ms(kMaxDelayMs);
}

void TrimGate::on_closed(Uid uid) {
  holds_.erase(uid);
  delayed_since_.erase(uid);
  awaiting_queues_.erase(uid);
}

}  // namespace strandlog::broker
