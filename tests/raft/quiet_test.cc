// Silence: when a group stops talking, and everything that ends it.
#include <gtest/gtest.h>

#include "tests/raft/group_tester.h"

namespace strandlog::raft {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;

/// A leader of three whose followers know all; the lines of the tick that made it quiet.
Lines make_quiet(GroupTester& group) {
  group.elect();
  for (int i = 0; i < 20 && !group.group.quiet(); ++i) {
    group.accept(2, 1, 1);
    if (!group.liveness.dead.contains(3)) group.accept(3, 1, 1);
    group.tick();
  }
  EXPECT_TRUE(group.group.quiet());
  return describe(group.out);
}

TEST(GroupQuiet, LeaderAnnouncesSilenceAndKeepsIt) {
  GroupTester group({});
  EXPECT_THAT(make_quiet(group),
              testing::IsSupersetOf({"1->2 t1 append prev=1/1 last=1 commit=1 quiet",
                                     "1->3 t1 append prev=1/1 last=1 commit=1 quiet"}));

  EXPECT_THAT(group.tick(200), IsEmpty());
  EXPECT_EQ(group.group.role(), Role::kLeader);
}

TEST(GroupQuiet, FollowerWaitsWhileTheSessionStands) {
  GroupTester group({.log = {1}});
  group.receive(2, 1, append_of(1, 1, {}, 1, 0, true));

  EXPECT_THAT(group.tick(200), IsEmpty());
  EXPECT_TRUE(group.group.quiet());
  group.liveness.dead = {2};
  group.tick(3);
  EXPECT_EQ(group.group.role(), Role::kPreCandidate);
}

// Both hear of it at once, and would vote for themselves if they asked at once.
TEST(GroupQuiet, ThoseWhoseLeaderIsGoneCampaignInTurns) {
  std::set<uint64_t> first;
  for (uint64_t term = 1; term <= 8; ++term) {
    std::map<uint64_t, int> delays;
    for (const uint64_t self : {1, 3}) {
      GroupTester group({.self = self, .log = {1}, .term = term, .seed = 7});
      group.receive(2, term, append_of(1, 1, {}, 1, 0, true));
      group.group.peer_down(BrokerId{2});
      while (group.group.role() == Role::kFollower) {
        group.tick();
        ++delays[self];
      }
    }
    EXPECT_EQ(delays[1] + delays[3], 3) << "after one tick and after two";
    first.insert(delays[1] == 1 ? 1 : 3);
  }
  EXPECT_EQ(first.size(), 2u) << "it is not always the same one";
}

// Replica 3 is being replaced by 4: 1 and 3 need each other's vote for the majority of before.
TEST(GroupQuiet, ThoseWhoVoteInAJointConfigurationTakeTurns) {
  std::set<int> delays;
  for (const uint64_t self : {1, 3}) {
    const Given given{.self = self, .log = {1}};
    Restored restored = GroupTester::restored(given);
    restored.memberships = {members_of({1, 2, 4}, {}, {1, 2, 3})};
    GroupTester group(given, restored);
    group.receive(2, 1, append_of(1, 1, {}, 1, 0, true));
    group.group.peer_down(BrokerId{2});
    int delay = 0;
    for (; delay < 20 && group.group.role() == Role::kFollower; ++delay) group.tick();
    delays.insert(delay);
  }
  EXPECT_EQ(delays.size(), 2u);
  EXPECT_LE(*delays.rbegin(), 3);
}

TEST(GroupQuiet, LeaseEndsWithTheSession) {
  GroupTester group({.log = {1}});
  group.receive(2, 1, append_of(1, 1, {}, 1, 0, true));
  group.tick(100);
  EXPECT_THAT(group.receive(3, 2, vote_request(1, 1, true)),
              ElementsAre("1->3 t1 pre-vote refused"));

  group.group.peer_down(BrokerId{2});
  EXPECT_THAT(group.receive(3, 2, vote_request(1, 1, true)),
              ElementsAre("1->3 t2 pre-vote granted"));
}

TEST(GroupQuiet, ProposalEndsIt) {
  GroupTester group({});
  make_quiet(group);

  ASSERT_TRUE(group.group.propose().ok());

  EXPECT_FALSE(group.group.quiet());
  EXPECT_THAT(group.take(), Contains("send ->2 t1 prev=1/1 last=2 commit=1"));
}

TEST(GroupQuiet, OneProposalCostsNoHeartbeat) {
  GroupTester group({});
  make_quiet(group);

  ASSERT_TRUE(group.group.propose().ok());
  EXPECT_THAT(group.take(), testing::Not(Contains(testing::HasSubstr("->2 t1 append prev"))));
  ASSERT_EQ(group.out.sends.size(), 2u);
  EXPECT_TRUE(group.out.sends[0].quiet);
  group.answer_sends();
  group.persist();
  for (const uint64_t commit : {1u, 2u}) {
    group.accept(2, 2, commit);
    group.accept(3, 2, commit);
  }

  EXPECT_THAT(group.tick(), IsEmpty());
  EXPECT_TRUE(group.group.quiet());
}

TEST(GroupQuiet, AProposalWithoutAnswersStillEndsTheLeadership) {
  GroupTester group({});
  make_quiet(group);

  ASSERT_TRUE(group.group.propose().ok());
  group.tick(200);

  EXPECT_NE(group.group.role(), Role::kLeader);
}

TEST(GroupQuiet, WakeDuringAProposalBringsHeartbeatsBack) {
  GroupTester group({});
  make_quiet(group);
  ASSERT_TRUE(group.group.propose().ok());
  group.take();

  group.group.wake();

  EXPECT_THAT(group.take(), Contains("1->2 t1 append prev=1/1 last=1 commit=1"));
}

TEST(GroupQuiet, ReadSessionChangesAndWakeEndIt) {
  const std::vector<std::function<void(Group&)>> causes = {
      [](Group& group) { group.read_index(1); },
      [](Group& group) { group.peer_down(BrokerId{3}); },
      [](Group& group) { group.peer_up(BrokerId{3}, true); },
      [](Group& group) { group.wake(); },
      [](Group& group) { group.step_down(); },
      [](Group& group) { (void)group.transfer_to(Uid{2}).ok(); },
  };
  for (const auto& cause : causes) {
    GroupTester group({});
    make_quiet(group);
    cause(group.group);
    EXPECT_FALSE(group.group.quiet());
    EXPECT_THAT(group.take(), testing::Not(IsEmpty()));
  }
}

TEST(GroupQuiet, SessionOfAStrangerDoesNotEndIt) {
  GroupTester group({});
  make_quiet(group);

  group.group.peer_down(BrokerId{9});
  group.group.peer_up(BrokerId{9}, true);

  EXPECT_TRUE(group.group.quiet());
  EXPECT_THAT(group.take(), IsEmpty());
}

TEST(GroupQuiet, VoteRequestIsAnsweredByAHeartbeatAtOnce) {  // cases 16, 26
  for (const bool pre : {true, false}) {
    GroupTester group({});
    make_quiet(group);

    EXPECT_THAT(group.receive(3, 2, vote_request(1, 1, pre)),
                Contains("1->3 t1 append prev=1/1 last=1 commit=1"));
    EXPECT_EQ(group.group.role(), Role::kLeader);
    EXPECT_FALSE(group.group.quiet());
  }
}

TEST(GroupQuiet, AbsentBrokerDoesNotKeepItAwakeAndIsProbedWhenItReturns) {
  GroupTester group({});
  group.liveness.dead = {3};
  make_quiet(group);
  EXPECT_THAT(group.tick(100), IsEmpty());

  group.liveness.dead = {};
  group.group.peer_up(BrokerId{3}, true);

  EXPECT_THAT(group.take(), Contains("send ->3 t1 prev=0/0 last=1 commit=1"));
}

TEST(GroupQuiet, LeaderCountsSessionsForItsQuorum) {  // case 15
  GroupTester group({});
  make_quiet(group);

  group.liveness.dead = {2};
  group.tick(40);
  EXPECT_EQ(group.group.role(), Role::kLeader);
  group.liveness.dead = {2, 3};
  group.tick(10);
  EXPECT_EQ(group.group.role(), Role::kFollower);
}

TEST(GroupQuiet, WokenFollowerCountsAFullTimeout) {
  GroupTester group({.log = {1}});
  group.receive(2, 1, append_of(1, 1, {}, 1, 0, true));
  group.group.wake();

  group.tick(9);
  EXPECT_EQ(group.group.role(), Role::kFollower);
  group.tick(11);
  EXPECT_EQ(group.group.role(), Role::kPreCandidate);
}

TEST(GroupQuiet, RestartedLeaderIsNotWaitedFor) {
  GroupTester group({.log = {1}});
  group.receive(2, 1, append_of(1, 1, {}, 1, 0, true));

  group.group.peer_up(BrokerId{2}, true);
  group.tick(3);

  EXPECT_EQ(group.group.role(), Role::kPreCandidate);
}

TEST(GroupQuiet, ABusyLeaderSendsNoHeartbeatsWhileItsAppendsAreAnswered) {
  GroupTester group({});
  make_quiet(group);
  size_t heartbeats = 0;

  for (uint64_t last = 2; last < 30; ++last) {
    ASSERT_TRUE(group.group.propose().ok());
    group.take();
    for (const uint64_t uid : {2, 3}) group.group.sent(Uid{uid}, Index{last}, 10);
    group.persist();
    for (const uint64_t uid : {2, 3}) group.accept(uid, last - 1, last - 2);
    heartbeats += group.tick().size();
  }

  EXPECT_EQ(heartbeats, 0u);
  EXPECT_THAT(group.tick(5), Contains(testing::HasSubstr("1->2 t1 append")));
  group.tick(10);
  EXPECT_EQ(group.group.role(), Role::kFollower) << "its last append stayed unanswered";
}

TEST(GroupQuiet, ACommitGoesOutAsANoticeThatNeedsNoAnswer) {
  GroupTester group({});
  make_quiet(group);
  ASSERT_TRUE(group.group.propose().ok());
  group.take();
  for (const uint64_t uid : {2, 3}) group.group.sent(Uid{uid}, Index{2}, 10);
  group.persist();
  AppendAnswer answer;
  answer.accepted = answer.defers_commit = answer.takes_notices = true;
  answer.match = Index{2};
  answer.commit = Index{1};
  for (const uint64_t uid : {2, 3}) group.receive(uid, 1, answer);

  group.tick();

  EXPECT_THAT(group.out.at_once, IsEmpty());
  EXPECT_THAT(group.out.notices, ElementsAre(CommitNotice{Uid{2}, Term{1}, Index{2}},
                                             CommitNotice{Uid{3}, Term{1}, Index{2}}));
  EXPECT_THAT(group.tick(50), IsEmpty());
  EXPECT_TRUE(group.group.quiet());
}

TEST(GroupQuiet, ANoticeCommitsOnlyWhatItsLeaderHasVerified) {
  GroupTester group({.log = {1, 1, 1}});
  group.receive(2, 2, append_of(2, 1, {}, 0, 0, true));

  group.group.learn_commit(Term{1}, Index{1});
  EXPECT_EQ(group.group.commit(), Index{0});
  group.group.learn_commit(Term{2}, Index{3});
  EXPECT_EQ(group.group.commit(), Index{2});
}

TEST(GroupQuiet, ALearnerThatAnswersLateStillGetsToProveThatItKeepsUp) {
  GroupTester group({.learners = {4}});
  group.elect();
  for (int i = 0; i < 8; ++i) {
    for (const uint64_t uid : {2, 3}) group.accept(uid, 1, 1);
    group.tick();
    group.answer_sends();
  }

  group.accept(4, 1, 1);

  EXPECT_THAT(group.tick(2), Contains(testing::HasSubstr("1->4 t1 append")));
}

}  // namespace
}  // namespace strandlog::raft
