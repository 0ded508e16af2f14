// Rewriting a partly trimmed segment.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/format/segment_format.h"
#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

/// One log of entries of about 1 KiB, in segments of 64 KiB.
class StoreErasure : public testing::Test {
 protected:
  void open(uint64_t direct_bytes = 0) {
    options_.journal_file_bytes = 128u << 10;
    options_.journal_max_bytes = 2u << 20;
    options_.segment_bytes = options_.tail_cache_bytes = 64u << 10;
    options_.direct_bytes = direct_bytes;
    tested_ = std::make_unique<ModelledStore>(disk_, options_);
    ASSERT_TRUE(tested_->open(1).ok());
    tested_->make(1);
  }
  void append(int entries) {
    for (int i = 0; i < entries; ++i) {
      tested_->append(1, Term{1}, 1000);
      if (i % 8 == 7) commit();
    }
    commit();
  }
  void commit() {
    EXPECT_TRUE(tested_->settle());
    for (int i = 0; i < 100 && store().replicas().at(Uid{1}).durable.value < tested_->last(1);
         ++i) {
      if (store().dirty() && !store().writing()) tested_->submit();
      tested_->poll();
    }
    if (store().dirty() && !store().writing()) tested_->submit();
    EXPECT_TRUE(tested_->settle());
  }
  void poll(int times) {
    for (int i = 0; i < times; ++i) tested_->poll();
    EXPECT_TRUE(tested_->settle());
  }
  /// Returns the entry that ends there.
  std::vector<uint8_t> trim(uint64_t to) {
    const ModelReplica& log = tested_->model.replicas.at(Uid{1});
    std::vector<uint8_t> entry = log.entries.at(to - log.start.index.value - 1);
    for (int i = 0; i < 1000 && !store().may_trim(); ++i) tested_->poll();
    tested_->trim(1, to);
    commit();
    return entry;
  }
  /// False once nothing is left to do.
  bool step(bool is_needed = true) {
    constexpr uint64_t kBytes = 8u << 10;
    if (is_erasing_ || store().unerased().in_journal) is_erasing_ = store().erase_journal(kBytes);
    return store().rewrite_segments(
               {kBytes, [is_needed](const ReplicaState&, Offset) { return is_needed; }, true}) ||
           is_erasing_;
  }
  void erase(bool is_needed = true) {
    int steps = 0;
    for (; steps < 10'000 && step(is_needed); ++steps) poll(2);
    EXPECT_LT(steps, 10'000);
    poll(2000);
  }
  bool is_on_disk(const std::vector<uint8_t>& entry) const {
    return std::ranges::any_of(disk_.files(), [&](const std::string& path) {
      const std::vector<uint8_t> bytes = disk_.bytes_of(path);
      return std::search(bytes.begin(), bytes.end(), entry.begin(), entry.end()) != bytes.end();
    });
  }
  void expect_whole_after_a_power_cut(uint64_t seed) {
    FakeDisk disk = disk_;
    disk.crash(seed);
    ModelledStore again(disk, options_);
    ASSERT_TRUE(again.open(seed + 2).ok());
    ASSERT_TRUE(model_of(again.store()) == tested_->model) << "seed " << seed;
  }
  Store& store() { return tested_->store(); }

  FakeDisk disk_;
  StoreOptions options_;
  std::unique_ptr<ModelledStore> tested_;
  bool is_erasing_ = false;
};

TEST_F(StoreErasure, RemovesTrimmedEntriesFromAnEndedAndFromAnOpenSegment) {
  open();
  append(100);
  for (const uint64_t to : {10, 90}) {
    store().write_to_segment(Uid{1});
    poll(100);
    const auto expired = trim(to - 1);
    erase(false);
    EXPECT_TRUE(is_on_disk(expired)) << "a segment was rewritten without need";
    const auto entry = trim(to);
    ASSERT_TRUE(store().unerased().in_segments);
    erase();
    EXPECT_FALSE(is_on_disk(entry));
    EXPECT_FALSE(store().unerased().in_segments);
    expect_whole_after_a_power_cut(to);
  }
}

TEST_F(StoreErasure, SurvivesAPowerCutAtAnyStepBesideAppendsAndTrims) {
  for (const uint64_t direct_bytes : {0, 4096}) {
    tested_.reset();
    disk_ = {};
    is_erasing_ = false;
    open(direct_bytes);
    append(100);
    std::vector<uint8_t> entry;
    for (uint64_t turn = 0; turn < 400; ++turn) {
      if (turn % 37 == 0) entry = trim(3 + turn / 3);
      if (turn % 11 == 0) append(8);
      step();
      poll(2);
      expect_whole_after_a_power_cut(turn);
      if (HasFatalFailure()) return;
    }
    erase();
    erase();
    EXPECT_FALSE(is_on_disk(entry));
  }
}

TEST_F(StoreErasure, KeepsASegmentWithACorruptEntryUntilItIsRepaired) {
  open();
  append(100);
  poll(100);
  const std::string path = segment_file_path(Uid{1}, {Index{1}, Term{1}});
  const std::vector<uint8_t> bytes = disk_.bytes_of(path);
  const std::vector<uint8_t>& kept = tested_->model.replicas.at(Uid{1}).entries.at(20);
  const auto found = std::search(bytes.begin(), bytes.end(), kept.begin(), kept.end());
  const auto position = static_cast<uint64_t>(found - bytes.begin()) + 500;
  const auto entry = trim(10);
  disk_.flip(path, position);
  erase();
  EXPECT_EQ(store().unerased().failed_segments, 1U);
  EXPECT_EQ(disk_.list(segment_directory(Uid{1}))->size(), 2U) << "the copy is left";

  disk_.flip(path, position);
  erase();
  EXPECT_EQ(store().unerased().failed_segments, 0U);
  EXPECT_FALSE(is_on_disk(entry));
}

}  // namespace
}  // namespace strandlog::store
