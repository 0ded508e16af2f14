// A window with few slots against a model that knows every job, through changes of its leader.
#include <gtest/gtest.h>

#include "tests/broker/queue/parking_model.h"

namespace strandlog::broker {
namespace {

void run_parking_model(uint64_t seed, bool is_ordered, bool flips) {
  using enum wire::Acknowledgement::Kind;
  ParkingModel model(seed, is_ordered, 64);
  Dice& dice = model.dice();
  for (int step = 0; step < 150 && !testing::Test::HasFailure(); ++step) {
    for (uint64_t left = dice.below(8); left > 0; --left) {
      model.append(dice.percent(5) ? dice.below(2000) : 0, dice.percent(30) ? 0 : 1 + dice.below(5),
                   dice.percent(30) ? dice.between(1, 60'000) : 0);
    }
    model.wait(dice.between(0, 500));
    if (dice.percent(10)) model.change_leader();
    if (flips && dice.percent(5)) model.flip_order();
    // A revived job waits for the retry of a later job of its key, which the model does not know.
    if ((!is_ordered || flips) && dice.percent(5)) model.revive();
    if (dice.percent(30)) continue;
    while (!testing::Test::HasFailure() && model.work(dice.percent(70)   ? kAccept
                                                      : dice.percent(70) ? kRelease
                                                                         : kReject)) {
    }
    if (flips || model.window().size() == 64) continue;
    model.expect_none_due();
    model.expect_counts();
  }
  model.revive();
  for (int step = 0; step < 20 && !testing::Test::HasFailure(); ++step) {
    model.wait(10'000);
    while (!testing::Test::HasFailure() && model.work(kAccept)) {
    }
  }
  EXPECT_EQ(model.left(), 0U);
  EXPECT_EQ(model.window().state().size(), 0U);
}

TEST(Parking, EveryJobRunsWhenItIsDueAndIsAcceptedOnce) {
  for (uint64_t seed = 0; seed < 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    run_parking_model(seed, seed % 3 == 1, seed % 3 == 2);
  }
}

TEST(Parking, SpansAreJoinedAtTheirLimitAndLoseNothing) {
  ParkingModel model(1, false, 64);
  for (size_t job = 0; job < ParkedSpans::kMaxSpans + 1500; ++job)
    model.append(2000, 0, model.dice().between(100'000, 10'000'000));
  ASSERT_FALSE(model.work(ParkingModel::Kind::kAccept));
  EXPECT_EQ(model.window().state().size(), ParkedSpans::kMaxSpans);

  for (int step = 0; step < 101 && !HasFailure(); ++step) {
    model.wait(100'000);
    if (step % 10 == 0) model.change_leader();
    while (!HasFailure() && model.work(ParkingModel::Kind::kAccept)) {
    }
    model.expect_none_due();
    ASSERT_LE(model.window().state().spans.all().size(), ParkedSpans::kMaxSpans + 64);
  }
  EXPECT_EQ(model.left(), 0U);
}

TEST(Parking, AtTheLimitNewJobsStillFillAShortSpan) {
  ParkedSpans spans;
  const uint64_t full = ParkedSpans::kMaxSpans * 1024;
  for (uint64_t offset = 0; offset < full; offset += 1024) {
    spans.park({{offset}, 0, 100}, false);
    spans.park({{offset + 1023}, 0, 100}, false);
  }

  for (uint64_t offset = full; offset < full + 10; ++offset) spans.park({{offset}, 0, 100}, false);

  EXPECT_EQ(spans.all().size(), ParkedSpans::kMaxSpans);
  EXPECT_EQ(spans.all().rbegin()->second.count, 10U);
}

TEST(Parking, RetriesOfAnOutageShareTheirRanges) {
  ParkingModel model(1, false, 64);
  for (int job = 0; job < 5000; ++job) model.append(0, 0, 0);
  for (int job = 0; model.work(ParkingModel::Kind::kRelease); ++job) model.wait(job % 2);

  EXPECT_EQ(model.window().counts({}).delayed, 5000U);
  EXPECT_LT(model.window().state().size(), 40U);
}

}  // namespace
}  // namespace strandlog::broker
