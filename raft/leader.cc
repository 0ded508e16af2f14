// A leader: proposals, commit, heartbeats, silence, check-quorum (Raft thesis 6.2), transfer
// (3.10).
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "raft/group_impl.h"

namespace strandlog::raft {
namespace {

// After so many heartbeat intervals without an election, a read or a change of sessions, a leader's
// followers may rely on its session alone.
constexpr uint32_t kSettleHeartbeats = 2;

}  // namespace

void Group::Impl::become_leader() {
  CHECK(std::holds_alternative<Candidate>(role_) && hard_.vote == self() && hard_is_durable());
  vain_terms_ = 0;
  role_ = Leader{};
  memberships_.let_newcomers_listen(self());
  match_followers();  // the no-op is the first they are sent
  // The voters get time to respond, so that an election does not look like a loss of replicas.
  for (auto& [uid, progress] : leading()->followers) {
    progress.was_in_sync = membership().is_voter(uid);
    if (progress.was_in_sync) progress.assume_in_sync(2 * config_.election_ticks);
  }
  // Entries of older terms commit only through one of this term (thesis 3.6.2).
  const Index noop = append_own();
  leading()->noop = noop;
  out_.noop = noop;
  forget_cut();
  if (is_forced()) out_.loss_marker = append_own();
  out_.became_leader = term();
}

Index Group::Impl::append_own() {
  const Index index = log_.last().plus(1);
  log_.append(index, term());
  if (!out_.append_first) out_.append_first = index;
  out_.append_last = index;
  return index;
}

Result<Index> Group::Impl::propose() {
  Leader* leader = leading();
  if (leader == nullptr) return not_leading();
  if (leader->transfer) return transferring();
  // It steps down when its removal is committed, and would never learn what became of a later
  // entry.
  if (!membership().is_voter(self())) return Error{Code::kBusy, "the leader is being removed"};
  leave_quiet(*leader);
  return append_own();
}

Error Group::Impl::not_leading() const {
  return {Code::kNotLeader, "replica " + std::to_string(self().value) + " does not lead in term " +
                                std::to_string(term().value)};
}

Error Group::Impl::transferring() const {
  return {Code::kBusy,
          "leadership is moving to replica " + std::to_string(leading()->transfer->target.value)};
}

void Group::Impl::lose_leadership() {
  for (const auto& [uid, progress] : leading()->followers) send_now(uid, StepDown{});
  drop_reads(*leading());
  out_.lost_leadership = true;
}

void Group::Impl::step_down() {
  if (leading() != nullptr) become_follower(term(), Uid{});
}

bool Group::Impl::has_answers(const Leader& leader) const {
  return has_quorum(membership(), [&](Uid uid) {
    return uid == self() || leader.followers.at(uid).silent_ticks < config_.election_ticks;
  });
}

bool Group::Impl::has_sessions(const Leader& leader, const Liveness& liveness) const {
  return has_quorum(membership(), [&](Uid uid) {
    return uid == self() || liveness.alive(leader.followers.at(uid).broker);
  });
}

bool Group::Impl::is_settled(const Leader& leader, const Liveness& liveness) const {
  const Index last = log_.last();
  if (commit_ != last || log_.durable() != last || leader.transfer) return false;
  if (!leader.reads.empty() || !leader.waiting_reads.empty()) return false;
  for (const auto& [uid, progress] : leader.followers) {
    if (!liveness.alive(progress.broker)) continue;
    const Index will_know = std::max(progress.known_commit, progress.noticed_commit);
    if (progress.match() != last || will_know != commit_) return false;
  }
  return has_sessions(leader, liveness);
}

bool Group::Impl::relies_on_session(const Leader& leader, const Progress& progress) {
  return leader.is_steady && progress.told_quiet && progress.pace() == Pace::kReplicate;
}

void Group::Impl::tick_leader(Leader& leader, const Liveness& liveness) {
  if (!leader.quiet) return tick_busy(leader, liveness);
  if (++leader.check_ticks < config_.election_ticks) return;
  leader.check_ticks = 0;
  if (!has_sessions(leader, liveness)) step_down();
}

void Group::Impl::tick_busy(Leader& leader, const Liveness& liveness) {
  for (auto& [uid, progress] : leader.followers) {
    progress.reachable = liveness.alive(progress.broker);
    progress.tick();
    measure_lag(progress);
    // Lost without trace, or a disk slower than an election: ask again what is there. Where others
    // commit without it, it may take longer for much: its disk writes other logs, too.
    const uint64_t windows = progress.unanswered_bytes() / config_.window_bytes;
    const bool is_waited_for = progress.match() >= commit_;
    const uint64_t patience = is_waited_for ? 1 : 1 + std::min<uint64_t>(windows, 3);
    if (progress.stalled_ticks() >= config_.election_ticks * patience) progress.stalled();
  }
  expire_reads(leader);
  if (leader.transfer && ++leader.transfer->ticks >= config_.election_ticks) {
    mark<"raft 14: a transfer is given up">();
    leader.transfer.reset();
  }
  const uint32_t enough = kSettleHeartbeats * config_.heartbeat_ticks;
  leader.steady_ticks = std::min(leader.steady_ticks + 1, enough);
  if (leader.steady_ticks == enough && is_settled(leader, liveness)) return go_quiet(leader);
  // A learner shows by its answers to heartbeats that it keeps up.
  const bool has_only_proposals = !leader.transfer && leader.reads.empty() &&
                                  leader.waiting_reads.empty() && membership().learners.empty();
  if (leader.steady_ticks == enough && has_only_proposals && committed_in_term() &&
      has_sessions(leader, liveness))
    leader.is_steady = true;
  if (++leader.heartbeat_ticks >= config_.heartbeat_ticks) {
    leader.heartbeat_ticks = 0;
    const bool checks = !is_mutant(Mutant::kNoPreVoteNoCheckQuorum);
    if (checks && !has_answers(leader)) {
      mark<"raft 15: too few answers end a leadership">();
      return step_down();
    }
    for (auto& [uid, progress] : leader.followers) {
      progress.heartbeat_passed();
      // One that stops answering gets heartbeats again, and so the quorum check sees it.
      progress.tell |= !relies_on_session(leader, progress) || progress.silent_ticks >= enough;
    }
  }
}

void Group::Impl::go_quiet(Leader& leader) {
  mark<"raft 26: a leader falls silent">();
  leader.quiet = leader.is_steady = true;
  leader.check_ticks = 0;
  for (auto& [uid, progress] : leader.followers) progress.tell |= !progress.told_quiet;
}

void Group::Impl::leave_quiet(Leader& leader) {
  if (!std::exchange(leader.quiet, false)) return;
  mark<"raft 26: a silent leader is stirred">();
  leader.heartbeat_ticks = 0;
  for (auto& [uid, progress] : leader.followers) {
    progress.silent_ticks = 0;
    progress.commits_told = 0;
  }
}

void Group::Impl::stir(Leader& leader) {
  leave_quiet(leader);
  leader.steady_ticks = 0;
  if (std::exchange(leader.is_steady, false)) tell_all(leader);
}

void Group::Impl::measure_lag(Progress& progress) {
  progress.measure_lag(std::max(commit_, leading()->noop), config_.max_lag_ticks);
  if (std::exchange(progress.was_in_sync, progress.is_in_sync()) != progress.is_in_sync())
    ++in_sync_version_;
}

std::vector<Uid> Group::Impl::out_of_sync() const {
  std::vector<Uid> members;
  if (leading() == nullptr || is_mutant(Mutant::kHeardMeansInSync)) return members;
  for (const auto& [uid, progress] : leading()->followers) {
    if (!progress.is_in_sync()) members.push_back(uid);
  }
  return members;
}

void Group::Impl::maybe_commit() {
  const Leader& leader = *leading();
  const Index reached = committed_index(membership(), [&](Uid uid) {
    return uid == self() ? log_.durable() : leader.followers.at(uid).match();
  });
  // Never by counting copies of an older term's entries (thesis figure 3.7).
  const bool own = log_.term_at(reached) == term() || is_mutant(Mutant::kCommitOlderTerm);
  if (reached > commit_ && !own) mark<"raft 1: copies of an older term's entry do not commit it">();
  if (reached > commit_ && own) advance_commit(reached);
}

void Group::Impl::on_append_answer(const Message& message, const AppendAnswer& answer) {
  Leader* leader = leading();
  if (leader == nullptr) return;
  auto found = leader->followers.find(message.from);
  if (found == leader->followers.end()) return;
  Progress& progress = found->second;
  if (answer.accepted && answer.match > log_.last()) return;  // no entry of ours
  progress.silent_ticks = 0;
  progress.defers_commit = answer.defers_commit;
  progress.takes_notices = answer.takes_notices;
  progress.known_commit = std::max(progress.known_commit, std::min(answer.commit, commit_));
  progress.told_commit = std::max(progress.told_commit, progress.known_commit);
  // A round this leader never began confirms nothing.
  if (answer.read_round <= leader->read_round || is_mutant(Mutant::kReadRoundReused)) {
    progress.read_round = std::max(progress.read_round, answer.read_round);
  }
  if (answer.accepted) {
    if (progress.accepted(answer.match)) maybe_commit();
    progress.follow(commit_);
    measure_lag(progress);
  } else {
    on_refusal(progress, answer);
  }
  confirm_reads(*leader);
}

void Group::Impl::on_refusal(Progress& progress, const AppendAnswer& answer) {
  // Below the start nothing is known of terms; a snapshot will be needed.
  const Index back = answer.hint < log_.start()
                         ? answer.hint
                         : log_.last_with_term_at_most(answer.hint, answer.hint_term);
  progress.refused(answer.prev, back);
}

Result<void> Group::Impl::transfer_to(Uid target) {
  Leader* leader = leading();
  if (leader == nullptr) {
    return Error{Code::kNotLeader, "only a leader can hand over leadership"};
  }
  const std::string name = "replica " + std::to_string(target.value);
  auto is_target = [&](const Member& member) { return member.uid == target; };
  if (target == self() ||
      std::none_of(membership().voters.begin(), membership().voters.end(), is_target)) {
    return Error{Code::kInvalidArgument, name + " is not another voter of this group"};
  }
  if (leader->transfer) {
    if (leader->transfer->target == target) return {};
    return Error{Code::kBusy, "leadership is already moving to replica " +
                                  std::to_string(leader->transfer->target.value)};
  }
  leader->transfer = Transfer{.target = target};
  stir(*leader);
  return {};
}

void Group::Impl::advance_transfer(Leader& leader) {
  if (!leader.transfer || leader.transfer->fired) return;
  auto target = leader.followers.find(leader.transfer->target);
  if (target == leader.followers.end() || target->second.match() != log_.last()) return;
  // Otherwise the leader could not tell its clients that their last entries are committed.
  if (commit_ != log_.last()) return;
  mark<"raft 14: a transfer's target has caught up">();
  leader.transfer->fired = true;
  // A deferred notice would be stale once the target has raised its term.
  if (Progress& progress = target->second;
      (progress.defers_commit && progress.told_commit < commit_) ||
      progress.known_commit < progress.noticed_commit)
    tell(leader, target->first, progress);
  send_now(leader.transfer->target, TimeoutNow{});
}

}  // namespace strandlog::raft
