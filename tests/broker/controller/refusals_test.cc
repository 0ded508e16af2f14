// What is too much for a broker is tried again more and more rarely.
#include "broker/controller/refusals.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

constexpr BrokerId kBroker{4};
constexpr Uid kNewcomer{9};
constexpr int64_t kMinute = 60'000;

int64_t minutes_until_it_may_be_tried(const Refusals& refusals, Time now) {
  int64_t minutes = 0;
  while (refusals.holds(now.plus_ms(minutes * kMinute), kBroker)) ++minutes;
  return minutes;
}

// Each attempt begins when the last pause has ended. Returns the time of the last failure.
Time fail_repeatedly(Refusals& refusals, Time now, int attempts) {
  for (int i = 0; i < attempts; ++i) {
    while (refusals.holds(now, kBroker)) now = now.plus_ms(1'000);
    refusals.add(now, kNewcomer, kBroker);
  }
  return now;
}

TEST(Refusals, WhereNothingWasGivenUpNothingIsHeldBack) {
  Refusals refusals;
  refusals.look(Time{}, {kNewcomer});

  EXPECT_FALSE(refusals.holds(Time{}, kBroker));
  EXPECT_FALSE(refusals.is_recent(Time{}, kBroker, kMinute));
}

TEST(Refusals, ShortCopiesAreRepeatedAfterSecondsThenMinutes) {
  Refusals refusals;
  Time now{};
  refusals.add(now, kNewcomer, kBroker);

  EXPECT_TRUE(refusals.holds(now.plus_ms(4'999), kBroker));
  EXPECT_FALSE(refusals.holds(now.plus_ms(5'000), kBroker));
  EXPECT_FALSE(refusals.holds(now, BrokerId{5}));

  now = fail_repeatedly(refusals, now, 20);
  EXPECT_EQ(minutes_until_it_may_be_tried(refusals, now), 10);
}

TEST(Refusals, CopiesThatFailTogetherCountAsOneAttempt) {
  Refusals refusals;
  Time now{};
  for (const int64_t pause_ms : {5'000, 10'000}) {
    for (uint64_t copy = 1; copy <= 4; ++copy) {
      now = now.plus_ms(100);
      refusals.add(now, Uid{copy}, kBroker);
    }

    EXPECT_TRUE(refusals.holds(now.plus_ms(pause_ms - 1), kBroker));
    now = now.plus_ms(pause_ms);
    EXPECT_FALSE(refusals.holds(now, kBroker));
  }
}

TEST(Refusals, APauseIsFourTimesAsLongAsTheCopyThatWasInVain) {
  Refusals refusals;
  Time now{};
  const Uid before{8};  // it came there for hours, and has arrived
  refusals.look(now, {before});
  now = now.plus_ms(600 * kMinute);
  for (uint64_t round = 0; round < 3; ++round) {
    const Uid newcomer{10 + round};
    refusals.look(now, {before, newcomer});
    now = now.plus_ms(33 * kMinute);
    refusals.look(now, {newcomer});
    refusals.add(now, newcomer, kBroker);
    refusals.look(now.plus_ms(1), {});

    EXPECT_EQ(minutes_until_it_may_be_tried(refusals, now), 4 * 33);
    now = now.plus_ms(4 * 33 * kMinute);
  }
}

TEST(Refusals, AShortCopyDoesNotShortenThePauseAfterALongOne) {
  Refusals refusals;
  refusals.look(Time{}, {kNewcomer});
  const Time now = Time{}.plus_ms(33 * kMinute);
  refusals.add(now, kNewcomer, kBroker);

  refusals.add(now, Uid{10}, kBroker);

  EXPECT_EQ(minutes_until_it_may_be_tried(refusals, now), 4 * 33);
}

TEST(Refusals, NoPauseIsLongerThanSixHours) {
  Refusals refusals;
  refusals.look(Time{}, {kNewcomer});
  const Time now = Time{}.plus_ms(3000 * kMinute);
  refusals.add(now, kNewcomer, kBroker);

  EXPECT_EQ(minutes_until_it_may_be_tried(refusals, now), 360);
}

TEST(Refusals, ARefusalIsForgottenWhenNothingCameForLong) {
  Refusals refusals;
  Time now{};
  now = fail_repeatedly(refusals, now, 20);
  now = now.plus_ms(30 * kMinute);
  refusals.look(now, {});

  refusals.add(now, kNewcomer, kBroker);

  EXPECT_FALSE(refusals.holds(now.plus_ms(5'000), kBroker));
}

}  // namespace
}  // namespace strandlog::broker
