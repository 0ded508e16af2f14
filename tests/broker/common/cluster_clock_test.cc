// ClusterClock: which time wins when clocks disagree.
#include "broker/common/cluster_clock.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class ClusterClockTest : public testing::Test {
 protected:
  static constexpr int64_t kTrue = 1'800'000'000'000;
  static constexpr int64_t kWeek = int64_t{7} * 24 * 3'600'000;

  void hear(uint64_t broker, wire::WallClocks clocks, int64_t delay_ms = 0) {
    wire::PeerMessage message;
    message.from = BrokerId{broker};
    message.heard_at = now_.plus_ms(-delay_ms);
    message.clocks = clocks;
    clock_.observe(message, now_);
  }
  /// How far the cluster's time is from the true one.
  int64_t error_with(int64_t own_error, size_t others = 2) {
    clock_.update(now_, kTrue + own_error, others);
    return clock_.wall_ms() - kTrue;
  }

  Time now_{100'000'000};
  ClusterClock clock_{5000};
};

TEST_F(ClusterClockTest, TheMajorityOutvotesTheOwnClockInBothDirections) {
  hear(2, {kTrue, 0});
  hear(3, {kTrue, 0});
  for (const int64_t error : {kWeek, -kWeek}) {
    EXPECT_EQ(error_with(error), 0);
    EXPECT_EQ(clock_.skew_ms(), error);
    EXPECT_TRUE(clock_.is_confirmed());
  }
  EXPECT_EQ(error_with(300), 300) << "a clock within the limit is used as it is";
  EXPECT_EQ(clock_.skew_ms(), 0);
}

TEST_F(ClusterClockTest, OfTwoClocksTheOneThatJumpedLoses) {
  hear(2, {kTrue, 0});
  EXPECT_EQ(error_with(0, 1), 0);
  EXPECT_EQ(error_with(kWeek, 1), 0);
  hear(2, {kTrue - kWeek, 0});
  EXPECT_EQ(error_with(0, 1), 0);
}

TEST_F(ClusterClockTest, ABrokerThatStartsWithAWrongClockTakesWhatAPeerHasConfirmed) {
  error_with(-kWeek);
  EXPECT_TRUE(clock_.is_worth_waiting_for());
  hear(2, {kTrue, kTrue});
  EXPECT_EQ(error_with(-kWeek), 0);
  EXPECT_TRUE(clock_.is_confirmed());
}

TEST_F(ClusterClockTest, WithoutATieBreakerItIsUnconfirmedAndNeverEarly) {
  hear(2, {kTrue, 0});
  EXPECT_EQ(error_with(-kWeek), 0);
  EXPECT_FALSE(clock_.is_confirmed());
  EXPECT_EQ(clock_.skew_ms(), -kWeek);
  EXPECT_EQ(clock_.reading().confirmed_ms, 0);
  EXPECT_TRUE(clock_.is_worth_waiting_for());
  now_ = now_.plus_ms(10'000);
  error_with(-kWeek);
  EXPECT_FALSE(clock_.is_worth_waiting_for());
}

TEST_F(ClusterClockTest, ADelayedMessageIsNoReading) {
  hear(2, {kTrue - 60'000, 0}, 60'000);
  error_with(0);
  EXPECT_EQ(clock_.skew_ms(), 0);
  EXPECT_FALSE(clock_.is_confirmed());
}

TEST_F(ClusterClockTest, TheOnlyClockOfAClusterIsTrusted) {
  EXPECT_EQ(error_with(kWeek, 0), kWeek);
  EXPECT_TRUE(clock_.is_confirmed());
}

}  // namespace
}  // namespace strandlog::broker
