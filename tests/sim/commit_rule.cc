// Compares the commit index of each append with the leader's log at its election.
#include "tests/sim/commit_rule.h"

#include <fmt/core.h>

#include <algorithm>

namespace strandlog::sim {

void CommitRule::observe(const wire::RaftMessage& message) {
  const std::tuple key{message.group, message.from, message.term};
  if (message.kind == wire::RaftMessage::Kind::kVoteRequest && !message.pre)
    elections_[key] = {message.last, std::nullopt};
  if (message.kind == wire::RaftMessage::Kind::kAppendAnswer && message.accepted) {
    Index& match = acknowledged_[{message.from, message.term}];
    match = std::max(match, message.match);
  }
  // A heartbeat's commit index is capped at the follower's match index.
  if (message.kind != wire::RaftMessage::Kind::kAppend || message.frames == 0) return;
  const auto election = elections_.find(key);
  if (election == elections_.end() || message.commit > election->second.last) return;
  std::optional<Index>& inherited = election->second.inherited_commit;
  if (!inherited) inherited = message.commit;
  if (*inherited == message.commit || !violations_.empty()) return;
  violations_.push_back(
      fmt::format("I47: replica {} sent commit indexes {} and {} in term {}, both of older terms",
                  message.from.value, inherited->value, message.commit.value, message.term.value));
}

void CommitRule::observe(const wire::CommitNotice& notice) {
  const Index match = acknowledged_[{notice.to, notice.term}];
  if (notice.commit <= match || !violations_.empty()) return;
  violations_.push_back(
      fmt::format("I58: replica {} was told of commit index {} in term {}, and has only {}",
                  notice.to.value, notice.commit.value, notice.term.value, match.value));
}

}  // namespace strandlog::sim
