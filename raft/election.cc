// Elections: timer, pre-vote (Raft thesis 9.6), votes (3.4, 3.6.1), the lease (4.2.3, 6.4.1).
#include <algorithm>

#include "base/check.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "raft/group_impl.h"
#include "raft/quorum.h"

namespace strandlog::raft {

uint64_t Group::Impl::random() {  // splitmix64
  random_state_ += 0x9e3779b97f4a7c15u;
  uint64_t mixed = random_state_;
  mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
  mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
  return mixed ^ (mixed >> 31);
}

// A vote is written on both sides before it counts. Where that takes longer than a timeout no
// election would ever end, so terms in vain make the timeouts longer; the first few do not, they
// may be split votes.
void Group::Impl::restart_timer() {
  constexpr uint32_t kSplitVotes = 2, kLongest = 6;
  if (vain_terms_ > kSplitVotes) mark<"raft 30: elections in vain take longer">();
  const uint32_t factor = std::clamp(vain_terms_, kSplitVotes, kLongest) - kSplitVotes + 1;
  const uint32_t base = factor * config_.election_ticks;
  timer_ticks_ = 0;
  timeout_ticks_ = base + static_cast<uint32_t>(random() % (base + 1));
}

// Those who followed one leader hear of its end at once. Each waits for its turn, so that they do
// not vote for themselves all together; who is first differs by group and term.
void Group::Impl::hurry_timer() {
  head_start_ticks_ = 0;
  uint64_t others = 0, turn = 0;
  for (const Member& member : membership().all()) {
    if (member.uid == leader() || !membership().is_voter(member.uid)) continue;
    if (member.uid == self()) turn = others;
    ++others;
  }
  const uint64_t shift = ((term().value ^ config_.group.bytes[0]) * 0x9e3779b97f4a7c15u) >> 32;
  const uint64_t delay = 1 + (turn + shift) % std::max<uint64_t>(others, 1);
  timeout_ticks_ = std::min(timeout_ticks_, timer_ticks_ + static_cast<uint32_t>(delay));
}

void Group::Impl::campaign_first() {
  if (term() != Term{}) return;
  eager_ticks_ = config_.election_ticks;
  campaign(false);
}

// Placement spreads the first voters evenly. If they lead again after a restart of all brokers, the
// balancer has nothing to undo.
bool Group::Impl::tick_head_start(const Liveness& liveness) {
  constexpr uint32_t kRepeatTicks = 4;  // the others may not be active yet
  if (head_start_ticks_ == 0 || membership().voters.size() < 2) return false;
  const auto is_up = [&](Uid uid) {
    return uid == self() || liveness.alive(membership().find(uid)->broker);
  };
  const Uid first = membership().voters.front().uid;
  if (!is_up(first) || !has_quorum(membership(), is_up)) return false;
  const bool is_due = (config_.election_ticks - head_start_ticks_--) % kRepeatTicks == 0;
  if (first == self() && is_due) campaign(false);
  return true;
}

// An election that has begun needs a write on both sides, each of which may wait for an earlier
// one.
void Group::Impl::tick_election(const Liveness& liveness) {
  constexpr uint32_t kWritesPerElection = 4;
  if (eager_ticks_ > 0 && term() == Term{}) {
    --eager_ticks_;
    return campaign(false);
  }
  if (tick_head_start(liveness)) return;
  ++timer_ticks_;
  // Nobody else could be heard from; but a campaign whose vote is being written goes on.
  const bool at_once = is_sole_voter() && std::holds_alternative<Follower>(role_);
  const auto* candidate = std::get_if<Candidate>(&role_);
  const bool is_undecided = vain_terms_ > 0 && (candidate == nullptr || !candidate->is_split);
  const uint32_t grace = is_undecided ? kWritesPerElection * liveness.write_ticks() : 0;
  if (timer_ticks_ >= timeout_ticks_ + grace || at_once) campaign(false);
}

// Where a voter is dead, the two that followed it may each vote for themselves: the term is lost,
// and no answer will come that says so. Whose shorter wait ends first gets the next one.
void Group::Impl::tick_candidate(Candidate& candidate, const Liveness& liveness) {
  if (candidate.has_won) return;
  const auto answered = [&](const Member& member) {
    return !membership().is_voter(member.uid) || candidate.ballot.contains(member.uid) ||
           (member.uid != self() && !liveness.alive(member.broker));
  };
  const std::vector<Member> members = membership().all();
  if (!candidate.is_split && std::all_of(members.begin(), members.end(), answered)) {
    mark<"raft 7: a split vote is over">();
    candidate.is_split = true;
    hurry_timer();
  }
  tick_election(liveness);
}

void Group::Impl::campaign(bool transfer) {
  restart_timer();
  if (!active_ || removed_ || !memberships_.may_lead(self(), commit_)) return;
  // The others may have committed what is missing.
  if (log_.end() < had_ && !is_forced()) return become_follower(term(), Uid{});
  if (!membership().is_voter(self())) mark<"raft 11: who removed itself campaigns once more">();
  if (transfer) return start_election(true);
  if (is_mutant(Mutant::kNoPreVoteNoCheckQuorum)) return start_election(false);
  if (hard_is_durable()) start_pre_vote();  // for nothing, else: see start_election()
}

void Group::Impl::start_pre_vote() {
  role_ = PreCandidate{.ballot = {{self(), 1}}};
  request_votes(true, false);
  decide();
}

// Without its own vote it cannot lead; with a term that only rises it would end all others'
// campaigns. So no campaign goes beyond a term and vote that are not written yet.
//
// Where a majority was lost, terms were lost with it: whoever heard of their leaders would not
// believe a new one in a term that is no higher.
void Group::Impl::start_election(bool transfer) {
  if (!hard_is_durable()) return;
  // One of two voters has voted for every leader, unless its disk was rolled back for a moment.
  constexpr uint64_t kMoreThanInAMoment = 100;
  const uint64_t skipped = membership().awaits_voter ? kMoreThanInAMoment : kTermsSkippedAtLoss;
  set_hard({term().plus(memberships_.is_reduced() ? skipped : 1), self()});
  role_ = Candidate{.ballot = {}, .transfer = transfer};
  request_votes(false, transfer);
}

void Group::Impl::request_votes(bool pre, bool transfer) {
  const bool is_one_of_two = !memberships_.is_reduced() && membership().voters.size() == 2 &&
                             membership().outgoing.empty() && membership().is_voter(self());
  const VoteRequest request{.pre = pre,
                            .transfer = transfer,
                            .last = log_.last(),
                            .last_term = log_.last_term(),
                            .forced = is_forced(),
                            .complete = is_one_of_two,
                            .had = is_forced() ? had_ : LogEnd{}};
  for (const Member& member : membership().all()) {
    if (member.uid == self() || !membership().is_voter(member.uid)) continue;
    Message message = message_to(member.uid, request);
    if (request.pre) {
      message.term = term().plus(1);
      out_.at_once.push_back(std::move(message));
    } else {
      out_.after_write.push_back(std::move(message));
    }
  }
}

void Group::Impl::decide() {
  const bool pre = std::holds_alternative<PreCandidate>(role_);
  const auto* candidate = std::get_if<Candidate>(&role_);
  if (!pre && (candidate == nullptr || candidate->has_won)) return;
  const Ballot& ballot = pre ? std::get<PreCandidate>(role_).ballot : candidate->ballot;
  auto vote = [&](Uid uid) {
    auto it = ballot.find(uid);
    return it == ballot.end() ? 0 : it->second;
  };
  // What is committed may be with any one of those that are left.
  const Vote result =
      memberships_.is_reduced() ? unanimous(membership(), vote) : vote_result(membership(), vote);
  switch (result) {
    case Vote::kPending:
      return;
    case Vote::kLost:
      return become_follower(term(), Uid{});
    case Vote::kWon:
      if (pre) return start_election(false);
      if (!is_forced() || !has_remnants_) return become_leader();
      std::get<Candidate>(role_).has_won = true;
  }
}

void Group::Impl::set_has_remnants(bool has_remnants) {
  has_remnants_ = has_remnants;
  if (!has_remnants && may_fill_gaps()) become_leader();
}

bool Group::Impl::may_fill_gaps() const {
  const auto* candidate = std::get_if<Candidate>(&role_);
  return candidate != nullptr && candidate->has_won;
}

bool Group::Impl::in_lease() const {
  if (is_mutant(Mutant::kNoPreVoteNoCheckQuorum)) return false;
  if (leading() != nullptr) return true;  // check-quorum ends a leadership that nobody follows
  const auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || follower->leader.value == 0) return false;
  return follower->quiet || follower->silent_ticks < config_.election_ticks;
}

