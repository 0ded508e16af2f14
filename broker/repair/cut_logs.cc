// What is left behind the damage comes first, then what another broker has.
#include "broker/repair/cut_logs.h"

#include <algorithm>

#include "base/log.h"
#include "broker/catalog/queue_registry.h"
#include "broker/repair/gap_filler.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kMostLeftBytes = 4u << 20;  // of what is left, in one turn
constexpr int64_t kLookAgainMs = 1000;
constexpr int64_t kTurnMs = 10'000;  // where more are lacking than can be told
constexpr int64_t kOtherCopiesMs = 300;  // after one broker's entries, for those of the others
constexpr int64_t kCollectMs = 3000;     // without a new entry; `Mending` tries twice in this time
constexpr size_t kMaxGaps = 32;          // that one log asks for
constexpr uint64_t kMaxCollectedBytes = 256U << 20;  // beyond gaps, of all logs
constexpr size_t kGapsInOneTurn = 1000;

}  // namespace

void CutLogs::find_cut_logs() {
  for (const auto& [uid, state] : store_.replicas()) {
    if (state.is_short()) cut_[uid] = {state.last, {}};
  }
}

void CutLogs::tick() {
  gaps_ = collected_bytes_ = 0;
  for (const auto& [uid, gaps] : lacking_) gaps_ += gaps.size();
  for (const auto& [uid, cut] : cut_) collected_bytes_ += cut.collected_bytes;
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
      if (serves) {
        replica->is_collecting = false;
        replicas_.set_has_remnants(*replica, false);
      }
      next = cut_.erase(next);
      continue;
    }
    // A leader that lives speaks first.
    if (!serves || is_led || cut.next == Time{}) {
      cut.next = turn_.now.plus_ms(kLookAgainMs);
      cut.grown = turn_.now;
    }
    const bool is_due = state.last != cut.last || turn_.now >= cut.next ||
                        (serves && replica->group->may_fill_gaps());
    if (is_due && serves && !is_led && !store_.full()) look_at(*replica, cut);
    ++next;
  }
}

void CutLogs::look_at(Replica& replica, Cut& cut) {
  const store::ReplicaSpec& spec = replica.spec;
  const std::vector<raft::Member>& voters = replica.group->membership().voters;
  const auto alive = static_cast<size_t>(std::ranges::count_if(
      voters, [&](const auto& one) { return one.uid == spec.uid || replicas_.alive(one.broker); }));
  if (std::exchange(cut.voters_alive, alive) < alive || cut.last != replica.stored->last)
    cut.grown = turn_.now;
  if (std::exchange(cut.last, replica.stored->last) != replica.stored->last)
    cut.collected_bytes = 0;
  cut.next = turn_.now.plus_ms(kLookAgainMs);
  if (replica.group->may_fill_gaps()) {
    if (!regain(replica) && !fill_next_gap(replica, cut))
      replicas_.set_has_remnants(replica, false);
    return;
  }
  lacking_.erase(spec.uid);
  if (regain(replica) && replica.stored->last != cut.last) return;
  for (const store::DamagedEntries& gap : store_.missing_entries(spec.uid, kMaxGaps))
    lacking_[spec.uid].push_back({spec.uid, gap.first, gap.end, {}});

  const auto turns = static_cast<int64_t>(gaps_ > kGapsInOneTurn ? gaps_ / kGapsInOneTurn + 2 : 0);
  replica.is_collecting =
      voters.size() > 1 && turn_.now < cut.grown.plus_ms(kCollectMs + turns * kTurnMs);
  if (replica.is_collecting) return;
  replicas_.set_has_remnants(replica, true);
  // A catalog that is being replayed may still have the decision about an earlier loss.
  const CatalogPartition* partition =
      broker_state_.is_registered ? catalog_.partition({spec.topic, spec.partition}) : nullptr;
  const bool is_named = partition != nullptr && partition->find(spec.uid) != nullptr;
  if (is_named && !partition->written_off.empty())
    return continue_by_force(replica, cut, *partition);
  if (alive == voters.size() && (is_named || spec.topic.is_nil())) ask_for_operator(replica);
}

// Where there is no room now, there will be.
bool CutLogs::regain(Replica& replica) {
  const store::ReplicaState& log = *replica.stored;
  const Bytes remnant = store_.remnant(replica.spec.uid, log.last.plus(1), 1);
  if (remnant.empty()) return false;
  const EntryHeader next = decode_entry_header(remnant, replica.spec.group).value();
  if (next.index != log.last.plus(1) || next.chain != chain_after(log.chain, next)) return false;
  replicas_.regain(replica, store_.remnant(replica.spec.uid, next.index, kMostLeftBytes));
  return true;
}

