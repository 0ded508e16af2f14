// When the expiry clock believes a jump of the wall clock.
#include "broker/common/expiry_clock.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class ExpiryClockTest : public testing::Test {
 protected:
  static constexpr int64_t kMinute = 60'000, kDay = 1440 * kMinute, kStart = 20'000 * kDay;

  ExpiryClockTest() { restart({kStart}); }
  void restart(ExpiryClock::State stored) {
    clock_ = std::make_unique<ExpiryClock>(5000);
    run(0);
    clock_->start(stored);
  }
  /// The wall clock runs too. The peers' clocks are given by their distance from it.
  void run(int64_t minutes, const std::vector<int64_t>& peers = {}) {
    for (int64_t i = 0; i <= minutes; ++i) {
      inputs_.now = inputs_.now.plus_ms(i == 0 ? 0 : kMinute);
      inputs_.wall_ms += i == 0 ? 0 : kMinute;
      wire::PeerMessage message;
      message.heard_at = inputs_.now;
      for (const int64_t distance : peers) {
        message.from = message.from.plus(1);
        message.clocks.expiry_ms = inputs_.wall_ms + distance;
        clock_->observe(message, inputs_.now);
      }
      clock_->update(inputs_);
    }
  }
  ExpiryClock::State stored() const { return clock_->state().value_or(ExpiryClock::State{}); }

  ExpiryClock::Inputs inputs_{.now = {}, .wall_ms = kStart};
  std::unique_ptr<ExpiryClock> clock_;
};

TEST_F(ExpiryClockTest, BelievesAJumpInEitherDirectionAfterAnHour) {
  for (const int64_t jump : {kDay, -kDay}) {
    inputs_.wall_ms += jump;
    run(59);
    EXPECT_EQ(clock_->behind_ms() - clock_->ahead_ms(), jump);
    EXPECT_EQ(clock_->remaining_wait_ms(), kMinute);
    run(1);
    EXPECT_EQ(clock_->behind_ms() + clock_->ahead_ms(), 0);
  }
}

TEST_F(ExpiryClockTest, BelievesOnlyTheSmallestLeadOfTheHour) {
  inputs_.wall_ms += kDay;
  run(59);
  inputs_.wall_ms += 300 * kDay;
  run(2);
  EXPECT_EQ(clock_->behind_ms(), 300 * kDay);
}

TEST_F(ExpiryClockTest, ACorrectedClockStartsTheHourAgain) {
  for (int episode = 0; episode < 3; ++episode) {
    inputs_.wall_ms += kDay;
    run(40);
    EXPECT_EQ(clock_->behind_ms(), kDay);
    inputs_.wall_ms -= kDay;
    run(1);
  }
}

TEST_F(ExpiryClockTest, SmallStepsDoNotAddUp) {
  inputs_.wall_ms += 4 * kMinute;
  run(1);
  EXPECT_EQ(clock_->behind_ms(), 0);
  inputs_.wall_ms += 4 * kMinute;
  run(1);
  EXPECT_EQ(clock_->behind_ms(), 8 * kMinute);
}

TEST_F(ExpiryClockTest, ABrokerThatRunsFiveMinutesADayKeepsUp) {
  for (int day = 0; day < 100; ++day) {
    inputs_.wall_ms += kDay - 5 * kMinute;
    restart(stored());
    run(5);
    EXPECT_LT(clock_->behind_ms(), 24 * kDay);
  }
}

TEST_F(ExpiryClockTest, FollowsMostOtherBrokersAtOnceButNeverPassesTheWallClock) {
  inputs_.other_brokers = 2;
  inputs_.wall_ms += 9 * kDay;
  run(1, {0, -9 * kDay});
  EXPECT_EQ(clock_->behind_ms(), 9 * kDay);
  run(1, {0, -kDay});
  EXPECT_EQ(clock_->behind_ms(), kDay);
  run(1, {kDay, kDay});
  EXPECT_EQ(stored().time_ms, inputs_.wall_ms);
}

TEST_F(ExpiryClockTest, AnUnconfirmedClockIsNeverBelieved) {
  inputs_.is_wall_confirmed = false;
  inputs_.wall_ms += kDay;
  run(200);
  EXPECT_EQ(clock_->behind_ms(), kDay);
}

TEST_F(ExpiryClockTest, ASettingOrACommandEndsTheWait) {
  inputs_.wall_ms += kDay;
  run(1);
  clock_->accept_wall_clock();
  EXPECT_EQ(clock_->behind_ms(), 0);
  inputs_.wall_ms += kDay;
  inputs_.wait_ms = 0;
  run(0);
  EXPECT_EQ(clock_->behind_ms(), 0);
}

}  // namespace
}  // namespace strandlog::broker
