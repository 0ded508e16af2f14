// Entries that are too few for a segment write stay in memory and in checkpoints (ADR 68).
#include <gtest/gtest.h>

#include <algorithm>

#include "store/engine/inspect.h"
#include "store/format/segment_format.h"
#include "store/memory/base_image.h"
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
    tested_->carries_tails = true;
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
  /// Afterwards no group commit has an entry that was appended before.
  void replace_the_journal() {
    for (int i = 0; i < 2; ++i) {
      const uint64_t before = store().figures().checkpoints;
      store().renew_journal();
      for (int polls = 0; polls < 500; ++polls) tested_->poll();
      EXPECT_GE(store().figures().checkpoints, before + 2);
    }
    tested_->note("note1", "so that no checkpoint is the last group commit");
    commit();
  }
  /// Flips one byte of an entry in each of its copies in the journal.
  void corrupt(uint64_t uid, size_t index, size_t at) {
    const std::vector<uint8_t>& entry = tested_->model.replicas.at(Uid{uid}).entries.at(index - 1);
    for (const std::string& path : disk_.files()) {
      const std::vector<uint8_t> bytes = disk_.bytes_of(path);
      for (auto found = bytes.begin();; ++found) {
        found = std::search(found, bytes.end(), entry.begin(), entry.end());
        if (found == bytes.end()) break;
        disk_.flip(path, static_cast<uint64_t>(found - bytes.begin()) + at);
      }
    }
  }
  void start_with_three_entries_each() {
    start(2);
    for (int i = 0; i < 6; ++i) tested_->append(1 + i % 2, Term{1}, 300);
    commit();
    replace_the_journal();
  }
  void expect_survives_power_cut() {
    FakeDisk disk = disk_;
    disk.set_capacity(FakeDisk::kAmple);
    disk.lose_unflushed();
    Rotten opened(disk, "", {});
    expect_intact_except(opened, tested_->model, {});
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

TEST_F(ShortTails, NeedNoFiles) {
  start_with_three_entries_each();

  EXPECT_EQ(disk_.list(kSegmentsDirectory)->size(), 0u);
  expect_survives_power_cut();
}

TEST_F(ShortTails, GoToSegmentsBelowTheirFeatureLevel) {
  start_with_three_entries_each();
  tested_->close();
  tested_->carries_tails = false;
  ASSERT_TRUE(tested_->open(2).ok());

  replace_the_journal();

  EXPECT_EQ(files_of(1), 1u);
  expect_survives_power_cut();
}

TEST_F(ShortTails, NeverMakeACheckpointLongerThanASpareFile) {
  start(100, options());
  for (int round = 0; round < 20; ++round) {
    for (uint64_t uid = 1; uid <= 100; ++uid) tested_->append(uid, Term{1}, 336);
    commit();
  }

  replace_the_journal();

  EXPECT_EQ(disk_.folder(kJournalDirectory).longest, options().journal_file_bytes);
  EXPECT_GT(store().figures().unsegmented_bytes, 0u);
  expect_survives_power_cut();
}

TEST_F(ShortTails, SpillInWholePages) {
  StoreOptions little = options();
  little.short_tails_bytes = 3000;
  start(1, little);
  for (int i = 0; i < 22; ++i) tested_->append(1, Term{1}, 336);
  commit();

  replace_the_journal();

  EXPECT_EQ(disk_.bytes_of(segment_file_path(Uid{1}, {Index{1}, Term{1}})).size(), 3 * kPageBytes);
  EXPECT_EQ(store().figures().unsegmented_bytes, 2 * 400u);
  EXPECT_EQ(store().padding_of(Uid{1}), 3 * kPageBytes - uint64_t{20} * 400);
  expect_survives_power_cut();
}

TEST_F(ShortTails, AreCheckpointedOnAFullDisk) {
  StoreOptions small = options();
  small.reserve_bytes = 1u << 20;
  small.journal_max_bytes = 6 * small.journal_file_bytes;
  start(50, small);
  for (uint64_t uid = 1; uid <= 50; ++uid) tested_->append(uid, Term{1}, 2000);
  commit();
  uint64_t term = 1;
  const auto vote_often = [&] {
    for (int vote = 0; vote < 600 && !HasFailure(); ++vote) {
      tested_->hard_state(1, Term{++term}, Uid{1});
      commit();
      for (int i = 0; i < 5; ++i) tested_->poll();
    }
  };
  vote_often();
  const uint64_t checkpoints = store().figures().checkpoints;
  disk_.leave_free(0);

  vote_often();

  EXPECT_GT(store().figures().checkpoints, checkpoints + 2);
  EXPECT_FALSE(tested_->failed);
  expect_survives_power_cut();
}

TEST_F(ShortTails, ACorruptBodyCostsOneEntryAndIsRepaired) {
  start_with_three_entries_each();
  tested_->close();
  corrupt(1, 2, 200);
  EXPECT_EQ(inspect(disk_, test_store_id(), {}, {}).value().damage.at(0).index, Index{2});

  ASSERT_TRUE(tested_->open(2).ok());
  for (int i = 0; i < 100; ++i) tested_->poll();

  const auto is_damage = [](const StoreEvent& event) {
    const auto* damage = std::get_if<EntriesDamaged>(&event);
    return damage != nullptr && damage->uid == Uid{1} && damage->entries.first == Index{2};
  };
  EXPECT_EQ(std::ranges::count_if(tested_->events, is_damage), 1);
  ASSERT_TRUE(store().mend(Uid{1}, tested_->model.replicas.at(Uid{1}).entries.at(1)).ok());
  EXPECT_EQ(files_of(2), 0u);
  EXPECT_TRUE(model_of(store()) == tested_->model);
}

TEST_F(ShortTails, ACorruptHeaderCutsItsLog) {
  start_with_three_entries_each();
  tested_->append(1, Term{1}, 300);
  commit();
  store().seal();
  tested_->close();
  corrupt(1, 2, 30);

  Rotten opened(disk_, "", {});

  expect_cut(opened, tested_->model, Uid{1}, 1, {Term{1}, Index{4}});
  EXPECT_EQ(opened.store->remnant(Uid{1}, Index{3}, 1u << 20).size(), 2 * 364u);
}

TEST_F(ShortTails, OfAFaultyReplicaStayForOfflineTools) {
  start_with_three_entries_each();
  store().trim(Uid{1}, {Index{1}, Term{9}, Offset{1}, 0});
  ASSERT_TRUE(store().replicas().at(Uid{1}).fault);

  for (int i = 0; i < 600; ++i) {
    tested_->append(2, Term{1}, 60'000);
    commit();
  }
  tested_->close();

  EXPECT_EQ(inspect(disk_, test_store_id(), {}, {}).value().replicas.at(0).batches, 3u);
}

TEST_F(ShortTails, TheirPlanKnowsABoundOfTheMetadata) {
  tested_.emplace(disk_, tiny_files());
  run_workload(*tested_, 3, 40, 2500);

  for (const auto& [uid, state] : store().replicas()) {
    const ImageReplica part{state, std::vector<SegmentRange>(3)};
    EXPECT_GE(image_bytes_bound(state, 3), encode_image_replica(part).size());
  }
}

TEST_F(ShortTails, TheCacheGrowsWithTheBusyLogsAndShrinksAfterThem) {
  StoreOptions wide = options();
  wide.journal_max_bytes = 16u << 20;
  wide.tail_cache_bytes = 1u << 20;
  wide.wide_cache_bytes = 4u << 20;
  start(20, wide);
  for (int round = 0; round < 400; ++round) {
    tested_->append(1 + round % 20, Term{1}, 20'000);
    commit();
    for (int i = 0; i < 3; ++i) tested_->poll();
  }
  EXPECT_GT(store().figures().tail_cache_bytes, 3u << 20);
  EXPECT_LE(store().figures().tail_cache_bytes, 5u << 20);

  for (int i = 0; i < 2000; ++i) tested_->poll();

  EXPECT_LE(store().figures().tail_cache_bytes, 1u << 20);
}

TEST_F(ShortTails, ThatAreWrittenAndThenCutMakeAReadyCheckpointWaitAgain) {
  start(1);
  for (int i = 0; i < 5; ++i) tested_->append(1, Term{1}, 300);
  commit();
  store().renew_journal();
  while (store().may_trim()) tested_->poll();  // a checkpoint has taken the tail
  disk_.hold(DiskOp::Lane::kJournal);
  tested_->append(1, Term{1}, 300'000);
  tested_->submit();
  disk_.finish_one(DiskOp::Lane::kJournal);
  tested_->hard_state(1, Term{2}, Uid{2});  // so that the checkpoint waits for a group commit
  for (int i = 0; i < 10; ++i) tested_->poll();
  ASSERT_EQ(files_of(1), 1u);
  disk_.release();
  disk_.hold(DiskOp::Lane::kBackground);

  tested_->truncate(1, 4);
  commit();
  tested_->note("note1", "so that it is not the last group commit");
  commit();

  expect_survives_power_cut();
  disk_.release();
  replace_the_journal();
  expect_survives_power_cut();
}

}  // namespace
}  // namespace strandlog::store