// The commands of an internal log may depend on those in the gap.
bool CutLogs::fill_next_gap(Replica& replica, Cut& cut) {
  const store::ReplicaState& log = *replica.stored;
  if (is_internal_topic(replica.spec.topic_name)) return false;
  const Bytes remnant = store_.remnant(replica.spec.uid, log.last.plus(1), kMostLeftBytes);
  const bool has_queues = std::ranges::any_of(queue_names(catalog_), [&](const std::string& name) {
    return find_subscription(catalog_, name, replica.spec.topic).has_value();
  });
  std::set<int64_t> whole = cut.whole_transactions;
  std::vector<uint8_t> run = fill_gap(log, remnant, kMostLeftBytes, has_queues, whole);
  if (run.empty()) return false;
  if (replicas_.regain(replica, Bytes::take(std::move(run)))) cut.whole_transactions = whole;
  return true;
}

// GroupChanges begins the forced election of several replicas.
void CutLogs::continue_by_force(Replica& replica, Cut& cut, const CatalogPartition& partition) {
  const Uid uid = replica.spec.uid;
  // The gap had only entries that were deleted or compacted later.
  if (const auto start = store_.start_among_remnants(uid)) {
    if (store_.may_trim()) replicas_.recover_start(replica, *start);
    return;
  }
  if (partition.copies_made().size() > 1 ||
      !partition.written_off.contains(CatalogPartition::kMissingEntries))
    return;
  // The election's loss marker keeps producers from continuing a transaction that stays open.
  if (replica.stored->producers.transactions().open().empty() && fill_next_gap(replica, cut))
    return;
  replicas_.give_up_missing_entries(uid, partition.replicas);
}

void CutLogs::ask_for_operator(const Replica& replica) {
  const bool is_known = replica.stored->had.last != store::kUnknownEnd;
  reporter_.conditions().raise(condition_kind("repair-needs-operator"),
                               (is_known ? "has lost entries of " : "may have lost entries of ") +
                                   replica.spec.topic_name + "/" +
                                   std::to_string(replica.spec.partition) +
                                   " that no other replica has: run `strandlog restore force`");
}

std::vector<wire::DamagedEntries> CutLogs::lacking(size_t most) const {
  std::vector<wire::DamagedEntries> all;
  for (const auto& [uid, gaps] : lacking_) all.insert(all.end(), gaps.begin(), gaps.end());
  if (all.size() <= most) return all;
  const auto turn = static_cast<uint64_t>(turn_.now.us / 1000 / kTurnMs);
  const auto first = static_cast<ptrdiff_t>(turn * most % all.size());
  std::rotate(all.begin(), all.begin() + first, all.end());
  all.resize(most);
  return all;
}

bool CutLogs::take(const wire::RaftMessage& message, const std::vector<Bytes>& frames) {
  const auto gaps = lacking_.find(message.to);
  if (gaps == lacking_.end() || message.prev.plus(1) < gaps->second.front().first) return false;
  Replica* replica = replicas_.find(message.to);
  if (!replica || !replica->group || replica->stored->fault || replica->spec.group != message.group)
    return true;
  std::vector<uint8_t> run;
  for (const Bytes& frame : frames) run.insert(run.end(), frame.view().begin(), frame.view().end());
  if (take_whole_gap(*replica, gaps->second.front(), run)) return true;
  // A part of a gap may be from a branch that was overwritten. A later term then replaces it.
  const bool is_next = message.prev == replica->stored->last;
  if ((!is_next && collected_bytes_ >= kMaxCollectedBytes) || !store_.add_remnants(message.to, run))
    return true;
  Cut& cut = cut_.at(message.to);
  cut.collected_bytes += run.size();
  cut.grown = turn_.now;
  cut.next = turn_.now.plus_ms(kOtherCopiesMs);
  return true;
}

// Only what stood there: it leads to what is left behind the damage, or to where the log ended.
bool CutLogs::take_whole_gap(Replica& replica, const wire::DamagedEntries& gap, ByteView sent) {
  std::vector<uint8_t> run(sent.begin(), sent.end());
  const Bytes remnant = store_.remnant(gap.uid, gap.end, 1);
  run.insert(run.end(), remnant.view().begin(), remnant.view().end());
  const auto whole = store::verify_run(run, replica.spec.group, gap.first);
  if (!whole.ok() || whole->last < gap.first) return false;
  const LogEnd end{whole->terms.back().term, whole->last};
  const bool stood_there = !remnant.empty() || end == replica.stored->had;
  return stood_there && replicas_.regain(replica, Bytes::take(std::move(run)));
}

}  // namespace strandlog::broker
