// Groups: consumers with a group.instance.id, which are the same ones when they are started again.
#include "tests/broker/coordinator/groups_tester.h"

namespace strandlog::broker {
namespace {

class GroupInstancesTest : public GroupsTester {
 protected:
  /// Until both read what they are to read, and wait for news.
  void settle_down(Member& one, Member& other) {
    for (int i = 0; i < 10; ++i) {
      const bool is_calm = beat(one) == "waits";
      if (beat(other) == "waits" && is_calm) return;
    }
    FAIL() << "they do not come to rest";
  }
};

TEST_F(GroupInstancesTest, WhoIsStartedAgainReadsOnWhatItHadAndNobodyElseHearsOfIt) {
  Member a{"a", "host1"}, b{"b", "host2"};
  settle_down(a, b);
  ASSERT_EQ(a.reads.size(), 2u);

  Member again{"a2", "host1"};
  beat(again);

  EXPECT_EQ(again.reads, a.reads);
  EXPECT_EQ(heard(b), "waits") << "its partitions are what they were";
  EXPECT_EQ(beat(again), "waits");
}

TEST_F(GroupInstancesTest, WhoIsReplacedHearsTheConflictAndStaysOut) {
  Member a{"a", "host1"};
  beat(a);
  const uint32_t read = a.reads.at(0).partition;
  ASSERT_EQ(beat(a), "waits");

  Member again{"a2", "host1"};
  ASSERT_EQ(beat(again), "0 1 2 3");

  EXPECT_EQ(heard(a), "conflict") << "at once";
  EXPECT_EQ(commit(a, read, 5), "refused");
  EXPECT_EQ(beat(a), "conflict");
  EXPECT_EQ(beat(again), "waits");
  EXPECT_EQ(commit(again, read, 6), "done");
}

// Of two starts of one instance that come while the group is busy, the later one counts.
TEST_F(GroupInstancesTest, AnEarlierStartThatHasNotJoinedYetNeverDoes) {
  Member other{"b", "host2"}, earlier{"z", "host1"}, later{"a", "host1"};
  say(other);
  say(earlier);
  say(later);
  EXPECT_EQ(heard(earlier), "conflict");
  act();
  settle_down(other, later);

  EXPECT_EQ(later.reads.size(), 2u);
  EXPECT_EQ(described()->members.size(), 2u);
}

// Each is started anew when it hears that it was replaced, as a supervisor does.
TEST_F(GroupInstancesTest, TwoThatTakeEachOthersPlaceForEverDisturbNobodyElse) {
  Member one{"0", "host1"}, other{"b", "host2"};
  settle_down(one, other);
  const uint32_t read = one.reads.at(0).partition;
  for (int i = 1; i <= 20; ++i) {
    Member next{std::to_string(i), "host1"};
    beat(next);
    EXPECT_EQ(next.reads, one.reads);
    EXPECT_EQ(heard(one), "conflict");
    EXPECT_EQ(commit(one, read, 1), "refused");
    EXPECT_EQ(commit(next, read, static_cast<uint64_t>(100 + i)), "done");
    ASSERT_EQ(beat(next), "waits");
    one = next;
  }
  EXPECT_EQ(heard(other), "waits");
  EXPECT_EQ(described()->members.size(), 2u);
}

// Both speak while the group is told of the newcomer.
TEST_F(GroupInstancesTest, TheEarlierOneDoesNotPutOutWhoTakesItsPlace) {
  Member a{"a", "host1"};
  beat(a);
  ASSERT_EQ(beat(a), "waits");

  Member again{"a2", "host1"};
  say(again);
  say(a);
  act();

  EXPECT_EQ(heard(again), "0 1 2 3");
  EXPECT_EQ(heard(a), "conflict");
}

}  // namespace
}  // namespace strandlog::broker
