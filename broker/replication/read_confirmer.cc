#include "broker/replication/read_confirmer.h"

#include <algorithm>

#include "base/version.h"
#include "broker/replication/replicas.h"
#include "raft/quorum.h"

namespace strandlog::broker {

void ReadConfirmer::confirm(Replica& replica, uint64_t token) {
  const raft::Group& group = *replica.group;
  const raft::Membership& members = group.membership();
  const Uid self = replica.spec.uid;
  const auto can_ask = [&](Uid uid) {
    const BrokerId broker = members.find(uid)->broker;
    return uid != self && replicas_.alive(broker) && peers_.supports(broker, kLevelLeaderChecks);
  };
  // Before a commit in its own term, a leader does not know what is committed.
  const bool may_check =
      replica.leads() && group.committed_in_term() && members.voters.size() > 1 &&
      members.outgoing.empty() &&
      raft::has_quorum(members, [&](Uid one) { return one == self || can_ask(one); });
  if (!may_check) return replicas_.read_index(replica, token);

  for (const raft::Member& voter : members.voters) {
    if (can_ask(voter.uid))
      gathering_.questions[voter.broker].push_back({gathering_.reads.size(), voter.uid});
  }
  gathering_.reads.push_back({self, group.term(), group.commit(), token});
  if (++gathering_.open == kMaxReadsPerCheck) send();
}

void ReadConfirmer::send() {
  if (gathering_.open == 0) return;
  Batch& batch = sent_[++last_number_] = std::exchange(gathering_, {});
  batch.sent_at_tick = replicas_.ticks();
  for (const auto& [broker, questions] : batch.questions) {
    wire::LeaderCheck check{last_number_};
    check.items.reserve(questions.size());
    for (const Question& question : questions) {
      const Read& read = batch.reads[question.read];
      check.items.push_back({read.leader, question.follower, read.term});
    }
    peers_.check(broker, std::move(check));
  }
}

// A replica that is in this term has voted in no later one, so the response needs no flush.
bool ReadConfirmer::follows(BrokerId from, const wire::LeaderCheck::Item& item) const {
  const Replica* replica = replicas_.find(item.follower);
  if (replica == nullptr || replica->group == nullptr) return false;
  const raft::Member* leader = replica->group->membership().find(item.leader);
  return leader != nullptr && leader->broker == from && replica->group->term() == item.term &&
         replica->group->leader() == item.leader;
}

bool ReadConfirmer::has_quorum(const Read& read) const {
  const Replica* replica = replicas_.find(read.leader);
  return replica != nullptr && replica->leads() && replica->group->term() == read.term &&
         raft::has_quorum(replica->group->membership(), [&read](Uid uid) {
           return uid == read.leader || std::ranges::count(read.confirmed, uid) > 0;
         });
}

void ReadConfirmer::on_verdict(BrokerId from, const wire::LeaderVerdict& verdict) {
  const auto found = sent_.find(verdict.number);
  if (found == sent_.end() || !std::ranges::is_sorted(verdict.refused)) return;
  Batch& batch = found->second;
  const auto questions = batch.questions.extract(from);
  if (questions.empty()) return;
  for (size_t i = 0; i < questions.mapped().size(); ++i) {
    const Question& question = questions.mapped()[i];
    Read& read = batch.reads[question.read];
    if (read.token == 0 || std::ranges::binary_search(verdict.refused, i)) continue;
    read.confirmed.push_back(question.follower);
    if (!has_quorum(read)) continue;
    ready_.emplace_back(read.leader, raft::ReadReady{std::exchange(read.token, 0), read.commit});
    --batch.open;
  }
  if (batch.open > 0 && !batch.questions.empty()) return;
  fall_back(batch);
  sent_.erase(found);
}

void ReadConfirmer::tick() {
  while (!sent_.empty() && replicas_.ticks() >= sent_.begin()->second.sent_at_tick + kWaitTicks) {
    fall_back(sent_.begin()->second);
    sent_.erase(sent_.begin());
  }
}

void ReadConfirmer::fall_back(Batch& batch) {
  for (const Read& read : batch.reads) {
    if (read.token == 0) continue;
    Replica* replica = replicas_.find(read.leader);
    if (replica != nullptr && replica->group != nullptr) {
      replicas_.read_index(*replica, read.token);
    } else {
      ready_.emplace_back(read.leader, raft::ReadReady{read.token, std::nullopt});
    }
  }
}

}  // namespace strandlog::broker
