// Group's public face: start, ticks, durability reports, take.
#include "raft/group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "raft/group_impl.h"

namespace strandlog::raft {

bool Output::empty() const {
  return at_once.empty() && sends.empty() && snapshots.empty() && notices.empty() && !hard_state &&
         !install && !truncate_from && !append_first && after_write.empty() && reads.empty() &&
         !became_leader && !lost_leadership && !removed;
}

Group::Impl::Impl(GroupConfig config, Restored restored, uint64_t seed)
    : config_(config),
      memberships_(std::move(restored.memberships)),
      hard_(restored.hard),
      durable_hard_(restored.hard),
      log_(restored.start, restored.start_term, std::move(restored.terms), restored.last),
      had_(restored.had),
      commit_(std::clamp(restored.commit, restored.start, restored.last)),
      random_state_(seed) {
  CHECK(config_.self.value != 0 && config_.election_ticks > config_.heartbeat_ticks);
  CHECK(config_.heartbeat_ticks > 0);
  // A log may not be newer than the term it was written in; one that is was restored in pieces.
  CHECK(log_.last_term() <= hard_.term);
  if (commit_ < log_.last()) mark<"raft 28: what is committed is learned again after a start">();
  if (hard_.vote.value != 0) mark<"raft 29: a vote is remembered after a start">();
  if (hard_.term != Term{}) head_start_ticks_ = config_.election_ticks;
  restart_timer();
}

void Group::Impl::tick(const Liveness& liveness) {
  if (!active_) return;
  if (Leader* leader = leading()) {
    tick_leader(*leader, liveness);
  } else if (auto* follower = std::get_if<Follower>(&role_)) {
    tick_follower(*follower, liveness);
  } else if (auto* candidate = std::get_if<Candidate>(&role_)) {
    tick_candidate(*candidate, liveness);
  } else {
    tick_election(liveness);
  }
}

void Group::Impl::persisted(Index last, Term last_term, HardState hard) {
  log_.persisted(last, last_term, hard.term);
  if (hard.term >= durable_hard_.term) durable_hard_ = hard;
  if (!active_) return;
  if (leading() != nullptr) {
    maybe_commit();
  } else if (auto* candidate = std::get_if<Candidate>(&role_)) {
    if (hard_is_durable()) candidate->ballot[self()] = 1;
    decide();
  } else {
    answer_durable();
  }
}

void Group::Impl::trimmed(Index start) {
  CHECK(start <= commit_ && start <= log_.durable());
  if (start > log_.start()) log_.trim(start);
}

void Group::Impl::set_active(bool active) {
  if (active == active_) return;
  active_ = active;
  if (!active) become_follower(term(), Uid{});
  restart_timer();
}

std::optional<Output> Group::Impl::poll() {
  if (leading() != nullptr) advance_change();
  if (Leader* leader = leading()) fill_sends(*leader);
  if (out_.empty() && commit_ == taken_commit_) return std::nullopt;
  // A promise repeated before its term and vote became durable waits for a write of its own.
  if (!out_.after_write.empty()) {
    if (!out_.hard_state) mark<"raft 7: a promise is repeated before it is durable">();
    out_.hard_state = hard_;
  }
  out_.commit = commit_;
  CHECK(commit_ >= taken_commit_);
  taken_commit_ = commit_;
  return std::exchange(out_, {});
}

bool Group::Impl::is_sole_voter() const {
  return membership().voters.size() == 1 && membership().outgoing.empty() &&
         membership().voters.front().uid == self();
}

Message Group::Impl::message_to(Uid to, Body body) const {
  return Message{config_.group, self(), to, term(), std::move(body)};
}

void Group::Impl::send_now(Uid to, Body body) {
  out_.at_once.push_back(message_to(to, std::move(body)));
}

void Group::Impl::send_durably(Uid to, Body body) {
  auto& lane = hard_is_durable() ? out_.at_once : out_.after_write;
  lane.push_back(message_to(to, std::move(body)));
}

void Group::Impl::set_hard(HardState hard) {
  CHECK(hard.term > hard_.term || (hard.term == hard_.term && hard_.vote.value == 0));
  if (hard.term > hard_.term) {
    const Following before = std::exchange(following_, {});
    if (is_mutant(Mutant::kReadRoundReused)) following_.read_round = before.read_round;
    ++vain_terms_;
    head_start_ticks_ = 0;
  }
  hard_ = hard;
  out_.hard_state = hard;
}

void Group::Impl::advance_commit(Index commit) {
  CHECK(commit <= log_.last());
  commit_ = std::max(commit_, commit);
}

Role Group::Impl::role() const {
  static constexpr Role kRoles[] = {Role::kFollower, Role::kPreCandidate, Role::kCandidate,
                                    Role::kLeader};
  return kRoles[role_.index()];
}

Uid Group::Impl::leader() const {
  if (leading() != nullptr) return self();
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr ? follower->leader : Uid{};
}

bool Group::Impl::quiet() const {
  if (const Leader* leader = leading()) return leader->quiet;
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr && follower->quiet;
}

bool Group::Impl::committed_in_term() const {
  const Leader* leader = leading();
  return leader != nullptr && commit_ >= leader->noop;
}

Status Group::Impl::status() const {
  Status status{.role = role(),
                .term = term(),
                .leader = leader(),
                .start = log_.start(),
                .last = log_.last(),
                .durable = log_.durable(),
                .commit = commit_,
                .quiet = quiet(),
                .peers = {}};
  if (const Leader* leader = leading()) {
    for (const auto& [uid, progress] : leader->followers) {
      const Member* member = membership().find(uid);
      CHECK(member != nullptr);
      status.peers.push_back(
          {.member = *member,
           .match = progress.match(),
           .probing = progress.pace() == Pace::kProbe,
           .recently_active = progress.reachable && progress.silent_ticks < config_.election_ticks,
           .has_no_more = progress.pace() == Pace::kReplicate && !progress.has_unanswered(),
           .unanswered_bytes = progress.unanswered_bytes(),
           .is_in_sync = progress.is_in_sync(),
           .lag_ticks = progress.lag_ticks()});
    }
  }
  return status;
}

Group::Group(GroupConfig config, Restored restored, uint64_t seed)
    : impl_(std::make_unique<Impl>(config, std::move(restored), seed)) {}
Group::~Group() = default;

void Group::tick(const Liveness& liveness) { impl_->tick(liveness); }
void Group::step(const Message& message) { impl_->step(message); }
void Group::learn_commit(Term term, Index commit) { impl_->learn_commit(term, commit); }
Result<Index> Group::propose() { return impl_->propose(); }
Result<Index> Group::change_membership(const MembershipChange& change) {
  return impl_->change_membership(change);
}
void Group::sent(Uid to, Index last, uint64_t bytes, bool compacted) {
  impl_->sent(to, last, bytes, compacted);
}
void Group::snapshot_done(Uid to, bool ok) { impl_->snapshot_done(to, ok); }
void Group::persisted(Index last, Term last_term, HardState hard) {
  impl_->persisted(last, last_term, hard);
}
void Group::trimmed(Index start) { impl_->trimmed(start); }
void Group::read_index(uint64_t token) { impl_->read_index(token); }
Result<void> Group::transfer_to(Uid target) { return impl_->transfer_to(target); }
void Group::peer_down(BrokerId broker) { impl_->peer_down(broker); }
void Group::peer_up(BrokerId broker, bool new_boot) { impl_->peer_up(broker, new_boot); }
void Group::campaign_first() { impl_->campaign_first(); }
void Group::wake() { impl_->wake(); }
void Group::set_active(bool active) { impl_->set_active(active); }
void Group::go_on_with(const std::vector<Member>& left, uint64_t losses) {
  impl_->go_on_with(left, losses);
}
void Group::continue_alone() { impl_->continue_alone(); }
void Group::give_up_missing_entries(const std::vector<Member>& all) {
  impl_->give_up_missing_entries(all);
}
void Group::set_has_remnants(bool has_remnants) { impl_->set_has_remnants(has_remnants); }
bool Group::may_fill_gaps() const { return impl_->may_fill_gaps(); }
void Group::regain(const Append& found) { impl_->regain(found); }
bool Group::recover(const Append& committed) { return impl_->recover(committed); }
bool Group::recover_start(Index index, Term index_term) {
  return impl_->recover_start(index, index_term);
}
void Group::step_down() { impl_->step_down(); }
std::optional<Output> Group::poll() { return impl_->poll(); }
Output Group::take() {
  Output output = poll().value_or(Output{});
  output.commit = commit();
  return output;
}
Role Group::role() const { return impl_->role(); }
Term Group::term() const { return impl_->hard().term; }
Uid Group::leader() const { return impl_->leader(); }
Index Group::commit() const { return impl_->commit(); }
Index Group::last() const { return impl_->log().last(); }
Index Group::durable() const { return impl_->log().durable(); }
std::optional<Term> Group::term_at(Index index) const { return impl_->log().term_at(index); }
const Membership& Group::membership() const { return impl_->membership(); }
bool Group::quiet() const { return impl_->quiet(); }
bool Group::committed_in_term() const { return impl_->committed_in_term(); }
std::vector<Uid> Group::out_of_sync() const { return impl_->out_of_sync(); }
uint64_t Group::in_sync_version() const { return impl_->in_sync_version(); }
Status Group::status() const { return impl_->status(); }
std::vector<std::string> Group::broken_invariants() const { return impl_->broken_invariants(); }

}  // namespace strandlog::raft
