// The indexes of segments: who writes them, and what a read costs with and without them.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/format/segment_format.h"
#include "store/segment/index_cache.h"
#include "tests/store/filled_store.h"

namespace strandlog::store {
namespace {

/// A store that has just started, and what it read from its disk for one old entry.
struct OldEntry {
  FilledStore f;
  explicit OldEntry(int rounds) : f(rounds, long_ones()) {}
  static StoreOptions long_ones() {
    StoreOptions options = tiny_files();
    options.segment_bytes = 1u << 20;
    return options;
  }
  uint64_t bytes_read_for(Index entry) {
    const uint64_t before = f.disk.figures().bytes_read;
    ReadResult result;
    auto ready = f.store().read({Uid{1}, entry, entry, 1}, 5, result);
    EXPECT_TRUE(ready.ok() && !*ready);
    std::vector<StoreEvent> events;
    for (int i = 0; i < 100 && events.empty(); ++i) f.store().poll(events);
    EXPECT_EQ(events.size(), 1u);
    const auto& done = std::get<ReadDone>(events.at(0));
    EXPECT_TRUE(done.result.ok() && done.result->first == entry);
    return f.disk.figures().bytes_read - before;
  }
};

TEST(StoreSegments, NeedNotBeReadAsAWholeForOneEntry) {
  OldEntry old(500);
  old.f.modelled.close();
  ASSERT_TRUE(old.f.modelled.open(4).ok());
  EXPECT_LT(old.bytes_read_for(Index{200}), 150u << 10);  // of a segment of a mebibyte
  EXPECT_LT(old.bytes_read_for(Index{100}), 100u << 10);
}

TEST(StoreSegments, AreScannedWhereTheirIndexIsDamaged) {
  OldEntry old(500);
  old.f.modelled.close();
  const std::string path = segment_file_path(Uid{1}, {Index{1}, Term{1}});
  const std::vector<uint8_t> bytes = old.f.disk.bytes_of(path);
  const std::string magic = "sgindex2";
  const auto at = std::search(bytes.begin(), bytes.end(), magic.begin(), magic.end());
  ASSERT_NE(at, bytes.end());
  old.f.disk.flip(path, static_cast<uint64_t>(at - bytes.begin()) + 70);
  ASSERT_TRUE(old.f.modelled.open(4).ok());
  EXPECT_GT(old.bytes_read_for(Index{200}), 1u << 20);
  EXPECT_LT(old.bytes_read_for(Index{100}), 100u << 10);  // it is remembered
}

/// Replica 1 has one segment of about 800 KiB, which is not full.
class OpenSegment : public testing::Test, public OldEntry {
 protected:
  static constexpr uint64_t kScan = 500u << 10, kLookup = 150u << 10;
  OpenSegment() : OldEntry(200) {}

  void restart() {
    f.modelled.close();
    ASSERT_TRUE(f.modelled.open(++seed_).ok());
  }
  void poll_for_a_while() {
    for (int i = 0; i < 20; ++i) f.modelled.poll();
  }
  void pass_checkpoints(uint64_t count) {
    const uint64_t end = f.store().figures().checkpoints + count;
    while (f.store().figures().checkpoints < end) f.fill();
  }
  std::vector<uint8_t> file() {
    return f.disk.bytes_of(segment_file_path(Uid{1}, {Index{1}, Term{1}}));
  }

