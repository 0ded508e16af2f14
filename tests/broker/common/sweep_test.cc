// Periodic work in limited steps.
#include "broker/common/sweep.h"

#include <gtest/gtest.h>

#include <map>

namespace strandlog::broker {
namespace {

class SweepTest : public testing::Test {
 protected:
  static constexpr size_t kStep = Sweep<size_t>::kStepEntries;
  void fill(size_t count) {
    for (size_t key = 0; key < count; ++key) entries_[key] = 0;
  }
  /// The number of entries that a turn at this time visits.
  size_t turn(int64_t ms) {
    size_t visited = 0;
    sweep_.start(Time{}.plus_ms(ms), 1000);
    sweep_.step(Time{}.plus_ms(ms), entries_, [&](size_t key, int) {
      ++entries_[key];
      ++visited;
    });
    return visited;
  }

  Sweep<size_t> sweep_;
  std::map<size_t, int> entries_;
};

TEST_F(SweepTest, VisitsASmallMapAtOnceInEachPeriod) {
  fill(10);

  EXPECT_EQ(turn(0), 10u);
  EXPECT_EQ(turn(999), 0u);
  EXPECT_EQ(turn(1000), 10u);
}

TEST_F(SweepTest, VisitsEachEntryOfALargeMapOncePerPassInLimitedSteps) {
  fill(20 * kStep);

  for (int64_t ms = 0; ms <= 19 * Sweep<size_t>::kStepMs; ms += 10) {
    EXPECT_EQ(turn(ms), ms % Sweep<size_t>::kStepMs == 0 ? kStep : 0);
  }

  for (const auto& [key, visits] : entries_) EXPECT_EQ(visits, 1) << key;
}

TEST_F(SweepTest, ContinuesAfterItsNextEntryWasErased) {
  fill(kStep + 2);
  turn(0);
  entries_.erase(kStep);

  EXPECT_EQ(turn(Sweep<size_t>::kStepMs), 1u);
}

}  // namespace
}  // namespace strandlog::broker
