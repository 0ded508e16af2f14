// The newest configuration and the one before it.
#include "raft/memberships.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "base/mark.h"
#include "raft/quorum.h"

namespace strandlog::raft {

Memberships::Memberships(std::vector<Membership> kept) : kept_(std::move(kept)) {
  CHECK(!kept_.empty());
}

bool Memberships::may_lead(Uid uid, Index commit) const {
  if (current().is_voter(uid)) return true;
  const bool may_be_undone = !left_ && kept_.size() > 1 && kept_.back().index > commit;
  return may_be_undone && kept_[kept_.size() - 2].is_voter(uid);
}

void Memberships::append(Membership next) {
  CHECK(next.index > kept_.back().index);
  if (kept_.size() > 1) kept_.erase(kept_.begin(), kept_.end() - 1);
  kept_.push_back(std::move(next));
  left_.reset();
}

void Memberships::truncate(Index from) {
  while (kept_.back().index >= from && kept_.back().index != Index{}) {
    CHECK(kept_.size() > 1);  // all below the newest are committed, and nobody overwrites those
    mark<"raft 10: a configuration is overwritten">();
    kept_.pop_back();
  }
  if (left_) left_->index = kept_.back().index;
}

void Memberships::reset(Membership only) {
  kept_.clear();
  kept_.push_back(std::move(only));
  left_.reset();
}

void Memberships::go_on_with(std::vector<Member> left, bool awaits_voter) {
  left_ = Membership{
      .voters = std::move(left), .outgoing = {}, .learners = {}, .index = kept_.back().index};
  left_->awaits_voter = awaits_voter;
}

void Memberships::let_newcomers_listen(Uid leader) {
  const Membership& own = kept_.back();
  if (!left_ || !own.is_voter(leader)) return;
  auto is_new = [&](const Member& member) { return !own.is_voter(member.uid); };
  std::copy_if(left_->voters.begin(), left_->voters.end(), std::back_inserter(left_->learners),
               is_new);
  std::erase_if(left_->voters, is_new);
}

bool Memberships::has_majority_left() const {
  return has_quorum(kept_.back(), [this](Uid uid) { return current().is_voter(uid); });
}

bool Memberships::has_all_left() const {
  return unanimous(kept_.back(), [this](Uid uid) { return current().is_voter(uid) ? 1 : -1; }) ==
         Vote::kWon;
}

bool Memberships::is_sound(Index last) const {
  for (size_t i = 1; i < kept_.size(); ++i) {
    if (kept_[i].index <= kept_[i - 1].index) return false;
  }
  return current().index <= last;
}

}  // namespace strandlog::raft
