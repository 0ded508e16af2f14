// What is left behind the damage comes first, then what another broker has.
#include "broker/repair/cut_logs.h"

#include <algorithm>

#include "base/log.h"
#include "broker/repair/gap_filler.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kMostLeftBytes = 4u << 20;  // of what is left, in one turn
constexpr int64_t kLookAgainMs = 1000;
constexpr int64_t kTurnMs = 10'000;  // where more are lacking than can be told

}  // namespace

void CutLogs::find_cut_logs() {
  for (const auto& [uid, state] : store_.replicas()) {
    if (state.is_short()) cut_[uid] = {state.last, {}};
  }
}

void CutLogs::tick() {
  for (auto next = cut_.begin(); next != cut_.end();) {
    auto& [uid, cut] = *next;
    if (!store_.replicas().contains(uid)) {  // deleted and forgotten
      lacking_.erase(uid);
      next = cut_.erase(next);
      continue;
    }
    const store::ReplicaState& state = store_.replicas().at(uid);
    Replica* replica = replicas_.find(uid);
    const bool serves = replica && replica->group;
    const bool is_led = serves && replica->group->leader() != Uid{};
    if (!serves || is_led || !state.is_short()) lacking_.erase(uid);
    if (state.fault || state.life == store::Life::kDead || !state.is_short()) {
      LOG(kInfo, "a log truncated by corruption is no longer waiting for its missing entries",
          kv("uid", uid), kv("last", state.last));
      next = cut_.erase(next);
      continue;
    }
    // A leader that lives speaks first.
    if (!serves || is_led || cut.next == Time{}) cut.next = turn_.now.plus_ms(kLookAgainMs);
    const bool is_due = state.last != cut.last || turn_.now >= cut.next;
    if (is_due && serves && !is_led && !store_.full()) {
      cut = {state.last, turn_.now.plus_ms(kLookAgainMs)};
      regain(*replica, state);
    }
    ++next;
  }
}

// What its own journal still has comes first.
void CutLogs::regain(Replica& replica, const store::ReplicaState& state) {
  const Uid uid = replica.spec.uid;
  const Index first = state.last.plus(1);
  const Bytes remnant = store_.remnant(uid, first, 1);
  Index end = state.had.last.plus(1);
  if (!remnant.empty()) {
    const EntryHeader next = decode_entry_header(remnant, replica.spec.group).value();
    if (next.index > first) end = next.index;
    if (next.index == first && next.chain == chain_after(state.chain, next)) {
      lacking_.erase(uid);
      replicas_.regain(replica, store_.remnant(uid, first, kMostLeftBytes));
      return;  // where there is no room now, there will be
    }
  }
  lacking_[uid] = {uid, first, end, {}};
  const raft::Membership& members = replica.group->membership();
  if (members.voters.size() == 1 && members.outgoing.empty() && members.is_voter(uid))
    continue_alone(replica);
}

void CutLogs::continue_alone(Replica& replica) {
  const store::ReplicaSpec& spec = replica.spec;
  const store::ReplicaState& log = *replica.stored;
  const CatalogPartition* partition = catalog_.partition({spec.topic, spec.partition});
  // A catalog that is being replayed may still have the decision about an earlier loss.
  if (!broker_state_.is_registered || partition == nullptr ||
      partition->find(spec.uid) == nullptr ||
      !partition->written_off.contains(CatalogPartition::kMissingEntries)) {
    return reporter_.conditions().raise(
        condition_kind("repair-needs-operator"),
        "has lost entries of " + spec.topic_name + "/" + std::to_string(spec.partition) +
            " that no other replica has: run `strandlog restore force`");
  }
  // A later commit could take effect for an open transaction whose abort lay in the gap.
  if (!is_internal_topic(spec.topic_name) && log.producers.transactions().open().empty()) {
    const Bytes remnant = store_.remnant(spec.uid, log.last.plus(1), kMostLeftBytes);
    if (std::vector<uint8_t> run = fill_gap(log, remnant, kMostLeftBytes); !run.empty()) {
      replicas_.regain(replica, Bytes::take(std::move(run)));
      return;
    }
  }
  replicas_.give_up_missing_entries(spec.uid);
}

std::vector<wire::DamagedEntries> CutLogs::lacking(size_t most) const {
  std::vector<wire::DamagedEntries> all;
  for (const auto& [uid, entries] : lacking_) all.push_back(entries);
  if (all.size() <= most) return all;
  const auto turn = static_cast<uint64_t>(turn_.now.us / 1000 / kTurnMs);
  const auto first = static_cast<ptrdiff_t>(turn * most % all.size());
  std::rotate(all.begin(), all.begin() + first, all.end());
  all.resize(most);
  return all;
}

bool CutLogs::take(const wire::RaftMessage& message, const std::vector<Bytes>& frames) {
  const auto lacks = lacking_.find(message.to);
  if (lacks == lacking_.end() || lacks->second.first != message.prev.plus(1)) return false;
  Replica* replica = replicas_.find(message.to);
  const bool is_its_own = replica && replica->group && replica->spec.group == message.group;
  if (is_its_own) take(*replica, lacks->second, frames);
  return true;
}

// Only what stood there: it leads to what is left behind the damage, or to where the log ended.
void CutLogs::take(Replica& replica, const wire::DamagedEntries& lacks,
                   const std::vector<Bytes>& frames) {
  std::vector<uint8_t> run;
  const Bytes remnant = store_.remnant(lacks.uid, lacks.end, 1);
  for (const Bytes& frame : frames) run.insert(run.end(), frame.view().begin(), frame.view().end());
  run.insert(run.end(), remnant.view().begin(), remnant.view().end());
  const auto whole = store::verify_run(run, replica.spec.group, lacks.first);
  if (!whole.ok() || whole->last < lacks.first) return;
  const LogEnd end{whole->terms.back().term, whole->last};
  const bool stood_there = !remnant.empty() || end == store_.replicas().at(lacks.uid).had;
  if (stood_there) replicas_.regain(replica, Bytes::take(std::move(run)));
}

}  // namespace strandlog::broker
