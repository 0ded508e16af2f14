#include "store/engine/hole_proof.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace strandlog::store {
namespace {

/// A forced election skips a million terms, and any other one at most a hundred.
constexpr uint64_t kMoreTermsThanAHoleHides = 2'000'000;

}  // namespace

void HoleProof::on_hole(RoundNumber last) {
  LOG(kWarn, "group commits in the journal are lost", kv("last", last));
  is_open_ = follows_hole_ = true;
  described_.clear();
  for (const auto& [uid, state] : table_.states) {
    if (!summaries_.all().contains(uid)) summaries_.set(uid, ReplicaSummary::of(state));
  }
}

Result<void> HoleProof::on_digest(const JournalDigest& digest) {
  has_seen_digest_ = true;
  const bool has_lost_note = std::exchange(follows_hole_, false) &&
                             digest.last_note > std::max(shown_, last_note_) &&
                             digest.last_note > redo_.metadata_copy().as_of;
  last_note_ = std::max(last_note_, digest.last_note);
  if (!has_lost_note) return {};
  return Error{Code::kCorruption, "group commit " + std::to_string(last_note_.value) +
                                      " is lost, and held metadata of the whole store"};
}

Result<void> HoleProof::on_head(const RoundHead& head) {
  const auto digest = JournalDigest::in(head.items);
  if (digest) TRY(on_digest(*digest));
  for (const Item& item : head.items) {
    if (item.kind == ItemKind::kNote) last_note_ = head.fixed.number;
    const auto summary = ReplicaSummary::in(item);
    if (summary) summaries_.set(item.uid, *summary);
    if (summary && is_open_) described_.insert(item.uid);
  }
  if (!is_open_ || !digest || digest->sum != summaries_.sum()) return {};
  is_open_ = false;
  for (const auto& [uid, summary] : summaries_.all()) restore(uid, summary);
  // A replica that was made and deleted within the hole must not be made again.
  if (digest->highest_dead != Uid{}) restore(digest->highest_dead, {Life::kDead, {}, {}, {}});
  return {};
}

size_t HoleProof::mark_ends_unknown(Term highest_known) {
  if (!is_open_) return 0;
  for (const auto& [uid, summary] : summaries_.all()) {
    highest_known = std::max(highest_known, summary.term);
    if (described_.contains(uid) || summary.life == Life::kDead) restore(uid, summary);
  }
  for (const auto& [uid, copied] : redo_.metadata_copy().replicas) {
    if (copied.life == Life::kDead) {
      restore(uid, {Life::kDead, {}, {}, {}});
    } else if (ReplicaLog* log = redo_.find_or_recreate(uid); log != nullptr && log->in_service()) {
      log->state().life = std::max(log->state().life, copied.life);
    }
  }
  for (const auto& [uid, state] : table_.states)
    highest_known = std::max({highest_known, state.term, state.had.term});
  size_t count = 0;
  for (auto& [uid, log] : table_.logs) {
    if (!log.in_service() || described_.contains(uid)) continue;
    ReplicaState& state = log.state();
    state.term = highest_known.plus(kMoreTermsThanAHoleHides);
    state.vote = uid;
    state.had = {state.term, kUnknownEnd};
    ++count;
  }
  return count;
}

void HoleProof::restore(Uid uid, const ReplicaSummary& summary) {
  if (redo_.find_or_recreate(uid) == nullptr)
    table_.set_fault(uid, "journal: its creation is lost");
  ReplicaLog& log = *table_.find(uid);
  ReplicaState& state = log.state();
  if (state.life == Life::kDead) return;
  state.life = summary.life;
  if (summary.life == Life::kDead) return log.clear();
  if (!log.in_service()) return;
  state.term = summary.term;
  state.vote = summary.vote;
  if (state.end() < summary.end) {
    state.had = std::max(state.had, summary.end);
    log.beyond = summary.end.last;
  } else if (state.end() != summary.end) {
    table_.set_fault(uid, "journal: a truncation of its log is lost");
  }
}

}  // namespace strandlog::store
