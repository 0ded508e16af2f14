// The work of a poll and the memory of a store have limits, however many replicas it has.
#include <gtest/gtest.h>

#include "store/journal/journal_scan.h"
#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kReplicas = 200;

class ManyReplicas : public testing::Test {
 protected:
  void open(const StoreOptions& options) {
    options_ = options;
    tested_.emplace(disk_, options);
    ASSERT_TRUE(tested_->open(1).ok());
    for (uint64_t uid = 1; uid <= kReplicas; ++uid) {
      tested_->make(uid);
      tested_->append(uid, Term{1}, 100);
    }
    commit();
  }
  Store& store() { return tested_->store(); }
  void commit() {
    ASSERT_TRUE(tested_->settle());
    tested_->submit();
    ASSERT_TRUE(tested_->settle());
  }
  void poll_until_checkpoint() {
    for (int i = 0; i < 1000 && store().figures().checkpoints == 0; ++i) tested_->poll();
    ASSERT_EQ(store().figures().checkpoints, 1u);
  }
  void expect_survives_power_cut() {
    FakeDisk disk = disk_;
    disk.lose_unflushed();
    ModelledStore again(disk, options_);
    ASSERT_TRUE(again.open(2).ok());
    EXPECT_TRUE(model_of(again.store()) == tested_->model);
  }

  FakeDisk disk_;
  StoreOptions options_;
  std::optional<ModelledStore> tested_;
};

TEST_F(ManyReplicas, ShareOneFlushInACheckpoint) {
  open(small_journal());
  const uint64_t flushes = disk_.figures().flushes;

  store().renew_journal();
  poll_until_checkpoint();

  EXPECT_LT(disk_.figures().flushes - flushes, 10u);
  expect_survives_power_cut();
}

TEST_F(ManyReplicas, AreFlushedOneByOneWithoutThatFlush) {
  StoreOptions options = small_journal();
  options.may_flush_all = false;
  open(options);
  const uint64_t flushes = disk_.figures().flushes;

  store().renew_journal();
  poll_until_checkpoint();

  EXPECT_GE(disk_.figures().flushes - flushes, kReplicas);
  expect_survives_power_cut();
}

TEST_F(ManyReplicas, MayChangeWhileACheckpointTakesThemInSteps) {
  StoreOptions options = small_journal();
  options.checkpoint_step = 10;
  open(options);
  store().renew_journal();
  tested_->poll();
  ASSERT_TRUE(store().is_ready());

  tested_->append(kReplicas, Term{1}, 100);
  tested_->truncate(kReplicas - 1, 1);
  tested_->life(kReplicas - 2, Life::kDead);
  tested_->make(kReplicas + 1);
  commit();
  poll_until_checkpoint();

  expect_survives_power_cut();
}

TEST_F(ManyReplicas, GetBusyWhileSegmentWritesLagBehindTheCache) {
  StoreOptions options;
  options.tail_cache_bytes = options.cache_overflow_bytes = 256u << 10;
  open(options);
  disk_.hold(DiskOp::Lane::kBackground);

  for (uint64_t uid = 1; uid <= kReplicas && store().room_for(0).ok(); ++uid) {
    tested_->append(uid, Term{1}, 16'000);
    commit();
  }
  ASSERT_FALSE(store().room_for(0).ok());
  EXPECT_EQ(store().room_for(0).error().code, Code::kBusy);
  EXPECT_LE(store().figures().tail_cache_bytes, 640u << 10);

  disk_.release();
  for (int i = 0; i < 100; ++i) tested_->poll();
  EXPECT_TRUE(store().room_for(0).ok());
  EXPECT_LE(store().figures().tail_cache_bytes, options.tail_cache_bytes);
}

// The segment writes are slower than the journal. A pause is counted in their completions.
TEST_F(ManyReplicas, KeepTakingAppendsWhileASlowCheckpointRuns) {
  StoreOptions options;
  options.journal_file_bytes = 1u << 20;
  options.journal_max_bytes = 32u << 20;
  options.direct_bytes = UINT32_MAX;
  open(options);
  disk_.hold(DiskOp::Lane::kBackground);

  uint64_t uid = 0, pause = 0, longest_pause = 0;
  while (store().figures().checkpoints < 4) {
    const bool has_room = !store().full() && store().room_for(128'000).ok();
    pause = has_room ? 0 : pause + 1;
    // During the first one, the same queue still creates the journal's files.
    if (store().figures().checkpoints > 0) longest_pause = std::max(longest_pause, pause);
    ASSERT_LT(pause + uid, 10'000u);
    for (int i = 0; has_room && i < 8; ++i) tested_->append(1 + uid++ % kReplicas, Term{1}, 16'000);
    if (has_room) commit();
    if (store().disk_lanes()[static_cast<size_t>(DiskOp::Lane::kBackground)].open > 0)
      disk_.finish_one(DiskOp::Lane::kBackground);
    tested_->poll();
  }

  EXPECT_LT(longest_pause, kReplicas / 4);
}

TEST_F(ManyReplicas, AScanOfTheJournalReadsOnlyTheHeadsOfLongGroupCommits) {
  StoreOptions options;
  options.direct_bytes = UINT32_MAX;
  open(options);
  constexpr uint64_t kRounds = 40, kRoundBytes = 300'000;
  for (uint64_t uid = 1; uid <= kRounds; ++uid) {
    tested_->append(uid, Term{1}, kRoundBytes);
    commit();
  }
  FakeDisk disk = disk_;
  const uint64_t before = disk.figures().bytes_read;

  const JournalScan scan = scan_journal(disk, test_store_id()).value();

  uint64_t all = 0;
  for (const ScannedFile& file : scan.files) all += file.bytes;
  EXPECT_LT(disk.figures().bytes_read - before, all - kRounds * kRoundBytes + (1u << 20));
}

}  // namespace
}  // namespace strandlog::store
