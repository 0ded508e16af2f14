#include "store/engine/hole_proof.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace strandlog::store {

void HoleProof::on_hole(RoundNumber last) {
  LOG(kWarn, "group commits in the journal are lost", kv("last", last));
  open_hole_ = last;
  follows_hole_ = true;
  for (const auto& [uid, state] : table_.states) {
    if (!summaries_.all().contains(uid)) summaries_.set(uid, ReplicaSummary::of(state));
  }
}

void HoleProof::on_head(const RoundHead& head) {
  const auto digest = JournalDigest::in(head.items);
  has_seen_digest_ |= digest.has_value();
  if (std::exchange(follows_hole_, false)) check_first_digest(digest);
  if (digest) last_note_ = std::max(last_note_, digest->last_note);
  for (const Item& item : head.items) {
    if (item.kind == ItemKind::kNote) last_note_ = head.fixed.number;
    if (const auto summary = ReplicaSummary::in(item)) summaries_.set(item.uid, *summary);
  }
  if (!open_hole_ || !digest || digest->sum != summaries_.sum()) return;
  open_hole_.reset();
  for (const auto& [uid, summary] : summaries_.all()) restore(uid, summary);
  // A replica that was made and deleted within the hole must not be made again.
  if (digest->highest_dead != Uid{}) restore(digest->highest_dead, {Life::kDead, {}, {}, {}});
}

void HoleProof::check_first_digest(const std::optional<JournalDigest>& digest) {
  const std::string lost = "group commits up to " +
                           std::to_string(open_hole_.value_or(RoundNumber{}).value) + " are lost";
  if (!digest) {
    failure_ = lost + ", and the next one does not say what they held";
  } else if (digest->last_note > std::max(shown_, last_note_)) {
    failure_ = lost + ", and held metadata of the whole store";
  } else if (digest->older_image > shown_) {
    failure_ = lost + ", and so are both checkpoints";
  }
}

std::optional<std::string> HoleProof::failure() const {
  if (!failure_.empty()) return failure_;
  if (!open_hole_) return std::nullopt;
  return "group commits up to " + std::to_string(open_hole_->value) +
         " are lost, and the later ones do not name every replica that they changed";
}

void HoleProof::restore(Uid uid, const ReplicaSummary& summary) {
  if (table_.find(uid) == nullptr) table_.set_fault(uid, "journal: its creation is lost");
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