 private:
  uint64_t seed_ = 3;
};

TEST_F(OpenSegment, IsScannedOnceAfterACrash) {
  restart();
  EXPECT_GT(bytes_read_for(Index{100}), kScan);
  pass_checkpoints(3);
  restart();
  EXPECT_LT(bytes_read_for(Index{100}), kLookup);
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

TEST_F(OpenSegment, KeepsTruncatedEntriesWhileACheckpointListsThem) {
  pass_checkpoints(2);
  f.modelled.truncate(1, 180);
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  poll_for_a_while();
  const std::vector<uint8_t> before = file();
  EXPECT_GT(bytes_read_for(Index{100}), kScan);
  poll_for_a_while();
  EXPECT_TRUE(file() == before);

  pass_checkpoints(3);
  EXPECT_FALSE(file() == before);
  restart();
  EXPECT_LT(bytes_read_for(Index{100}), kLookup);
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

TEST_F(OpenSegment, GetsNoIndexWhileItIsCorrupt) {
  f.modelled.close();
  f.disk.flip(segment_file_path(Uid{1}, {Index{1}, Term{1}}), kSegmentHeaderBytes + 8);
  ASSERT_TRUE(f.modelled.open(9).ok());
  const std::vector<uint8_t> before = file();
  EXPECT_GT(bytes_read_for(Index{100}), kScan);
  pass_checkpoints(3);
  EXPECT_TRUE(file() == before);
}

TEST_F(OpenSegment, IsScannedOnceForAllItsReaders) {
  restart();
  constexpr uint64_t kReaders = 10;
  const uint64_t before = f.disk.figures().bytes_read;
  for (uint64_t ticket = 1; ticket <= kReaders; ++ticket) {
    ReadResult unused;
    const Index entry{10 * ticket};
    ASSERT_FALSE(f.store().read({Uid{1}, entry, entry, 1}, ticket, unused).value());
  }
  std::vector<StoreEvent> events;
  for (int i = 0; i < 200; ++i) f.store().poll(events);
  std::erase_if(events, [](const auto& one) { return !std::holds_alternative<ReadDone>(one); });
  ASSERT_EQ(events.size(), kReaders);
  for (const StoreEvent& event : events) {
    const auto& done = std::get<ReadDone>(event);
    EXPECT_TRUE(done.result.ok() && done.result->first == Index{10 * done.ticket});
  }
  EXPECT_LT(f.disk.figures().bytes_read - before, file().size() + kReaders * kLookup);
}

TEST_F(OpenSegment, ThatIsMissingFailsEachReaderThatWaitsForIt) {
  restart();
  ASSERT_TRUE(f.disk.remove(segment_file_path(Uid{1}, {Index{1}, Term{1}})).ok());
  for (uint64_t ticket = 1; ticket <= 3; ++ticket) {
    ReadResult unused;
    ASSERT_FALSE(f.store().read({Uid{1}, Index{5}, Index{5}, 1}, ticket, unused).value());
  }
  std::vector<StoreEvent> events;
  for (int i = 0; i < 200; ++i) f.store().poll(events);
  const auto has_failed = [](const StoreEvent& event) {
    const auto* done = std::get_if<ReadDone>(&event);
    return done != nullptr && !done->result.ok();
  };
  EXPECT_EQ(std::ranges::count_if(events, has_failed), 3);
}

TEST(CleanStop, LeavesNothingToReplayAndNothingToScan) {
  StoreOptions options;
  options.journal_file_bytes = 4u << 20;
  FakeDisk disk;
  ModelledStore modelled(disk, options);
  ASSERT_TRUE(modelled.open(3).ok());
  modelled.make(1);
  for (int round = 0; round < 300; ++round) {
    modelled.append(1, Term{1}, 3000);
    modelled.submit();
    ASSERT_TRUE(modelled.settle());
  }
  for (int polls = 0; polls < 1000 && !modelled.store().wind_down(); ++polls) modelled.poll();
  ASSERT_TRUE(modelled.store().wind_down());
  modelled.close();

  ASSERT_TRUE(modelled.open(4).ok());
  EXPECT_EQ(modelled.store().figures().unsegmented_bytes, 0U);
  const uint64_t before = disk.figures().bytes_read;
  ReadResult unused;
  ASSERT_FALSE(modelled.store().read({Uid{1}, Index{100}, Index{100}, 1}, 5, unused).value());
  for (int polls = 0; polls < 20; ++polls) modelled.poll();
  EXPECT_LT(disk.figures().bytes_read - before, 150u << 10);
  EXPECT_TRUE(model_of(modelled.store()) == modelled.model);
}

TEST(CleanStop, SealsACheckpointThatEndsTheJournal) {
  FakeDisk disk;
  ModelledStore modelled(disk, small_journal());
  ASSERT_TRUE(modelled.open(3).ok());
  modelled.make(1);
  modelled.submit();
  Store& store = modelled.store();
  ASSERT_TRUE(modelled.settle());
  store.renew_journal();
  for (int polls = 0; polls < 1000; ++polls) modelled.poll();
  ASSERT_GT(store.figures().checkpoints, 0U);
  const uint64_t rounds = store.figures().rounds;

  for (int attempts = 0; attempts < 2; ++attempts) {
    store.seal();
    ASSERT_TRUE(modelled.settle());
  }

  EXPECT_EQ(store.figures().rounds, rounds + 1);
}

TEST(IndexCache, DropsWhatWasUnusedForLongest) {
  const auto key = [](uint64_t uid) { return SegmentKey(Uid{uid}, {}); };
  IndexCache cache(600);  // two empty indexes
  cache.put(key(1), {});
  cache.put(key(2), {});
  cache.put(key(2), {});
  EXPECT_NE(cache.find(key(1)), nullptr);
  cache.put(key(3), {});
  EXPECT_NE(cache.find(key(1)), nullptr);
  EXPECT_EQ(cache.find(key(2)), nullptr);
  EXPECT_NE(cache.find(key(3)), nullptr);
}

}  // namespace
}  // namespace strandlog::store
