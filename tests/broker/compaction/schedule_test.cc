// When compaction is due, and what retention.bytes leaves of a prefix.
#include "broker/compaction/schedule.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

/// 1,000 compacted bytes below offset 100, and 1,000 dirty bytes above it since time 0.
class CompactionSchedule : public testing::Test {
 protected:
  CompactionSchedule() {
    rule_.segment_bytes = 500;
    log_.start.offset = Offset{100};
    log_.next_offset = Offset{200};
    log_.bytes = 2000;
  }
  bool is_due(int64_t now_ms, uint64_t stable_end = 200) {
    log_.prefix = std::make_shared<const store::CompactedPrefix>(prefix_);
    return is_compaction_due(rule_, log_, Offset{stable_end}, 0, now_ms);
  }

  CompactionRule rule_;
  store::ReplicaState log_;
  store::CompactedPrefix prefix_{{}, {{Index{8}, Offset{60}, 600}, {Index{9}, Offset{100}, 400}}};
};

TEST_F(CompactionSchedule, TheDirtyRatioCountsOnlyStableRecords) {
  EXPECT_TRUE(is_due(1));
  EXPECT_FALSE(is_due(1, 190));
}

TEST_F(CompactionSchedule, TheMaximumLagOverridesTheRatio) {
  rule_.policy.min_dirty_ratio = 0.9;
  rule_.policy.max_lag_ms = 50;
  EXPECT_FALSE(is_due(49));
  EXPECT_TRUE(is_due(50));
  EXPECT_FALSE(is_due(50, 100));
}

TEST_F(CompactionSchedule, LessThanASegmentWaitsForSegmentMs) {
  rule_.segment_bytes = 5000;
  rule_.policy.segment_ms = 50;
  EXPECT_FALSE(is_due(49));
  EXPECT_TRUE(is_due(50));
}

TEST_F(CompactionSchedule, NothingIsDueWithinTheMinimumLag) {
  rule_.policy.min_lag_ms = 50;
  EXPECT_FALSE(is_due(49));
  EXPECT_TRUE(is_due(50));
}

TEST_F(CompactionSchedule, AnExpiredTombstoneNeedsNoDirtyRecords) {
  rule_.policy.delete_retention_ms = 40;
  prefix_.parts[1].tombstones_ms = 10;
  EXPECT_FALSE(is_due(49, 100));
  EXPECT_TRUE(is_due(50, 100));
  prefix_.parts[0].bytes = 1u << 30;
  EXPECT_FALSE(is_due(200'000, 100));
  EXPECT_TRUE(is_due(300'000, 100));
}

TEST_F(CompactionSchedule, ATombstoneAtTheEndOfTheLogCausesNoPass) {
  rule_.policy.delete_retention_ms = 40;
  rule_.policy.min_dirty_ratio = 0.9;
  prefix_.parts[0].end = Offset{99};
  prefix_.parts[1].tombstones_ms = 10;
  EXPECT_FALSE(is_due(300'000, 100));
  EXPECT_TRUE(is_due(300'000, 101));
}

TEST_F(CompactionSchedule, APassForExpiryWaitsUntilItFreesMuch) {
  rule_.retention_ms = 800;
  EXPECT_FALSE(is_due(1000, 100));
  EXPECT_TRUE(is_due(1001, 100));
}

TEST_F(CompactionSchedule, ALowerRetentionBytesNeedsNoDirtyRecords) {
  rule_.retention_bytes = 401;
  EXPECT_FALSE(is_due(1, 100));
  rule_.retention_bytes = 400;
  EXPECT_TRUE(is_due(1, 100));
}

TEST_F(CompactionSchedule, OldCopiesWithinTheMinimumLagDelayAPass) {
  rule_.policy.min_lag_ms = rule_.policy.max_lag_ms = 100;
  prefix_.replaced = {{Index{3}, 10}, {Index{5}, 10}};
  EXPECT_FALSE(is_due(149));
  EXPECT_TRUE(is_due(150));
}

TEST_F(CompactionSchedule, RetentionBytesDropsOnlyWholePartsBeyondTheLimit) {
  const auto start_with = [this](int64_t retention_bytes) {
    rule_.retention_bytes = retention_bytes;
    store::CompactedPrefix prefix = prefix_;
    drop_unretained(rule_, prefix);
    return prefix.start;
  };
  EXPECT_EQ(start_with(-1), Offset{0});
  EXPECT_EQ(start_with(401), Offset{0});
  EXPECT_EQ(start_with(400), Offset{60});
  prefix_.pass = {Index{9}, Offset{100}};
  EXPECT_EQ(start_with(400), Offset{0}) << "the size still includes superseded records";
}

TEST_F(CompactionSchedule, AnUnfinishedPassIsAlwaysDue) {
  EXPECT_FALSE(is_due(1, 100));
  prefix_.pass = {Index{9}, Offset{100}};
  EXPECT_TRUE(is_due(1, 100));
}

TEST_F(CompactionSchedule, MovedRecordsCountAsDirty) {
  log_.next_offset = Offset{100};
  log_.bytes = 1000;
  rule_.segment_bytes = 100;
  rule_.policy.min_dirty_ratio = 0.3;
  EXPECT_FALSE(is_due(1, 100));
  prefix_.dirty_from = Offset{60};
  EXPECT_TRUE(is_due(1, 100));
}

TEST_F(CompactionSchedule, TheCopiesOfAbandonedStepsAreFreedWithoutDirtyRecords) {
  log_.next_offset = Offset{100};
  EXPECT_FALSE(is_due(1, 100));
  log_.bytes = 2u << 20;
  EXPECT_TRUE(is_due(1, 100));
}

TEST_F(CompactionSchedule, DeletedRecordsAreFreedWithoutDirtyOnes) {
  rule_.deleted_below = Offset{59};
  EXPECT_FALSE(is_due(1, 100));
  rule_.deleted_below = Offset{60};
  EXPECT_TRUE(is_due(1, 100));
}

TEST(CatchUpWait, EndsAtAStallAndAfterAnHour) {
  const auto minute = [](uint64_t n) { return Time{}.plus_ms(static_cast<int64_t>(n) * 60'000); };
  CatchUpWait wait;
  EXPECT_FALSE(wait.must_wait({}, minute(0)));
  EXPECT_TRUE(wait.must_wait(Index{0}, minute(10)));
  EXPECT_FALSE(wait.must_wait(Index{0}, minute(11)));
  for (uint64_t n = 12; n < 70; ++n) EXPECT_TRUE(wait.must_wait(Index{n}, minute(n)));
  EXPECT_FALSE(wait.must_wait(Index{70}, minute(70)));
}

}  // namespace
}  // namespace strandlog::broker
