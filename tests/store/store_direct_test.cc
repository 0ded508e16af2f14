// Large appends are written once, to their segment (ADR 45).
#include <gtest/gtest.h>

#include "store/disk/write_costs.h"
#include "store/format/segment_format.h"
#include "tests/store/rotten_journal.h"

namespace strandlog::store {
namespace {

constexpr size_t kLarge = 100'000;

class DirectWrite : public testing::Test {
 protected:
  DirectWrite() {
    EXPECT_TRUE(tested_.open(1).ok());
    tested_.make(1);
    tested_.make(2);
    commit();
    store().enable_current_formats();
  }

  Store& store() { return tested_.store(); }
  uint64_t commit() {
    const uint64_t number = store().gathering().value;
    tested_.submit();
    EXPECT_TRUE(tested_.drain());
    return number;
  }
  uint64_t commit_large() {
    tested_.append(1, Term{1}, kLarge);
    return commit();
  }
  void poll_a_while() {
    for (int i = 0; i < 10; ++i) tested_.poll();
  }
  void expect_survives_power_cut() {
    FakeDisk disk = disk_;
    disk.set_capacity(FakeDisk::kAmple);
    disk.lose_unflushed();
    Rotten opened(disk, "", {});
    expect_intact_except(opened, tested_.model, {});
  }

