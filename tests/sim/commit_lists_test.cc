// Commit indexes that travel as one list per peer, and groups that rely on the broker session.
#include <gtest/gtest.h>

#include "broker/api/inspector.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

void expect_followers_know_the_commit(Story& story) {
  for (const int partition : {0, 1}) {
    for (size_t broker = 1; broker <= 3; ++broker) {
      const auto& replicas = story.cluster.broker(broker).shard().inspector().replicas().all();
      const broker::Replica& replica = replicas.at(story.uid(broker, partition));
      story.expect(replica.commit == replica.stored->last,
                   "I58: a replica of an idle group does not know its commit index");
    }
  }
}

uint64_t raft_messages_of(Story& story) {
  uint64_t sum = 0;
  for (size_t broker = 1; broker <= 3; ++broker) {
    sum += story.cluster.broker(broker).shard().inspector().metrics().counters.at(
        "raft_messages_sent_total");
  }
  return sum;
}

TEST(CommitLists, ReachEveryFollowerOverALossyNetwork) {
  Story story;
  story.make_leader(story.leader(0), 1);
  for (int i = 0; i < 60; ++i) {
    story.send(0, 1);
    story.cluster.network().weather().lost_percent = 50;
    story.wait_ms(60);
    story.cluster.network().weather().lost_percent = 0;
    story.send(1, 1);
    story.wait_ms(2500);
    expect_followers_know_the_commit(story);
  }

  EXPECT_EQ(story.end(), std::vector<std::string>());
}

TEST(CommitLists, SpareALoneAppendTheAnswersToItsCommit) {
  Story story;
  story.send(0, 1);
  story.wait_ms(10'000);
  const uint64_t before = raft_messages_of(story);

  for (int i = 0; i < 10; ++i) {
    story.send(0, 1);
    story.wait_ms(300);
  }

  EXPECT_EQ(raft_messages_of(story) - before, 10 * (4 + 2u));
  expect_followers_know_the_commit(story);
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

// The followers have everything, so only heartbeats make them answer.
TEST(CommitLists, ASteadyLeaderWithASlowDiskKeepsItsQuorum) {
  Story story;
  story.send(0, 1);
  story.wait_ms(2000);
  const size_t leader = story.leader(0);
  const Term term = story.replica(leader, 0).term;

  story.cluster.broker(leader).stall_disk(900);
  story.send(0, 1);
  story.wait_ms(4000);

  story.expect(story.replica(leader, 0).term == term, "I58: a steady leader lost its quorum");
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

}  // namespace
}  // namespace strandlog::sim
