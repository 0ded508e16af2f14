// Cancelling, replacing, postponing and priorities in one window.
#include "tests/broker/queue/window_fixture.h"

namespace strandlog::broker {
namespace {

using JobIdentityTest = DeliveryWindowTest;
using Found = wire::FoundJob;
constexpr int64_t kNextWeekMs = 604'800'000;

TEST_F(JobIdentityTest, ACancellationSaysWhatTheJobWas) {
  open({}, {0, 0, 0, 0});
  for (const uint64_t offset : {0U, 1U, 2U}) window_->lock({offset}, 1);
  ASSERT_TRUE(acknowledge(0, kAccept) && acknowledge(1, kReject));

  EXPECT_EQ(cancel(0), Found::kFinished);
  EXPECT_EQ(cancel(1), Found::kFinished);
  EXPECT_EQ(cancel(2), Found::kRunning);
  EXPECT_EQ(cancel(3), Found::kWaiting);

  EXPECT_EQ(window_->counts({4}), (QueueCounts{.in_flight = 1, .dead = 1}));
}

TEST_F(JobIdentityTest, ACancelledJobThatRunsIsNotRetriedByAnyLeader) {
  open({}, {0, 0, 0});
  take();
  for (const uint64_t offset : {0U, 1U, 2U}) ASSERT_EQ(cancel(offset), Found::kRunning);
  ASSERT_TRUE(acknowledge(0, kRelease));
  open({}, {0, 0, 0});
  ASSERT_TRUE(acknowledge(1, kRelease));
  move_to_another_cluster();
  wait(60'000);

  EXPECT_EQ(take(), Offsets{});
  EXPECT_EQ(window_->state().first_unfinished(), Offset{3});
}

TEST_F(JobIdentityTest, AfterAnElectionOnlyAJobThatCouldBeDeliveredMayHaveStarted) {
  open({}, {0, 0});
  use_index();
  append({{2}, 0, kNextWeekMs});
  append({{3}});
  ASSERT_TRUE(index_->save(window_->state().schedule, {}).ok());
  elect(Offset{4});
  append({{4}});

  EXPECT_EQ(cancel(0), Found::kMayHaveStarted);
  EXPECT_EQ(cancel(2), Found::kWaiting);
  EXPECT_EQ(cancel(3), Found::kMayHaveStarted);
  EXPECT_EQ(cancel(4), Found::kWaiting);
}

TEST_F(JobIdentityTest, AJobBehindTheBacklogIsCancelled) {
  open({}, {});
  window_->set_limits({.slots = 16, .demand = 1});
  for (uint64_t offset = 0; offset < 1000; ++offset) log_.push_back({{offset}});

  ASSERT_EQ(cancel(900), Found::kWaiting);

  Offsets all;
  for (Offsets taken; !(taken = take()).empty(); fill()) {
    for (const uint64_t offset : taken) ASSERT_TRUE(acknowledge(all.emplace_back(offset), kAccept));
  }
  EXPECT_EQ(all.size(), 999U);
  EXPECT_TRUE(std::ranges::is_sorted(all) && std::ranges::count(all, 900) == 0);
}

TEST_F(JobIdentityTest, ACancelledReminderHoldsNeitherItsKeyNorRetention) {
  open({{wire::kQueueKeyOrder, "true"}}, {});
  use_index();
  append({{0}, 7, kNextWeekMs});
  append({{1}, 7});
  append({{2}, 7, 1000});

  ASSERT_EQ(cancel(0), Found::kWaiting);

  EXPECT_EQ(window_->held_from(), Offset{1});
  ASSERT_EQ(take(), Offsets{1});
  ASSERT_TRUE(acknowledge(1, kAccept));
  wait(999);
  EXPECT_EQ(take(), Offsets{});
  wait(1);
  EXPECT_EQ(take(), Offsets{2});
}

TEST_F(JobIdentityTest, AJobThatIsMadeDueRunsOnceAlsoAtTheNextLeader) {
  open({}, {});
  use_index();
  for (const uint64_t offset : {0U, 1U}) append({{offset}, 0, kNextWeekMs});

  ASSERT_EQ(make_due(1), Found::kWaiting);

  ASSERT_TRUE(index_->save(window_->state().schedule, {}).ok());
  elect();
  wait(0);
  EXPECT_EQ(window_->counts({2}).delayed, 1U);
  ASSERT_EQ(take(), Offsets{1});
  EXPECT_EQ(make_due(1), Found::kRunning);
  ASSERT_TRUE(acknowledge(1, kAccept));
  wait(kNextWeekMs);
  EXPECT_EQ(take(), Offsets{0});
}

TEST_F(JobIdentityTest, AJobThatWasMadeDueIsDueAfterItsRedrive) {
  open({}, {});
  use_index();
  append({{0}, 0, kNextWeekMs});
  ASSERT_EQ(make_due(0), Found::kWaiting);
  ASSERT_EQ(take(), Offsets{0});
  ASSERT_TRUE(acknowledge(0, kReject));

  ASSERT_EQ(window_->revive({{0}, {1}}), 1U);

  fill();
  EXPECT_EQ(take(), Offsets{0});
}

TEST_F(JobIdentityTest, ARunningJobKeepsItsKeyWhenPrioritiesAreTurnedOn) {
  open({{wire::kQueueKeyOrder, "true"}, {wire::kQueueRetryDelays, "3600000"}}, {7, 8, 7});
  for (const uint64_t offset : {0U, 1U}) window_->lock({offset}, 1, true);
  ASSERT_TRUE(acknowledge(1, kRelease));
  window_->store_locks_now();
  elect();
  fill();

  window_->set_rule(
      queue_rule_of({{wire::kQueueKeyOrder, "true"}, {wire::kQueuePriorities, "true"}}));

  fill();
  EXPECT_EQ(take(2), Offsets{});
  ASSERT_TRUE(acknowledge(0, kAccept));
  fill();
  EXPECT_EQ(take(2), Offsets{2});
}

TEST_F(JobIdentityTest, AKeyHasOneWaitingJobAndATombstoneEndsIt) {
  open({{wire::kQueueReplacesByKey, "true"}, {wire::kQueueKeyOrder, "true"}}, {});
  use_index();
  std::map<uint64_t, std::optional<Offset>> last;
  find_replaced_ = [&](const QueuedRecord& record) {
    return std::exchange(last[record.key], record.offset);
  };
  append({{0}, 7});
  ASSERT_EQ(take(), Offsets{0});
  append({{1}, 7, kNextWeekMs});
  append({{2}, 7, 1000});
  append({{3}, 8, kNextWeekMs});
  append({.offset = {4}, .key = 8, .not_before_ms = kNextWeekMs, .is_tombstone = true});
  EXPECT_EQ(window_->counts({5}), (QueueCounts{.in_flight = 1, .delayed = 1}));
  wait(1000);
  EXPECT_EQ(take(), Offsets{}) << "the job that it has replaced is still running";

  ASSERT_TRUE(acknowledge(0, kRelease));

  ASSERT_EQ(take(), Offsets{2});
  ASSERT_TRUE(acknowledge(2, kAccept));
  EXPECT_EQ(window_->held_from(), Offset{5});
}

TEST_F(JobIdentityTest, APostponementIsNoFailure) {
  open({{wire::kQueueDeliveryLimit, "1"}}, {0});
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(take(), Offsets{0});
    ASSERT_TRUE(window_->acknowledge({{{0}, 1, kPostpone, 500}}, 1).ok());
    wait(499);
    ASSERT_EQ(take(), Offsets{});
    wait(1);
  }
  EXPECT_EQ(window_->list({}, {1}, {}, 1).at(0).failures, 0);
  EXPECT_EQ(deliveries_, 3);
}

TEST_F(JobIdentityTest, AnUrgentJobPassesTheBacklogButNotItsKey) {
  open({{wire::kQueuePriorities, "true"},
        {wire::kQueueKeyOrder, "true"},
        {wire::kQueueMaxLocks, "1"}},
       {});
  use_index();
  window_->set_limits({.slots = 16, .demand = 1});
  for (uint64_t offset = 0; offset < 1000; ++offset) log_.push_back({{offset}, 1 + offset});
  log_.push_back({.offset = {1000}, .key = 500, .priority = 3});
  log_.push_back({.offset = {1001}, .key = 5000, .priority = 3});
  append({.offset = {1002}, .priority = QueuedRecord::kUnreadablePriority});

  ASSERT_EQ(take(), Offsets{1001});
  ASSERT_TRUE(acknowledge(1001, kRelease));
  elect();
  wait(0);
  ASSERT_EQ(take(), Offsets{1001}) << "a retry keeps its priority";
  ASSERT_TRUE(acknowledge(1001, kAccept));

  EXPECT_EQ(take(), Offsets{0});
  EXPECT_EQ(window_->state().dead, 1U);
}

TEST(PriorityShares, TheLowerOnesKeepATenth) {
  for (const uint64_t batch : {1U, 7U, 500U}) {
    PriorityShares shares;
    const PriorityShares::HasJobs has_jobs{true, true, false, true};
    std::array<double, wire::kPriorities> delivered{};
    for (double all = 0; all < 1e6;) {
      const PriorityShares::Choice choice = shares.choose(has_jobs).value();
      const uint64_t jobs = std::min(batch, choice.most);
      shares.count(choice.priority, jobs, has_jobs);
      delivered[choice.priority] += static_cast<double>(jobs) / 1e6;
      all += static_cast<double>(jobs);
    }
    EXPECT_NEAR(delivered[3], 0.9, 0.002);
    EXPECT_NEAR(delivered[1], 0.09, 0.002);
    EXPECT_NEAR(delivered[0], 0.01, 0.002);
  }
}

}  // namespace
}  // namespace strandlog::broker