  FakeDisk disk_;
  ModelledStore tested_{disk_, options()};
  const std::string segment_ = segment_file_path(Uid{1}, {Index{1}, Term{1}});
};

TEST_F(DirectWrite, WritesALargeAppendOnce) {
  const uint64_t before = disk_.figures().bytes_written;
  for (int i = 0; i < 20; ++i) commit_large();
  poll_a_while();

  EXPECT_LT(disk_.figures().bytes_written - before, 20 * kLarge * 11 / 10);
  expect_survives_power_cut();
}

TEST_F(DirectWrite, KeepsSmallAppendsAndVotesOfTheSameCommitInTheJournal) {
  tested_.append(2, Term{1}, 300);
  tested_.append(1, Term{1}, kLarge);
  tested_.hard_state(1, Term{2}, Uid{2});
  tested_.configure(1, Term{2}, "another configuration");
  tested_.append(2, Term{1}, 5000);
  tested_.note("note1", "a fact");
  commit();

  EXPECT_GT(store().figures().direct_bytes, kLarge);
  EXPECT_EQ(disk_.folder(segment_directory(Uid{2})).files, 0u);
  expect_survives_power_cut();
}

TEST_F(DirectWrite, TakesEarlierEntriesOfTheJournalAlong) {
  tested_.append(1, Term{1}, 300);
  commit();
  commit_large();
  tested_.append(1, Term{1}, 300);
  commit();

  expect_survives_power_cut();
}

TEST_F(DirectWrite, KeepsCopiedAndLentEntriesInAnyMixture) {
  Dice dice(7);
  for (int round = 0; round < 30; ++round) {
    for (uint64_t n = 1 + dice.below(6); n > 0; --n) {
      const size_t whole_pages = 32 * kPageBytes - kEntryHeaderBytes;
      tested_.append(1 + dice.below(2), Term{1},
                     dice.pick<size_t>({10, 5000, kLarge, whole_pages, whole_pages - 1, 600'000}));
    }
    commit();
  }

  expect_survives_power_cut();
}

TEST_F(DirectWrite, IsOffAfterAStartUntilItIsEnabled) {
  tested_.close();
  ASSERT_TRUE(tested_.open(2).ok());
  commit_large();

  EXPECT_EQ(store().figures().direct_bytes, 0u);
}

TEST_F(DirectWrite, ReachesTheJournalOnlyAfterTheSegmentIsFlushed) {
  disk_.hold(DiskOp::Lane::kDirect);
  const uint64_t writes = disk_.figures().writes;
  tested_.append(1, Term{1}, kLarge);
  tested_.submit();
  poll_a_while();
  EXPECT_EQ(disk_.figures().writes, writes);
  EXPECT_EQ(store().replicas().at(Uid{1}).durable, Index{0});

  disk_.release();
  ASSERT_TRUE(tested_.drain());
  EXPECT_EQ(store().replicas().at(Uid{1}).durable, Index{1});
}

TEST_F(DirectWrite, IsPassedBySmallAppendsAndVotes) {
  disk_.hold(DiskOp::Lane::kDirect);
  tested_.append(1, Term{1}, kLarge);
  tested_.submit();
  tested_.append(1, Term{1}, 300);
  tested_.append(2, Term{1}, 300);
  tested_.hard_state(1, Term{2}, Uid{2});
  tested_.submit();
  ASSERT_TRUE(tested_.settle());

  EXPECT_EQ(store().replicas().at(Uid{1}).durable, Index{0});
  EXPECT_EQ(store().replicas().at(Uid{2}).durable, Index{1});
  EXPECT_EQ(std::get<RoundDurable>(tested_.events.back()).touched.front().vote, Uid{2});
  disk_.release();
  ASSERT_TRUE(tested_.drain());
  expect_survives_power_cut();
}

TEST_F(DirectWrite, RunsWhileTheReferenceToThePreviousOneIsFlushed) {
  tested_.append(1, Term{1}, kLarge);
  tested_.submit();
  tested_.append(1, Term{1}, kLarge);
  poll_a_while();
  disk_.hold(DiskOp::Lane::kJournal);
  tested_.submit();
  poll_a_while();

  EXPECT_GT(disk_.folder(segment_directory(Uid{1})).bytes, 2 * kLarge);
  EXPECT_EQ(store().replicas().at(Uid{1}).durable, Index{0});
  disk_.release();
  ASSERT_TRUE(tested_.drain());
  expect_survives_power_cut();
}

TEST_F(DirectWrite, DelaysATruncationOfItsLogAndShowsItsProgress) {
  const auto journal = [this] {
    return store().disk_lanes()[static_cast<size_t>(DiskOp::Lane::kJournal)];
  };
  disk_.hold(DiskOp::Lane::kDirect);
  tested_.append(1, Term{1}, kLarge);
  tested_.submit();
  tested_.truncate(1, 1);
  tested_.submit();
  const DiskLane before = journal();

  disk_.finish_one(DiskOp::Lane::kDirect);
  tested_.poll();

  EXPECT_EQ(journal().open, 1u);
  EXPECT_EQ(journal().answered, before.answered + 1);
}

TEST_F(DirectWrite, SurvivesATruncationWhileItIsUnderWay) {
  commit_large();
  disk_.hold(DiskOp::Lane::kDirect);
  tested_.append(1, Term{1}, kLarge);
  tested_.submit();
  tested_.truncate(1, 1);
  tested_.append(1, Term{1}, kLarge + 1);  // its segment has the name of the old one
  poll_a_while();
  disk_.release();
  ASSERT_TRUE(tested_.settle());
  commit();
  commit_large();

  expect_survives_power_cut();
}

TEST_F(DirectWrite, FallsBackToTheJournalOnAFullDisk) {
  poll_a_while();
  disk_.leave_free(0);
  commit_large();
  EXPECT_EQ(store().figures().direct_bytes, 0u);
  expect_survives_power_cut();

  disk_.set_capacity(FakeDisk::kAmple);
  for (int i = 0; i < 200; ++i) tested_.poll();
  ASSERT_TRUE(tested_.settle());
  commit_large();
  EXPECT_GT(store().figures().direct_bytes, 0u);
  expect_survives_power_cut();
}

TEST_F(DirectWrite, StopsTheStoreIfTheSegmentFlushFails) {
  disk_.fail_flush(1, true, kSegmentsDirectory);
  tested_.append(1, Term{1}, kLarge);
  tested_.submit();

  EXPECT_FALSE(tested_.drain());
  EXPECT_TRUE(tested_.failed);
  EXPECT_EQ(store().replicas().at(Uid{1}).durable, Index{0});
}

TEST_F(DirectWrite, ThatIsCorruptInItsSegmentIsNotTakenForATornWrite) {
  commit_large();

  const Rotten opened(disk_, segment_, {kSegmentHeaderBytes + 5000});

  const ReplicaState& state = opened.store->replicas().at(Uid{1});
  EXPECT_EQ(state.last, Index{1});
  EXPECT_EQ(read_all(*opened.store, state).error().code, Code::kCorruption);
}

TEST_F(DirectWrite, WhoseReferenceIsLostIsReadBackThroughTheNextOne) {
  commit_large();
  const uint64_t lost = commit_large();
  commit_large();
  std::string path;
  const ScannedRound round = round_of(disk_, lost, &path);

  for (const uint64_t position : {uint64_t{20}, uint64_t{round.fixed.payload_at} + 10}) {
    Rotten opened(disk_, path, {round.position + position});
    expect_intact_except(opened, tested_.model, {});
    EXPECT_FALSE(opened.store->replicas().at(Uid{1}).is_short());
  }
}

TEST_F(DirectWrite, WhoseLastReferenceIsLostIsFoundInItsSegment) {
  commit_large();
  const uint64_t lost = commit_large();
  tested_.append(2, Term{1}, 300);
  commit();
  std::string path;
  const ScannedRound round = round_of(disk_, lost, &path);

  Rotten opened(disk_, path, {round.position + 20});

  expect_intact_except(opened, tested_.model, {});
}

TEST_F(DirectWrite, ThatIsLostInJournalAndSegmentTruncatesTheLog) {
  commit_large();
  const uint64_t lost = commit_large();
  commit_large();
  disk_.flip(segment_, kSegmentHeaderBytes + kLarge + kLarge / 2);
  std::string path;
  const ScannedRound round = round_of(disk_, lost, &path);

  Rotten opened(disk_, path, {round.position + 20});

  expect_cut(opened, tested_.model, Uid{1}, 1, {Term{1}, Index{3}});
}

TEST(WriteCosts, TheThresholdFollowsTheDiskInBothDirections) {
  WriteCosts costs;
  EXPECT_EQ(costs.threshold(), WriteCosts::kFirstThreshold);
  const auto run = [&](DiskOp::Lane lane, uint64_t flush_us, uint64_t megabytes_per_second,
                       uint64_t bytes = 1'000'000) {
    for (uint64_t i = 0; i < 3000; ++i) {
      costs.add(DiskOp::Lane::kJournal, 4096, flush_us * (1 + i % 20));  // most wait for others
      const uint64_t fixed_us = lane == DiskOp::Lane::kJournal ? flush_us : 2 * flush_us + 300;
      costs.add(lane, bytes, fixed_us + bytes / megabytes_per_second);
      costs.add(DiskOp::Lane::kBackground, 1'000'000, 1'000'000);
    }
    return static_cast<double>(costs.threshold());
  };

  EXPECT_NEAR(run(DiskOp::Lane::kJournal, 100, 2000), 1'000'000, 50'000);
  EXPECT_NEAR(run(DiskOp::Lane::kJournal, 100, 125), 62'500, 3000) << "throttled";
  EXPECT_NEAR(run(DiskOp::Lane::kDirect, 100, 2000), 1'000'000, 50'000);
  // The estimate of a flush drifts by up to 4%, which weighs more where the fixed time dominates.
  EXPECT_NEAR(run(DiskOp::Lane::kDirect, 100, 2000, 100'000), 1'000'000, 150'000)
      << "small writes do not make the disk look slow";
  EXPECT_NEAR(run(DiskOp::Lane::kDirect, 8000, 125), 2'000'000, 300'000) << "slow flushes";
}

TEST(Pages, HalvesOfHugePagesAreFreedInAnyOrderWithoutHarmingTheOther) {
  Dice dice(1);
  std::array<std::unique_ptr<Pages>, 9> slots;
  for (int step = 0; step < 300; ++step) {
    const auto slot = static_cast<uint8_t>(dice.below(slots.size()));
    std::unique_ptr<Pages>& pages = slots[slot];
    if (pages) {
      ASSERT_EQ(pages->view().front(), slot);
      ASSERT_EQ(pages->view().back(), slot);
      pages.reset();
    } else {
      pages = Pages::lasting(1u << 20);
      pages->view().front() = pages->view().back() = slot;
    }
  }
}

}  // namespace
}  // namespace strandlog::store
