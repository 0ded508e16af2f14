// Entries that are too few for a segment write stay in memory and in checkpoints (ADR 68).
#include <gtest/gtest.h>

#include <algorithm>

#include "store/format/segment_format.h"
#include "tests/store/rotten_journal.h"

namespace strandlog::store {
namespace {

class ShortTails : public testing::Test {
 protected:
  static StoreOptions with_small_cache() {
    StoreOptions small = options();
    small.tail_cache_bytes = 64u << 10;
    return small;
  }
  void start(uint64_t replicas, const StoreOptions& chosen = with_small_cache()) {
    tested_.emplace(disk_, chosen);
    EXPECT_TRUE(tested_->open(1).ok());
    for (uint64_t uid = 1; uid <= replicas; ++uid) tested_->make(uid);
    commit();
  }
  Store& store() { return tested_->store(); }
  void commit() {
    EXPECT_TRUE(tested_->settle());
    tested_->submit();
    tested_->after.clear();
    EXPECT_TRUE(tested_->drain());
  }
  /// Replica 1 fills the cache several times.
  void turn_the_cache_over() {
    for (int i = 0; i < 20; ++i) {
      tested_->append(1, Term{1}, 10'000);
      commit();
      for (int polls = 0; polls < 5; ++polls) tested_->poll();
    }
  }
  size_t files_of(uint64_t uid) {
    const auto names = disk_.list(segment_directory(Uid{uid}));
    return names.ok() ? names->size() : 0;
  }

  FakeDisk disk_;
  std::optional<ModelledStore> tested_;
};

TEST_F(ShortTails, OutliveTheirChunksOfTheCache) {
  StoreOptions without_checkpoints = with_small_cache();
  without_checkpoints.journal_file_bytes = 4u << 20;
  start(2, without_checkpoints);

  for (int i = 0; i < 3; ++i) {
    tested_->append(2, Term{1}, 200);
    turn_the_cache_over();
  }

  EXPECT_EQ(files_of(2), 0u);
  EXPECT_TRUE(store().is_in_memory(Uid{2}, Index{1}));
  EXPECT_FALSE(store().is_in_memory(Uid{1}, Index{1}));
  EXPECT_TRUE(model_of(store()) == tested_->model);
}

TEST_F(ShortTails, GoToSegmentsWhenTheirMemoryIsFull) {
  StoreOptions little = with_small_cache();
  little.short_tails_bytes = 3000;
  start(3, little);
  tested_->append(2, Term{1}, 2000);
  tested_->append(3, Term{1}, 2000);

  turn_the_cache_over();

  EXPECT_EQ(files_of(2) + files_of(3), 1u);
  EXPECT_TRUE(model_of(store()) == tested_->model);
}

TEST_F(ShortTails, FreeTheirMemoryOnceTheyAreWritten) {
  start(2);
  tested_->append(2, Term{1}, 200);
  turn_the_cache_over();

  tested_->append(2, Term{1}, 300'000);
  commit();
  for (int i = 0; i < 10; ++i) tested_->poll();

  EXPECT_FALSE(store().is_in_memory(Uid{2}, Index{1}));
  EXPECT_TRUE(model_of(store()) == tested_->model);
}

}  // namespace
}  // namespace strandlog::store
