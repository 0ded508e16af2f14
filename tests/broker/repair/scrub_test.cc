// Scrub: how much of the disk it takes.
#include "broker/repair/scrub.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/record_batch.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

/// Forty segments of 256 KiB, all of which are due each second.
class ScrubTest : public BrokerOne {
 protected:
  ScrubTest() : BrokerOne(small_segments()) {
    config_.scrub_interval_ms = 1000;
    elect();
    append(40);
  }
  void append(int segments) {
    BatchBuilder builder;
    CHECK(builder.add({.value = view_of(std::string(256u << 10, 'x'))}).ok());
    for (int i = 0; i < segments; ++i) {
      CHECK(
          replicas_.propose(replica(), EntryKind::kData, 1, *builder.build(Codec::kNone), 0).ok());
      follow();
      for (int polls = 0; polls < 10; ++polls) poll();
    }
    reads_.clear();
  }
  int reads_in_a_second(int64_t ms_each) {
    turn_.now = turn_.now.plus_ms(1000);
    scrub_->tick();
    int reads = 0;
    for (int polls = 0; polls < 1000; ++polls) {
      poll();
      for (const auto& done : std::exchange(reads_, {})) {
        ++reads;
        firsts_.push_back(done.result->first);
        turn_.now = turn_.now.plus_ms(ms_each);
        scrub_->on_read(done);
      }
    }
    return reads;
  }

  std::optional<Scrub> scrub_{std::in_place, config_, self_, turn_, *store_, reporter_, 1};
  std::vector<Index> firsts_;  ///< of all reads
};

TEST_F(ScrubTest, ReadsAllThatIsDueFromAFastDisk) { EXPECT_GE(reads_in_a_second(1), 40); }

TEST_F(ScrubTest, KeepsASlowDiskBusyForATenthOfEachSecond) {
  EXPECT_EQ(reads_in_a_second(10), 10);
  EXPECT_EQ(reads_in_a_second(20), 5);
}

TEST_F(ScrubTest, ReadsAMebibyteHoweverBusyTheDiskIs) {
  reads_in_a_second(10);
  EXPECT_EQ(reads_in_a_second(200), 4);
}

TEST_F(ScrubTest, ComesToTheEndOfALogThatGrowsFasterThanItIsRead) {
  config_.scrub_interval_ms = 40'000;
  for (int second = 0; second < 32; ++second) {
    reads_in_a_second(1);
    append(3);
  }
  EXPECT_FALSE(std::is_sorted(firsts_.begin(), firsts_.end())) << "it never began anew";
}

TEST_F(ScrubTest, ComesToEveryPartOfALogOnABrokerThatRestartsOften) {
  config_.scrub_interval_ms = 40'000;
  for (uint64_t n = 1; n <= 50; ++n) make(Uid{10 * n}, {1, 2, 3});  // with nothing to read
  for (uint64_t epoch = 1; epoch <= 20; ++epoch) {
    self_.boot_epoch = BootEpoch{epoch};
    scrub_.emplace(config_, self_, turn_, *store_, reporter_, 1);
    reads_in_a_second(1);
  }
  std::set<uint64_t> quarters;
  for (Index first : firsts_) quarters.insert(std::min<uint64_t>(first.value / 10, 3));
  EXPECT_EQ(quarters.size(), 4u);
}

TEST_F(ScrubTest, HasTheJournalRenewedOnceInItsInterval) {
  config_.scrub_interval_ms = 7'200'000;
  reads_in_a_second(1);
  const uint64_t before = store_->figures().checkpoints;
  for (uint64_t images : {0, 2, 2, 4}) {
    turn_.now = turn_.now.plus_ms(3'600'000);
    reads_in_a_second(1);
    EXPECT_EQ(store_->figures().checkpoints, before + images);
  }
}

TEST_F(ScrubTest, HasDamagedHeadersOfSegmentsWrittenAnew) {
  std::map<std::string, std::vector<uint8_t>> whole;
  for (const std::string& path : disk_.files()) {
    if (!path.ends_with(".seg")) continue;
    whole[path] = disk_.bytes_of(path);
    disk_.flip(path, 0);
  }
  ASSERT_GE(whole.size(), 30u);
  for (int second = 0; second < 3; ++second) reads_in_a_second(1);
  for (const auto& [path, bytes] : whole) EXPECT_TRUE(disk_.bytes_of(path) == bytes) << path;
}

}  // namespace
}  // namespace strandlog::broker
