// The work of a poll and the memory of a store have limits, however many replicas it has.
#include <gtest/gtest.h>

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

}  // namespace
}  // namespace strandlog::store
