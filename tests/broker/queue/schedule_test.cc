// The schedule and its indexes against a model, through elections, crashes, trims and an upgrade.
#include <gtest/gtest.h>

#include "tests/broker/queue/parking_model.h"

namespace strandlog::broker {
namespace {

using enum wire::Acknowledgement::Kind;

void accept_due_jobs(ParkingModel& model) {
  while (!testing::Test::HasFailure() && model.work(kAccept)) {
  }
}

void finish_schedule(ParkingModel& model, int64_t step_ms) {
  model.revive();
  for (int step = 0; step < 20 && !testing::Test::HasFailure(); ++step) {
    model.wait(step_ms);
    accept_due_jobs(model);
  }
  model.follow();
}

struct ScheduleCase {
  bool is_ordered = false, flips = false, trims = false;
  int upgrade_step = 0;
  int paging_step = 0;  ///< until then, it stores as feature level 23 does
  bool changes_jobs = false;
};

void disturb_schedule(ParkingModel& model, const ScheduleCase& how) {
  Dice& dice = model.dice();
  model.follow(30);
  if (dice.percent(5)) model.crash_follower(dice.percent(30));
  if (dice.percent(30)) {
    model.fill();
    model.follow(30);
  }
  if (dice.percent(10)) model.change_leader();
  if (how.changes_jobs && dice.percent(60)) model.change_job(dice.percent(50));
  if (how.changes_jobs && dice.percent(5)) model.flip_priorities();
  if (how.flips && dice.percent(5)) model.flip_order();
  if (how.trims && model.left() > 0 && dice.percent(5)) model.trim(dice.below(40));
  if ((!how.is_ordered || how.flips) && !how.trims && dice.percent(5)) model.revive();
}

void run_schedule_model(ParkingModel& model, const ScheduleCase& how) {
  Dice& dice = model.dice();
  const uint64_t keys = dice.percent(50) ? 5 : 300;
  for (int step = 0; step < 150 && !testing::Test::HasFailure(); ++step) {
    if (step == how.upgrade_step) model.park_in_spans();
    if (step == how.paging_step) model.begin_paging();
    for (uint64_t left = dice.below(dice.percent(3) ? 300 : 8); left > 0; --left) {
      model.append(dice.percent(5) ? dice.below(2000) : 0,
                   dice.percent(30) ? 0 : 1 + dice.below(keys),
                   dice.percent(50) ? dice.between(-2000, dice.percent(50) ? 500 : 60'000) : 0);
    }
    model.wait(dice.between(0, 500));
    if (step < how.upgrade_step) continue;
    disturb_schedule(model, how);
    if (dice.percent(30)) continue;
    while (!testing::Test::HasFailure() && model.work(dice.percent(90)                ? kAccept
                                                      : dice.percent(70) || how.trims ? kRelease
                                                                                      : kReject)) {
    }
    if (how.flips || how.trims || model.window().slots().size() >= 64) continue;
    model.expect_none_due();
    model.expect_counts();
  }
  finish_schedule(model, 10'000);
}

TEST(Schedule, EveryJobRunsWhenItIsDueAndIsAcceptedOnce) {
  for (uint64_t seed = 0; seed < 120 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const ScheduleCase how{seed % 3 == 1,          seed % 3 == 2,           seed % 5 == 4,
                           seed % 4 == 3 ? 60 : 0, seed % 4 >= 2 ? 100 : 1, seed % 7 < 4};
    ParkingModel model(seed, how.is_ordered, 64, false);
    run_schedule_model(model, how);

    EXPECT_EQ(model.left(), 0U);
    EXPECT_EQ(model.window().state().row_count(), 0U);
    EXPECT_TRUE(model.window().state().schedule.is_empty());
    EXPECT_LT(model.stored_bytes(), 300U) << "only the heads remain";
  }
}

TEST(Schedule, RetriesOfAnOutageShareTheirRanges) {
  ParkingModel model(1, false, 64);
  for (int job = 0; job < 5000; ++job) model.append(0, 0, 0);
  for (int job = 0; model.work(kRelease); ++job) model.wait(job % 2);

  EXPECT_EQ(model.window().counts({}).delayed, 5000U);
  EXPECT_LT(model.window().state().row_count(), 40U);
}

TEST(Schedule, WaitingKeysTakeNoSlotsAndAnElectionReadsNoneOfThem) {
  ParkingModel model(1, true, 64);
  for (uint64_t key = 1; key <= 5000; ++key) {
    model.append(0, key, model.dice().between(100'000, 200'000));
    model.append(0, key, 0);
  }
  ASSERT_FALSE(model.work(kAccept));
  model.follow();
  const size_t indexed = model.indexed_records();

  for (uint64_t key = 5001; key < 5010; ++key) {
    model.change_leader();
    model.append(0, key, 0);
    ASSERT_TRUE(model.work(kAccept));
  }

  EXPECT_EQ(model.window().slots().size(), 0U);
  EXPECT_EQ(model.indexed_records(), indexed);
  EXPECT_EQ(model.window().counts({}).delayed, 5000U);
  EXPECT_EQ(model.window().counts({}).waiting, 5000U);
}

TEST(Schedule, KeysThatWaitForARetryTakeNoSlots) {
  ParkingModel model(1, true, 64);
  for (uint64_t key = 1; key <= 1000; ++key) model.append(0, key, 0);
  int released = 0;
  while (model.work(kRelease)) ++released;
  for (uint64_t key = 1; key <= 1000; ++key) model.append(0, key, 0);
  model.change_leader();
  model.append(0, 1001, 0);

  EXPECT_EQ(released, 1000);
  EXPECT_TRUE(model.work(kAccept));
  EXPECT_FALSE(model.work(kAccept));
  finish_schedule(model, 1000);
  EXPECT_EQ(model.left(), 0U);
}

TEST(Schedule, AJobRunsWhenTheRecordThatItWaitedForIsDeleted) {
  for (const bool loses_indexes : {false, true}) {
    ParkingModel model(1, true, 64);
    model.append(0, 7, 86'400'000);
    model.append(0, 7, 0);
    model.append(0, 8, 86'400'000);
    ASSERT_FALSE(model.work(kAccept));
    model.follow();

    model.trim(1);
    for (int elections = 0; elections < 10; ++elections) {
      if (loses_indexes) model.crash_follower(true);
      model.change_leader();
    }
    finish_schedule(model, 1000);

    EXPECT_EQ(model.left(), 1U);
  }
}

TEST(Schedule, ABulkOfJobsIsReadOnceByItsLeader) {
  ParkingModel model(1, false, 64);
  for (int job = 0; job < 5000; ++job) model.append(0, 0, 100'000);

  ASSERT_FALSE(model.work(kAccept));

  EXPECT_EQ(model.window().counts({}).delayed, 5000U);
  EXPECT_EQ(model.indexed_records(), 0U);
}

TEST(Schedule, ItEndsAlthoughItsFirstRecordIsGoneFromANewIndex) {
  ParkingModel model(1, false, 64);
  for (int job = 0; job < 3; ++job) model.append(0, 0, 1000);
  ASSERT_FALSE(model.work(kAccept));

  model.compact_first();
  model.flip_order();
  ASSERT_FALSE(model.window().work_on_pages());
  finish_schedule(model, 1000);

  EXPECT_EQ(model.left(), 0U);
  EXPECT_TRUE(model.window().state().schedule.is_empty());
}

// An aborted record becomes visible when the isolation level changes.
TEST(Schedule, AnIndexFindsTheLastJobOfAKeyAmongRecordsThatTheLeaderDidNotSee) {
  store::MemoryStateStore rows;
  JobIndex index(
      rows, [] { return 1; }, Uid{1}, "q");
  DeliveryState state;
  state.schedule = {{.id = 1, .end = {2}, .is_ordered = true}};
  const std::vector<QueuedRecord> log = {{{0}, 7, 1000}, {{1}, 7, 100}};

  index.follow(state.schedule);
  index.add({{0}, {2}, log}, state);

  EXPECT_EQ(index.last_of(7, state.schedule).value_or(ScheduledJob{}).due_ms, 1000);
}

TEST(Schedule, ARecordOfASpanThatCannotBeDecodedIsDueWithTheSpansLastJob) {
  store::MemoryStateStore rows;
  JobIndex index(
      rows, [] { return 1; }, Uid{1}, "q");
  DeliveryState state;
  state.spans.apply(0, {{{0}, {1}, 1, 500, 900}});
  state.schedule = {{.id = 1, .end = {1}, .spans_end = {1}}};
  const std::vector<QueuedRecord> log = {{{0}, 0, QueuedRecord::kUndecodable}};

  index.lead(state.schedule);
  index.add({{0}, {1}, log}, state);

  EXPECT_EQ(index.first_due(), (DuePosition{900, {0}}));
}

TEST(Schedule, ACopyStaysAsItsSourceHasItWhenRecordsAreDeleted) {
  DeliveryState state(Offset{10});
  state.is_extended = true;
  state.schedule = {{.id = 1, .copy_of = 2, .begin = {3}, .end = {10}, .count = 4}};
  DeliveryWindow copy(state, {}, {});

  copy.drop_below({5});

  EXPECT_EQ(copy.state().whole("q", {}), state.whole("q", {}));
}

TEST(Schedule, ABacklogOfDueJobsIsReleasedInTheOrderOfItsOffsets) {
  ParkingModel model(1, false, 64);
  for (int job = 0; job < 1000; ++job) model.append(0, 0, model.dice().between(1, 2000));
  ASSERT_FALSE(model.work(kAccept));
  model.wait(2000);

  for (uint64_t offset = 0; offset < 1000; ++offset) {
    if (offset % 300 == 0) model.change_leader();
    model.fill();
    ASSERT_EQ(model.first_available(), Offset{offset});
    ASSERT_TRUE(model.work(kAccept));
  }
}

TEST(Schedule, ADeletedJobThatNoOtherWaitsForKeepsTheIndexes) {
  ParkingModel model(1, true, 64);
  model.append(0, 7, 86'400'000);
  model.append(0, 8, 86'400'000);
  model.append(0, 8, 0);
  ASSERT_FALSE(model.work(kAccept));
  const uint64_t id = model.window().state().schedule.id;

  model.trim(1);
  finish_schedule(model, 1000);

  EXPECT_EQ(model.window().state().schedule.id, id);
}

TEST(Schedule, TheIndexShrinksAsJobsEnd) {
  ParkingModel model(1, true, 64);
  for (uint64_t key = 1; key <= 4000; ++key) model.append(0, key, model.dice().between(1, 100'000));
  ASSERT_FALSE(model.work(kAccept));
  model.follow();
  const uint64_t full = model.stored_bytes();

  model.wait(80'000);
  accept_due_jobs(model);
  model.follow();

  EXPECT_GT(full, 3 * 4000 * 20U);
  EXPECT_LT(model.stored_bytes(), full / 4);
}

TEST(Schedule, APageIsReadAsItWasWritten) {
  Dice dice(1);
  for (int page = 0; page < 200; ++page) {
    std::vector<ScheduledJob> jobs;
    for (Offset next{dice.below(1'000'000)}; jobs.empty() || dice.percent(95);
         next = next.plus(1 + dice.below(300))) {
      const int64_t ms =
          dice.percent(10) ? dice.between(-2, 0) : dice.between(1, 253'402'300'800'000);
      const bool is_behind = ms <= 0 || dice.percent(30);
      jobs.push_back({next, ms, is_behind ? ms + dice.between(2, 1000) : ms,
                      dice.percent(50) ? dice.below(UINT64_MAX) : 0,
                      static_cast<uint32_t>(dice.below(UINT32_MAX)), is_behind, false,
                      static_cast<uint8_t>(dice.below(5))});
    }
    const Bytes bytes = encode_job_page(jobs);

    EXPECT_EQ(decode_job_page(bytes), jobs);
    EXPECT_EQ(decode_job_page(bytes.view().first(bytes.size() - 1)), std::nullopt);
  }
}

}  // namespace
}  // namespace strandlog::broker