bool Group::Impl::is_up_to_date(const VoteRequest& request) const {
  if (is_mutant(Mutant::kVoteByIndexAlone)) return request.last >= log_.last();
  const LogEnd end{request.last_term, request.last};
  // A candidate that is not forced needs only a majority, and would mark no loss.
  if (is_forced() && (request.forced || !memberships_.has_majority_left())) {
    // Of two equal logs, the one that had reached further has the intact entries after the gap.
    return end > log_.end() || (end == log_.end() && (request.had >= had_ || !request.forced));
  }
  return end >= (request.complete ? log_.end() : std::max(log_.end(), had_));
}

void Group::Impl::refuse_in_lease(const Message& message, const VoteRequest& request) {
  // A member that asks does not hear its leader: end the silence it may have slept through.
  if (Leader* leader = leading()) {
    auto follower = leader->followers.find(message.from);
    if (follower != leader->followers.end()) {
      mark<"raft 16: a stuck candidate is told of its leader">();
      stir(*leader);
      follower->second.tell = true;
    }
  }
  tell_gone(message);
  if (request.pre) send_now(message.from, VoteAnswer{.pre = true, .granted = false});
}

void Group::Impl::on_vote_request(const Message& message, const VoteRequest& request) {
  const bool newer = message.term > term();
  // A leader also helps a member whose term lags behind.
  if ((newer || leading() != nullptr) && !request.transfer && in_lease()) {
    mark<"raft 16: a vote is refused in the lease of a leader">();
    return refuse_in_lease(message, request);
  }
  if (newer && !is_up_to_date(request)) mark<"raft 18: a higher term with an older log">();
  if (request.pre) {
    const bool granted = newer && is_up_to_date(request);
    if (granted) mark<"raft 17: a pre-vote is granted">();
    // Who asks has no leader and cannot win: this one might.
    if (newer && !granted && !std::holds_alternative<Candidate>(role_)) hurry_timer();
    Message answer = message_to(message.from, VoteAnswer{.pre = true, .granted = granted});
    if (granted) answer.term = message.term;
    out_.at_once.push_back(std::move(answer));
    return;
  }
  if (newer) become_follower(message.term, Uid{});
  if (request.forced) forced_term_ = std::max(forced_term_, message.term);
  if (!membership().is_voter(self())) mark<"raft 8: who is no voter is asked for a vote">();
  const bool current = message.term == term();
  const bool free = hard_.vote == message.from || (hard_.vote.value == 0 && leader().value == 0);
  const bool granted = current && free && is_up_to_date(request);
  if (!free && current) mark<"raft 7: a second vote in a term is refused">();
  if (newer && !granted) mark<"raft 7: a higher term without a vote does not reset the timer">();
  if (granted) {
    if (hard_.vote.value == 0) set_hard({term(), message.from});
    restart_timer();
  }
  send_durably(message.from, VoteAnswer{.pre = false, .granted = granted});
}

void Group::Impl::on_vote_answer(const Message& message, const VoteAnswer& answer) {
  Ballot* ballot = nullptr;
  if (answer.pre) {
    auto* candidate = std::get_if<PreCandidate>(&role_);
    // A grant names the term it was asked for; one of an earlier campaign does not count.
    const Term expected = answer.granted ? term().plus(1) : term();
    if (candidate != nullptr && message.term != expected) mark<"raft 17: a pre-vote of the past">();
    if (candidate != nullptr && message.term == expected) ballot = &candidate->ballot;
  } else if (auto* candidate = std::get_if<Candidate>(&role_)) {
    ballot = &candidate->ballot;
  }
  if (ballot == nullptr) {
    mark<"raft 19: a vote that comes too late">();
    return;
  }
  ballot->try_emplace(message.from, answer.granted ? 1 : -1);
  decide();
}

void Group::Impl::become_follower(Term new_term, Uid leader) {
  if (leading() != nullptr) {
    lose_leadership();
    restart_timer();
  }
  if (new_term > term()) set_hard({new_term, Uid{}});
  if (leader != Uid{}) head_start_ticks_ = 0;
  role_ = Follower{.leader = leader};
}

}  // namespace strandlog::raft
