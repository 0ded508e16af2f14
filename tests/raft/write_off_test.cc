// A majority is gone for good: those that are left go on without it, once they are told.
#include <gtest/gtest.h>

#include "tests/raft/group_tester.h"

namespace strandlog::raft {
namespace {

using testing::Contains;
using testing::IsEmpty;

void tell(GroupTester& group, const std::vector<uint64_t>& left) {
  group.group.go_on_with(members_of(left).voters);
  group.take();
}

/// Everything up to its vote.
void campaign(GroupTester& group, uint64_t term, const std::vector<uint64_t>& others) {
  group.tick_until_campaign();
  for (uint64_t uid : others) group.receive(uid, term, VoteAnswer{.pre = true, .granted = true});
  group.persist();
}

TEST(GroupGoesOn, TheLastOneLeftLeadsAndMarksTheLoss) {
  GroupTester group({.log = {1, 1}});

  tell(group, {1});
  group.tick_until_campaign();

  EXPECT_THAT(group.persist(), Contains("write 3..4 noop=3"));
  EXPECT_EQ(group.group.role(), Role::kLeader);
  EXPECT_EQ(group.out.loss_marker, Index{4});
  EXPECT_GT(group.group.term(), Term{1000}) << "others may have heard of leaders that it has not";
}

TEST(GroupGoesOn, WithoutWhatDamageTookFromTheLastOneLeft) {
  GroupTester group({.log = {1, 1}, .had = {Term{1}, Index{9}}});

  tell(group, {1});
  group.tick_until_campaign();
  group.persist();

  EXPECT_EQ(group.group.role(), Role::kLeader);
}

TEST(GroupGoesOn, MakesAConfigurationOnceItsFirstEntriesAreCommitted) {
  GroupTester group({.log = {1, 1}});
  tell(group, {1});
  group.tick_until_campaign();
  group.persist();
  EXPECT_FALSE(group.out.configuration);

  EXPECT_THAT(group.persist(), Contains("configuration 5: voters=1"));

  EXPECT_EQ(group.group.commit(), Index{4});
  group.persist();
  EXPECT_EQ(group.group.commit(), Index{5});
  EXPECT_THAT(group.group.broken_invariants(), IsEmpty());
}

TEST(GroupContinuesAlone, MarksNoLossAndAwaitsAVoter) {
  GroupTester group({.voters = {1, 2}, .log = {1, 1}});

  group.group.continue_alone();
  group.take();
  group.tick_until_campaign();

  EXPECT_THAT(group.persist(), Contains("write 3..3 noop=3"));
  EXPECT_FALSE(group.out.loss_marker);
  EXPECT_THAT(group.persist(), Contains("configuration 4: voters=1"));
  group.persist();
  const std::vector<Member> alone = group.group.membership().voters;
  ASSERT_TRUE(group.group.change_membership({Index{4}, alone, members_of({3}).voters}).ok());
  EXPECT_TRUE(group.group.membership().awaits_voter) << "a learner is no second voter";
  EXPECT_THAT(group.group.broken_invariants(), IsEmpty());
}

TEST(GroupContinuesAlone, NotAsOneOfThree) {
  GroupTester group({.log = {1, 1}});

  group.group.continue_alone();

  EXPECT_EQ(group.group.membership().voters.size(), 3u);
}

TEST(GroupContinuesAlone, NeverLeadsWithATruncatedLog) {
  GroupTester group({.voters = {1, 2}, .log = {1, 1}, .had = {Term{1}, Index{9}}});

  group.group.continue_alone();
  for (int ticks = 0; ticks < 100; ++ticks) {
    group.tick();
    group.persist();
  }

  EXPECT_EQ(group.group.role(), Role::kFollower);
}

// Two of three would be a majority of them, and what is committed may be with the third alone.
TEST(GroupGoesOn, AllThatAreLeftHaveToAgree) {
  GroupTester group({.voters = {1, 2, 3, 4, 5, 6, 7}, .log = {1, 1}});
  tell(group, {1, 2, 3});
  campaign(group, 2, {2, 3});
  const uint64_t term = group.group.term().value;

  group.receive(2, term, VoteAnswer{.pre = false, .granted = true});
  EXPECT_NE(group.group.role(), Role::kLeader);

  group.receive(3, term, VoteAnswer{.pre = false, .granted = true});
  EXPECT_EQ(group.group.role(), Role::kLeader);
}

TEST(GroupGoesOn, OneThatRefusesIsEnough) {
  GroupTester group({.voters = {1, 2, 3, 4, 5, 6, 7}, .log = {1, 1}});
  tell(group, {1, 2, 3});
  campaign(group, 2, {2, 3});
  const uint64_t term = group.group.term().value;

  group.receive(2, term, VoteAnswer{.pre = false, .granted = true});
  group.receive(3, term, VoteAnswer{.pre = false, .granted = false});

  EXPECT_EQ(group.group.role(), Role::kFollower);
}

// The joint configuration names those that are left already, and one that is gone beside them.
TEST(GroupGoesOn, WithoutOneThatWasToGoAnyway) {
  const Given given{.log = {1, 1}};
  Restored from_disk = GroupTester::restored(given);
  from_disk.memberships = {members_of({1, 2}, {}, {1, 3})};
  GroupTester group(given, from_disk);
  tell(group, {1, 2});
  campaign(group, 2, {2});
  const uint64_t term = group.group.term().value;

  group.receive(2, term, VoteAnswer{.pre = false, .granted = true});

  EXPECT_EQ(group.group.role(), Role::kLeader);
}

// It was being copied when the others were lost: nothing waits until it has everything.
TEST(GroupGoesOn, ANewcomerAgreesAndThenOnlyListens) {
  GroupTester group({.learners = {4}, .log = {1, 1}});
  tell(group, {1, 4});
  campaign(group, 2, {4});
  group.receive(4, group.group.term().value, VoteAnswer{.pre = false, .granted = true});

  group.persist();

  EXPECT_EQ(group.group.commit(), Index{4}) << "without the newcomer";
  EXPECT_EQ(group.group.membership().voters, members_of({1}).voters);
  EXPECT_EQ(group.group.membership().learners, members_of({4}).voters);
}

TEST(GroupGoesOn, ChangesNothingForWhoHearsALeader) {
  GroupTester leader({});
  leader.elect();
  GroupTester follower({.log = {1}});
  follower.receive(2, 1, append_of(1, 1, {}));

  tell(leader, {1});
  tell(follower, {1});

  EXPECT_EQ(leader.group.membership(), members_of({1, 2, 3}));
  EXPECT_EQ(follower.group.membership(), members_of({1, 2, 3}));
}

TEST(GroupGoesOn, ChangesNothingForWhoIsNotAmongThem) {
  GroupTester group({.log = {1}});

  tell(group, {2});

  EXPECT_EQ(group.group.membership(), members_of({1, 2, 3}));
}

// The configuration of a leader that was elected meanwhile counts.
TEST(GroupGoesOn, IsOverWhenAConfigurationArrives) {
  GroupTester group({.voters = {1, 2, 3, 4, 5}, .log = {1}});
  tell(group, {1, 2});
  Append append = append_of(1, 1, {2, 2, 2});
  append.configurations = {members_of({1, 2})};
  append.configurations[0].index = Index{4};
  group.receive(2, 2, append);
  group.persist();

  campaign(group, 3, {2});
  group.receive(2, 3, VoteAnswer{.pre = false, .granted = true});

  EXPECT_EQ(group.group.role(), Role::kLeader);
  EXPECT_EQ(group.out.loss_marker, std::nullopt) << "nothing more is lost";
}

// Its entry is overwritten: who is left counts all the same.
TEST(GroupGoesOn, OutlivesAConfigurationThatIsOverwritten) {
  Given given{.log = {1, 1}};
  Restored from_disk = GroupTester::restored(given);
  from_disk.memberships = {members_of({1, 2, 3}), members_of({1, 2, 3}, {4})};
  from_disk.memberships[1].index = Index{2};
  GroupTester group(given, from_disk);
  tell(group, {1, 2});

  group.receive(2, 2, append_of(1, 1, {2}));

  EXPECT_EQ(group.group.membership(), members_of({1, 2}));
}

constexpr LogEnd kHad{Term{1}, Index{9}};

void give_up(GroupTester& group) {
  group.group.give_up_missing_entries(members_of({1, 2, 3}).voters);
  group.take();
}

bool grants(GroupTester& group, VoteRequest request) {
  request.pre = true;
  group.receive(2, group.group.term().value + 1, request);
  return std::get<VoteAnswer>(group.out.at_once.at(0).body).granted;
}

TEST(ForcedElection, ATruncatedVoterIgnoresItsFormerEndOnlyForAForcedCandidate) {
  GroupTester group({.log = {1, 1}, .had = kHad});
  const VoteRequest ordinary{.last = Index{3}, .last_term = Term{1}};
  const VoteRequest forced{.last = Index{3}, .last_term = Term{1}, .forced = true};
  EXPECT_FALSE(grants(group, forced)) << "it has not heard of the decision";

  give_up(group);

  EXPECT_FALSE(grants(group, ordinary));
  EXPECT_TRUE(grants(group, forced));
}

TEST(ForcedElection, OfEqualLogsTheOneThatHadReachedFurtherWins) {
  GroupTester group({.log = {1, 1}, .had = kHad});
  give_up(group);

  EXPECT_FALSE(grants(group, {.last = Index{2}, .last_term = Term{1}, .forced = true}));
  EXPECT_TRUE(grants(group, {.last = Index{2}, .last_term = Term{1}, .forced = true, .had = kHad}));
}

TEST(ForcedElection, OnlyTheWinnerExtendsItsLogAndLeadsAfterThat) {
  GroupTester group({.log = {1, 1}, .had = kHad});
  group.group.set_has_remnants(true);
  give_up(group);
  group.group.regain(append_of(2, 1, {1}));
  EXPECT_EQ(group.group.last(), Index{2});
  campaign(group, 2, {2, 3});
  for (const uint64_t voter : {2U, 3U})
    group.receive(voter, group.group.term().value, VoteAnswer{.pre = false, .granted = true});
  group.tick(100);
  ASSERT_TRUE(group.group.may_fill_gaps());

  Append remnant = append_of(2, 1, {1});
  remnant.configurations = {members_of({1, 2, 3})};
  remnant.configurations[0].index = Index{3};
  group.group.regain(remnant);
  group.take();
  group.persist();
  group.group.set_has_remnants(false);
  group.take();

  EXPECT_EQ(group.group.role(), Role::kLeader);
  EXPECT_EQ(group.out.loss_marker, Index{5});
}

TEST(ForcedElection, EndsIfAnOrdinaryLeaderAppears) {
  GroupTester group({.log = {1, 1}});
  give_up(group);
  group.receive(2, 2, append_of(2, 1, {2}));
  group.persist();

  campaign(group, 3, {3});
  group.receive(3, 3, VoteAnswer{.pre = false, .granted = true});

  EXPECT_EQ(group.group.role(), Role::kLeader);
  EXPECT_EQ(group.out.loss_marker, std::nullopt);
}

TEST(ForcedElection, IsNotNeededIfOneOfTwoVotersIsIntact) {
  GroupTester intact({.voters = {1, 2}, .log = {1, 1, 1}});
  GroupTester one_of_three({.log = {1, 1, 1}});
  GroupTester truncated({.voters = {1, 2}, .log = {1, 1}, .had = kHad});
  intact.tick_until_campaign();
  one_of_three.tick_until_campaign();

  EXPECT_TRUE(grants(truncated, std::get<VoteRequest>(intact.out.at_once.at(0).body)));
  EXPECT_FALSE(grants(truncated, std::get<VoteRequest>(one_of_three.out.at_once.at(0).body)));
}

}  // namespace
}  // namespace strandlog::raft
