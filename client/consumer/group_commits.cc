// A queue of commits; see group_commits.h.
#include "client/consumer/group_commits.h"

#include <algorithm>
#include <utility>

#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

bool is_of_the_same(const std::vector<wire::CommittedOffset>& a,
                    const std::vector<wire::CommittedOffset>& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](const auto& x, const auto& y) { return x.where == y.where; });
}

}  // namespace

// A damaged replica lets another one lead; where its broker was, one of another cluster may be.
bool is_no_coordinator(strandlog::Code code) {
  return code == strandlog::Code::kFaulty || code == strandlog::Code::kWrongIdentity;
}

Error no_member_now(Written written) {
  return public_error(
      strandlog::Code::kFenced,
      "this consumer was removed from its group: other members may now read its partitions",
      written);
}

void GroupCommits::add(std::vector<wire::CommittedOffset> offsets, uint64_t generation,
                       Time deadline, Committed done) {
  Commit commit{std::move(offsets), {}, deadline, generation, ++last_number_};
  // The first may be under way.
  if (commits_.size() >= 2 && is_of_the_same(commits_.back().offsets, commit.offsets)) {
    commit.done = std::move(commits_.back().done);
    commits_.pop_back();
  }
  commit.done.push_back(std::move(done));
  commits_.push_back(std::move(commit));
}

std::set<wire::TopicPartition> GroupCommits::partitions() const {
  std::set<wire::TopicPartition> partitions;
  for (const Commit& commit : commits_) {
    for (const auto& item : commit.offsets) partitions.insert(item.where);
  }
  return partitions;
}

void GroupCommits::send(Time now, const std::string& address, Term term, const std::string& group,
                        const std::string& member) {
  const Commit& commit = commits_.front();
  wire::CommitOffsetsRequest request;
  request.commit.group = group;
  request.commit.member = member;
  request.commit.items = commit.offsets;
  request.commit.generation = commit.generation;
  request.commit.number = commit.number;
  if (member.empty()) request.commit.term = term;
  Outgoing outgoing;
  outgoing.address = address;
  outgoing.body = std::move(request);
  outgoing.deadline = std::max(commit.deadline, now.plus_ms(1));
  asked_ = address;
  request_ =
      requests_.send(now, std::move(outgoing), [this](Reply reply) { on_reply(std::move(reply)); });
}

void GroupCommits::on_reply(Reply reply) {
  request_ = 0;
  const auto* answer = std::get_if<wire::CommitOffsetsAnswer>(&reply.answer.body);
  const bool goes_on =
      !reply.failure && reply.answer.error && is_no_coordinator(reply.answer.error->code);
  Result<void> outcome;
  if (reply.failure) {
    outcome = std::move(*reply.failure);
  } else if (reply.answer.error) {
    outcome = public_error(*reply.answer.error, "");
  } else if (!answer || !answer->refused.empty()) {
    outcome = public_error(strandlog::Code::kFenced,
                           "some partitions now belong to another member of the group, or the "
                           "group has members and this consumer is not one of them");
  }
  // A coordinator that loses its leadership says `stale` of what it has proposed.
  Commit& commit = commits_.front();
  commit.may_count |= reply.failure.has_value() ||
                      (answer && answer->refused.size() < commit.offsets.size()) ||
                      (reply.answer.error && reply.answer.error->code == strandlog::Code::kStale);
  if (!outcome.ok() && commit.may_count) {
    Error why = outcome.error();
    why.written = Written::kMaybe;
    outcome = std::move(why);
  }
  // The same offsets twice do no harm.
  const bool passes = !outcome.ok() && (goes_on || outcome.error().retry == Retry::kSafe);
  if (passes && now_ < commit.deadline) return owner_.on_commit_failed();
  end_first(outcome);
}

// A commit that is taken all the same is told from later ones by its number.
void GroupCommits::give_up_attempt() {
  if (request_ == 0) return;
  requests_.cancel(std::exchange(request_, 0));
  commits_.front().may_count = true;
}

void GroupCommits::fence() {
  requests_.cancel(std::exchange(request_, 0));
  for (const Commit& commit : std::exchange(commits_, {})) {
    commit.end(no_member_now(Written::kMaybe));
  }
}

void GroupCommits::turn(Time now) {
  now_ = now;
  while (next_deadline() <= now) {
    end_first(public_error(strandlog::Code::kTimeout,
                           "timed out waiting for the group coordinator to confirm the commit",
                           Written::kMaybe));
  }
}

void GroupCommits::end_first(const Result<void>& outcome) {
  const Commit commit = std::move(commits_.front());
  commits_.pop_front();
  owner_.on_commit_ended();
  commit.end(outcome);
}

}  // namespace strandlog::client
