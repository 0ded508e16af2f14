// How outages, and the time out of sync after them, add up.
#include "broker/controller/absence.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class AbsenceTest : public testing::Test {
 protected:
  static constexpr int64_t kLimitMs = 600'000;

  void pass(int64_t seconds, bool is_reachable) {
    for (int64_t i = 0; i < seconds; ++i) {
      now_ = now_.plus_ms(1000);
      absence_.update(now_, is_reachable, false, kLimitMs);
    }
  }

  Time now_;
  Absence absence_{now_};
};

TEST_F(AbsenceTest, ShortCrashesAddUpIfTheBrokerNeverCatchesUp) {
  for (int crashes = 0; crashes < 4; ++crashes) {
    pass(5, false);
    pass(180, true);
  }
  EXPECT_TRUE(absence_.is_unstable());
}

TEST_F(AbsenceTest, ShortCrashesAreForgottenIfItCatchesUp) {
  for (int crashes = 0; crashes < 100; ++crashes) {
    pass(5, false);
    pass(2, true);
    absence_.note_caught_up(kLimitMs);
    pass(180, true);
  }
  EXPECT_EQ(absence_.sum_ms(), 0);
}

TEST_F(AbsenceTest, OneLongCopyIsNoInstability) {
  pass(60, false);
  pass(3600, true);
  EXPECT_FALSE(absence_.is_unstable());
  absence_.note_caught_up(kLimitMs);
  EXPECT_EQ(absence_.sum_ms(), 0);
}

}  // namespace
}  // namespace strandlog::broker
