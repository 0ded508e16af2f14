// Locks, retries, order and delays of one queue in one partition.
#include "tests/broker/queue/window_fixture.h"

namespace strandlog::broker {
namespace {

TEST_F(DeliveryWindowTest, AHeldRecordStopsNoOthersAndCostsOneRange) {
  open({{wire::kQueueMaxLocks, "2"}}, {0});
  take(2);
  for (uint64_t offset = 1; offset < 10'000; ++offset) {
    append({{offset}});
    ASSERT_EQ(take(), Offsets{offset});
    ASSERT_TRUE(acknowledge(offset, kAccept));
  }

  EXPECT_EQ(window_->slots().size(), 1U);
  EXPECT_EQ(window_->state().range_count(), 1U);
}

TEST_F(DeliveryWindowTest, ALockEndsUnlessItIsRenewed) {
  open({}, {0, 0});
  take();
  wait(29'999);
  ASSERT_TRUE(acknowledge(0, kRenew));
  EXPECT_EQ(take(2), Offsets{});
  wait(1);

  EXPECT_EQ(take(2), Offsets{1});
  EXPECT_FALSE(acknowledge(1, kAccept));
  EXPECT_TRUE(acknowledge(0, kAccept));
}

TEST_F(DeliveryWindowTest, DelaysAndCountsOutliveTheLeader) {
  const SettingMap configs = {{wire::kQueueRetryDelays, "10,500"},
                              {wire::kQueueDeliveryLimit, "4"},
                              {wire::kDeadLetterTopic, "d"}};
  open(configs, {0});
  take();
  for (const int64_t delay : {10, 500, 500}) {
    ASSERT_TRUE(acknowledge(0, kRelease));
    wait(delay - 1);
    open(configs, {0});
    ASSERT_EQ(take(), Offsets{});
    wait(1);
    ASSERT_EQ(take(), Offsets{0});
  }
  EXPECT_EQ(deliveries_, 4);
  ASSERT_TRUE(acknowledge(0, kRelease));
  open(configs, {0});

  EXPECT_EQ(window_->counts({1}).dying, 1U);
  window_->mark_dead({0});
  EXPECT_EQ(window_->counts({1}), (QueueCounts{.dead = 1, .revivable = 1}));
}

TEST_F(DeliveryWindowTest, TheNextLeaderKeepsStoredLocks) {
  open({}, {0, 0, 0});
  for (const uint64_t offset : {0U, 1U, 2U}) window_->lock({offset}, 1, offset < 2);
  wait(JobLocks::kStoreAfterMs);
  window_->rewind();
  EXPECT_EQ(window_->acknowledge({{{0}}}, 1).error().code, Code::kBusy);
  open({}, {0, 0, 0});

  EXPECT_EQ(take(), Offsets{2});
  EXPECT_TRUE(acknowledge(0, kAccept) && acknowledge(2, kAccept));
  wait(30'000);
  EXPECT_EQ(take(), Offsets{1});
  EXPECT_EQ(deliveries_, 1) << "the old leader's response may have been lost";
}

TEST_F(DeliveryWindowTest, AKeyWaitsForItsOldestRecordAndOthersGoOn) {
  open({{wire::kQueueKeyOrder, "true"}, {wire::kQueueRetryDelays, "10"}}, {7, 7, 8, 8, 0, 0});
  ASSERT_EQ(take(), (Offsets{0, 2, 4, 5}));
  ASSERT_TRUE(acknowledge(0, kRelease) && acknowledge(2, kReject));

  EXPECT_EQ(take(), Offsets{3});
  wait(10);
  EXPECT_EQ(take(), Offsets{0});
}

TEST_F(DeliveryWindowTest, ANotBeforeTimeNeedsAConfirmedClock) {
  open({}, {});
  append({{0}, 0, 100});
  window_->set_time({{}, 5000, false});
  wait(99);
  EXPECT_EQ(take(), Offsets{});
  wait(1);
  EXPECT_EQ(take(), Offsets{0});
}

TEST_F(DeliveryWindowTest, BadAcknowledgementsChangeNothing) {
  open({{wire::kQueueRenews, "false"}}, {0, 0});
  take();

  EXPECT_EQ(window_->acknowledge({{{0}, UINT32_MAX}}, 1).error().code, Code::kConflict);
  EXPECT_EQ(window_->acknowledge({{{1}}, {{0}}}, 1).error().code, Code::kInvalidArgument);
  EXPECT_EQ(window_->acknowledge({{{0}}, {{1}, 1, kRenew}}, 1).error().code, Code::kUnsupported);
  EXPECT_FALSE(window_->state().has_changes());
}

TEST_F(DeliveryWindowTest, ItCanSkipTheRecordsOfOthers) {
  open({}, {0, 0, 0});
  window_->lock({1}, 2);
  take();
  std::vector<wire::Acknowledgement> unheld;

  ASSERT_TRUE(window_->acknowledge({{{0}, 5}}, 1, &unheld).ok());

  EXPECT_EQ(unheld, (std::vector<wire::Acknowledgement>{{{1}}, {{3}, 2}}));
  EXPECT_EQ(window_->counts({3}), QueueCounts{.in_flight = 1});
}

TEST_F(DeliveryWindowTest, RetentionCountsWhatWasUnfinished) {
  open({}, {0, 0, 0});
  take();
  ASSERT_TRUE(acknowledge(1, kAccept));

  EXPECT_EQ(window_->drop_below({10}), 9U);
  EXPECT_TRUE(acknowledge(2, kAccept));
  EXPECT_EQ(window_->cursor(), Offset{10});
}

TEST_F(DeliveryWindowTest, ADeletedJobHoldsUpItsKeyWhileAWorkerHasIt) {
  open({{wire::kQueueKeyOrder, "true"}}, {7, 7, 8, 0, 7, 8});
  ASSERT_EQ(take(), (Offsets{0, 2, 3}));
  EXPECT_EQ(window_->drop_below({4}), 2U);
  window_->stored_state().forget_changes();
  EXPECT_EQ(window_->drop_below({4}), 0U);
  EXPECT_FALSE(window_->state().has_changes()) << "the leader would write its state in every step";
  wait(29'999);
  ASSERT_TRUE(acknowledge(2, kRenew));
  EXPECT_EQ(take(2), Offsets{});

  ASSERT_TRUE(acknowledge(0, kAccept));
  wait(1);
  EXPECT_EQ(window_->drop_below({4}), 0U);
  EXPECT_EQ(take(2), Offsets{4});

  wait(29'999);
  EXPECT_EQ(window_->drop_below({4}), 1U) << "its lock has expired";
  EXPECT_EQ(take(2), Offsets{5});
  EXPECT_EQ(window_->state().first_unfinished(), Offset{4});
}

TEST_F(DeliveryWindowTest, AChosenDelayDoesNotGrowByTheErrorOfTheLastLeadersClock) {
  now_ms_ = 3'600'000;
  open({}, {0});
  take();
  ASSERT_TRUE(window_->acknowledge({{{0}, 1, kRelease, 700}}, 1).ok());

  move_to_another_cluster();
  now_ms_ = 0;
  open({}, {0});
  wait(699);
  EXPECT_EQ(take(), Offsets{});
  wait(701);
  EXPECT_EQ(take(), Offsets{0});
}

TEST_F(DeliveryWindowTest, OnlyAnIsolatedJobIsBlamedForAVanishedWorker) {
  const SettingMap configs = {{wire::kQueueCountsFailures, "true"},
                              {wire::kQueueDeliveryLimit, "1"}};
  open(configs, {0, 0});
  for (int crash = 0; crash < JobSlots::kSuspectAbandons; ++crash) {
    ASSERT_EQ(take(), (Offsets{0, 1}));
    wait(30'000);
    open(configs, {0, 0});
  }
  EXPECT_EQ(take(), Offsets{});
  ASSERT_EQ(window_->slots().suspects().size(), 2U);

  window_->lock({0}, 1);
  window_->release_all(1);

  EXPECT_EQ(window_->counts({2}),
            (QueueCounts{.waiting = 1, .dead = 1, .oldest_ms = 90'000, .revivable = 1}));
}

TEST_F(DeliveryWindowTest, ALateAcceptCountsUntilAnotherMemberHasTheJob) {
  open({{wire::kQueueAcceptsLate, "true"}}, {0, 0});
  take();
  wait(30'000);
  window_->lock({0}, 2);

  EXPECT_FALSE(window_->reclaim({{{0}, 2}}, 3));
  EXPECT_TRUE(window_->reclaim({{{0}, 2}}, 1));
  EXPECT_FALSE(acknowledge(0, kAccept));
  EXPECT_TRUE(acknowledge(1, kAccept));
}

TEST_F(DeliveryWindowTest, ARevivedJobWaitsForTheRunningJobOfItsKey) {
  const SettingMap configs = {{wire::kQueueKeyOrder, "true"}};
  open(configs, {7, 7, 7});
  take();
  ASSERT_TRUE(acknowledge(0, kReject));
  window_->lock({1}, 1, true);
  ASSERT_EQ(window_->revive({{0}, {3}}), 1U);
  wait(JobLocks::kStoreAfterMs);
  ASSERT_EQ(take(), Offsets{});
  open(configs, {7, 7, 7});
  ASSERT_EQ(take(), Offsets{});

  ASSERT_TRUE(acknowledge(1, kAccept));

  EXPECT_EQ(take(), Offsets{0});
  EXPECT_EQ(deliveries_, 1);
}

TEST_F(DeliveryWindowTest, DeadJobsBeyondTheLogAreCountedAsForgotten) {
  open({}, {0, 0, 0, 0, 0});
  for (const uint64_t offset : take())
    ASSERT_TRUE(acknowledge(offset, offset % 2 == 0 ? kReject : kAccept));
  window_->drop_below({3});

  EXPECT_EQ(window_->state().forgotten, 2U);
  EXPECT_EQ(window_->revive({{3}, {5}}), 1U);
}

TEST_F(DeliveryWindowTest, ADeadJobIsHeldForHalfItsRetentionAtLeast) {
  open({}, {0, 0});
  window_->set_limits({.retention_ms = 1000});
  wait(5400);
  take();
  ASSERT_TRUE(acknowledge(0, kReject) && acknowledge(1, kAccept));
  open({}, {0, 0});

  wait(500);
  EXPECT_EQ(window_->held_from(), Offset{0});
  wait(500);
  EXPECT_EQ(window_->held_from(), Offset{2});
}

TEST_F(DeliveryWindowTest, AnUnreadableTimeKillsAJobUntilItIsRevived) {
  open({}, {});
  append({{0}, 0, QueuedRecord::kUnreadableTime});
  ASSERT_EQ(take(), Offsets{});
  EXPECT_EQ(window_->take_endings().failed, 1U);

  window_->revive({{0}, {1}});
  wait(0);

  EXPECT_EQ(take(), Offsets{0});
}

TEST_F(DeliveryWindowTest, APurgeLeavesOnlyTheJobsInFlight) {
  open({}, {0, 0});
  append({{2}, 0, 1'000'000});
  window_->lock({0}, 1);

  window_->purge({10});

  EXPECT_EQ(window_->counts({10}), QueueCounts{.in_flight = 1});
  EXPECT_TRUE(acknowledge(0, kAccept));
  EXPECT_EQ(window_->state().first_unfinished(), Offset{10});
}

TEST_F(DeliveryWindowTest, JobsFromAfterAGrowthWaitForItsEnd) {
  open({{wire::kQueueKeyOrder, "true"}}, {7});
  window_->key_order().follow_growth(1, {1});
  window_->key_order().follow_growth(4, {1});
  append({{1}, 8});
  ASSERT_EQ(take(), Offsets{0});
  EXPECT_LT(window_->key_order().ordered_partitions(), 4U);
  ASSERT_TRUE(acknowledge(0, kAccept));
  EXPECT_EQ(window_->key_order().ordered_partitions(), 4U);

  window_->key_order().end_growth();
  wait(0);

  EXPECT_EQ(take(), Offsets{1});
}

TEST(QueueRule, ParsesDurations) {
  const auto age = [](const std::string& text) {
    return queue_rule_of({{wire::kQueueReset, "by_duration:" + text}}).start_age_ms;
  };
  EXPECT_EQ(age("P1DT2H3M4.5S"), 93'784'500);
  EXPECT_EQ(age("pt0s"), 0);
  for (const char* bad : {"", "P", "PT", "P1H", "P1M", "PT-1S", "PT1S1H", "PT1", "P99999999999D"})
    EXPECT_FALSE(age(bad)) << bad;
}

TEST_F(DeliveryWindowTest, AGrowthWaitsForEveryDelayAndOnlyALongOneIsDistant) {
  open({{wire::kQueueKeyOrder, "true"}}, {1, 2});
  window_->key_order().follow_growth(1, {0});
  take();
  ASSERT_TRUE(window_->acknowledge({{{0}, 1, kRelease, 60'000}}, 1).ok());
  EXPECT_FALSE(window_->has_distant_job());
  ASSERT_TRUE(window_->acknowledge({{{1}, 1, kRelease, 86'400'000}}, 1).ok());
  EXPECT_TRUE(window_->has_distant_job());
  window_->key_order().follow_growth(2, {2});
  wait(60'000);
  ASSERT_EQ(take(), Offsets{0});
  ASSERT_TRUE(acknowledge(0, kAccept));
  EXPECT_EQ(window_->key_order().ordered_partitions(), 1U);

  EXPECT_EQ(cancel(1), wire::FoundJob::kWaiting);

  EXPECT_EQ(window_->key_order().ordered_partitions(), 2U);
}

TEST_F(DeliveryWindowTest, ANewLeaderHoldsTheKeyOfALockedJobWhoseRecordIsGone) {
  for (const bool is_trimmed : {false, true}) {
    window_.emplace(DeliveryState(), QueueRule{}, QueueTime{});
    open({{wire::kQueueKeyOrder, "true"}}, {7, 7, 8});
    window_->lock({0}, 1, true);
    wait(JobLocks::kStoreAfterMs);
    log_.erase(log_.begin());
    elect();
    if (is_trimmed) window_->drop_below({1});
    wait(0);
    EXPECT_EQ(take(2), Offsets{2});

    ASSERT_TRUE(acknowledge(0, kAccept));

    EXPECT_EQ(take(2), Offsets{1});
  }
}

TEST_F(DeliveryWindowTest, APagedRetryIsNotDelayedByAClockThatWasAhead) {
  now_ms_ = 86'400'000;
  open({{wire::kQueueRetryDelays, "1000"}}, {0, 0, 0, 0});
  for (const uint64_t offset : take()) ASSERT_TRUE(acknowledge(offset, kRelease));
  window_->set_limits({.slots = 3});
  ASSERT_EQ(window_->state().waiting.jobs(), 4U);

  now_ms_ = 0;
  wait(0);
  wait(999);
  EXPECT_EQ(take(), Offsets{});
  wait(1001);

  EXPECT_EQ(take(), (Offsets{0, 1, 2}));
}

TEST_F(DeliveryWindowTest, AWorkersOwnDelayReplacesTheRetryDelayAtEveryLeader) {
  const SettingMap configs = {{wire::kQueueRetryDelays, "1000"}, {wire::kQueueDeliveryLimit, "2"}};
  open(configs, {0, 0, 0});
  take();
  ASSERT_TRUE(
      (*window_)
          .acknowledge(
              {{{0}, 1, kRelease, 0}, {{1}, 1, kRelease, 60'000}, {{2}, 1, kRelease, UINT64_MAX}},
              1)
          .ok());
  EXPECT_EQ(take(), Offsets{0});
  ASSERT_TRUE(window_->acknowledge({{{0}, 1, kRelease, 0}}, 1).ok());
  EXPECT_EQ(window_->state().dead, 1U);

  move_to_another_cluster();
  open(configs, {0, 0, 0});
  wait(59'999);
  EXPECT_EQ(take(), Offsets{});
  wait(1);
  EXPECT_EQ(take(), Offsets{1});
  ASSERT_TRUE(acknowledge(1, kAccept));
  wait(wire::kMaxReleaseDelayMs - 60'000);
  EXPECT_EQ(take(), Offsets{2});
}

}  // namespace
}  // namespace strandlog::broker
