// CommitRule: which sequences of commit indexes it accepts.
#include "tests/sim/commit_rule.h"

#include <gtest/gtest.h>

namespace strandlog::sim {
namespace {

/// A leader is elected with ten entries, then sends appends with these commit indexes.
bool commit_rule_accepts(std::initializer_list<uint64_t> commits, uint32_t frames = 1) {
  CommitRule rule;
  wire::RaftMessage message;
  message.kind = wire::RaftMessage::Kind::kVoteRequest;
  message.last = Index{10};
  rule.observe(message);
  message.kind = wire::RaftMessage::Kind::kAppend;
  message.frames = frames;
  for (const uint64_t commit : commits) {
    message.commit = Index{commit};
    rule.observe(message);
  }
  return rule.violations().empty();
}

TEST(CommitRule, AcceptsAStepIntoTheLeadersTerm) {
  EXPECT_TRUE(commit_rule_accepts({4, 4, 11, 12}));
}

TEST(CommitRule, AcceptsAnAppendThatWaitedForTheDisk) {
  EXPECT_TRUE(commit_rule_accepts({4, 11, 4}));
}

TEST(CommitRule, IgnoresHeartbeats) { EXPECT_TRUE(commit_rule_accepts({2, 4}, 0)); }

TEST(CommitRule, RejectsAStepWithinOlderTerms) { EXPECT_FALSE(commit_rule_accepts({4, 10})); }

}  // namespace
}  // namespace strandlog::sim
