// Groups: which of them a coordinator forgets, and which it keeps however old they are.
#include "tests/broker/coordinator/groups_tester.h"

namespace strandlog::broker {
namespace {

class GroupExpiryTest : public GroupsTester {
 protected:
  static constexpr int64_t kKeptMs = 1'000;

  GroupExpiryTest() { config_.lifetimes.offsets_ms = kKeptMs; }
  /// By the clock on the wall, which the log goes by.
  void grow_older_ms(int64_t ms) {
    turn_.wall_ms += ms;
    pass_ms(100);
  }
  /// Somebody read up to 5 in partition 0, and left.
  void be_left_alone() {
    Member a{"a"};
    beat(a);
    ASSERT_EQ(commit(a, 0, 5), "done");
    beat(a, true);
  }
  /// Of partition 0; none: nothing is known of it.
  std::optional<uint64_t> committed() {
    const auto group = described();
    if (!group || group->offsets.size() != 1) return std::nullopt;
    return group->offsets[0].offset.value;
  }
};

TEST_F(GroupExpiryTest, AGroupWithoutMembersIsForgottenAfterItsTime) {
  be_left_alone();
  grow_older_ms(kKeptMs);
  EXPECT_EQ(committed(), 5u);
  grow_older_ms(1);
  EXPECT_EQ(committed(), std::nullopt);
}

TEST_F(GroupExpiryTest, WhereOffsetsExpiredIsToldUntilTheGroupIsDeleted) {
  const std::vector<wire::TopicPartition> first{{topic_, 0}};
  be_left_alone();
  EXPECT_TRUE(described().value().expired.empty());
  grow_older_ms(2 * kKeptMs);
  EXPECT_EQ(described().value().expired, first);
  Member b{"b"};
  beat(b);
  EXPECT_EQ(described().value().expired, first);
  beat(b, true);
  grow_older_ms(2 * kKeptMs);
  EXPECT_EQ(described().value().expired, first) << "it expired again, without a commit";
  groups_.handle(client(++requests_), wire::DeleteGroupRequest{"g"});
  act();
  EXPECT_FALSE(described());
}

TEST_F(GroupExpiryTest, NothingIsLeftOfAGroupThatNeverCommitted) {
  Member a{"a"};
  beat(a);
  beat(a, true);
  grow_older_ms(2 * kKeptMs);
  EXPECT_FALSE(described());
}

TEST_F(GroupExpiryTest, AGroupWithAMemberIsKeptHoweverQuietItIs) {
  Member a{"a"};
  beat(a);
  ASSERT_EQ(commit(a, 0, 5), "done");
  for (int i = 0; i < 10; ++i) {
    grow_older_ms(10 * kKeptMs);
    beat(a);
  }
  EXPECT_EQ(committed(), 5u);
  EXPECT_EQ(commit(a, 0, 6), "done");
}

// KAFKA-13636: they were committed long ago, and in use until now.
TEST_F(GroupExpiryTest, OldOffsetsAreKeptForTheirTimeFromWhenTheLastMemberLeft) {
  Member a{"a"};
  beat(a);
  ASSERT_EQ(commit(a, 0, 5), "done");
  grow_older_ms(10 * kKeptMs);
  beat(a, true);
  grow_older_ms(kKeptMs);
  EXPECT_EQ(committed(), 5u);
}

TEST_F(GroupExpiryTest, AGroupIsKeptWhoseNextMemberIsJustJoining) {
  be_left_alone();
  turn_.wall_ms += 2 * kKeptMs;
  Member b{"b"};
  say(b);
  pass_ms(100);
  EXPECT_EQ(heard(b), "0 1 2 3");
  EXPECT_EQ(committed(), 5u);
}

// What was decided of a group that nobody used is void once somebody has.
TEST_F(GroupExpiryTest, AGroupIsKeptWhoseOffsetsAreJustBeingSet) {
  be_left_alone();
  turn_.wall_ms += 2 * kKeptMs;
  groups_.handle(client(++requests_),
                 wire::CommitOffsetsRequest{{"g", "", {{{topic_, 0}, Offset{7}, "", 0}}}});
  pass_ms(100);
  EXPECT_EQ(committed(), 7u);
}

TEST_F(GroupExpiryTest, AGroupIsNotDeletedFromUnderAMemberThatIsJustJoining) {
  be_left_alone();
  Member b{"b"};
  say(b);
  const uint64_t deletion = ++requests_;
  groups_.handle(client(deletion), wire::DeleteGroupRequest{"g"});
  act();
  ASSERT_TRUE(answer_to(deletion)->error);
  EXPECT_EQ(answer_to(deletion)->error->code, Code::kConflict);
  EXPECT_EQ(heard(b), "0 1 2 3");
  EXPECT_EQ(committed(), 5u);
}

TEST_F(GroupExpiryTest, WhoeverComesRightAfterADeletionHasSomethingToRead) {
  be_left_alone();
  groups_.handle(client(++requests_), wire::DeleteGroupRequest{"g"});
  act();
  Member b{"b"}, c{"c"};
  say(b);
  say(c);
  act();
  EXPECT_EQ(heard(b), "0 2");
  EXPECT_EQ(heard(c), "1 3");
}

// It comes behind the decision in the log.
TEST_F(GroupExpiryTest, WhoComesWhileItsGroupIsBeingForgottenBeginsItAnew) {
  be_left_alone();
  turn_.wall_ms += 2 * kKeptMs;
  turn_.now = turn_.now.plus_ms(100);
  logs_.tick();
  groups_.tick();
  Member b{"b"};
  say(b);
  act();
  EXPECT_EQ(heard(b), "0 1 2 3");
  EXPECT_EQ(committed(), std::nullopt);
  EXPECT_EQ(commit(b, 0, 1), "done");
}

}  // namespace
}  // namespace strandlog::broker
