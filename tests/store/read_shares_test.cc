// Reads from segments share the disk by class.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/disk/read_pacer.h"
#include "store/segment/read_queue.h"
#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kReadWindow = 1u << 20;

TEST(ReadQueue, SharesTheBytesByClassWithoutSavedCredit) {
  ReadQueue queue;
  for (int i = 0; i < 200; ++i) queue.push(ReadClass::kConsumer, 1, kReadWindow, false);
  for (int i = 0; i < 100; ++i) queue.pop();
  for (int i = 0; i < 100; ++i) {
    queue.push(ReadClass::kReplication, 0, kReadWindow, false);
    queue.push(ReadClass::kRebuild, 2, kReadWindow, false);
  }

  std::array<int, kReadClasses> served{};
  for (int i = 0; i < 70; ++i) ++served.at(queue.pop().value_or(kReadClasses));

  EXPECT_NEAR(served[0], 40, 1);
  EXPECT_NEAR(served[1], 20, 1);
  EXPECT_NEAR(served[2], 10, 1);
}

TEST(ReadShares, ReplicationPassesWaitingConsumersAndHasItsOwnLimit) {
  FakeDisk disk;
  StoreOptions small;
  small.tail_cache_bytes = 64u << 10;
  small.read_bytes = 20 * kReadWindow;
  ModelledStore tested(disk, small);
  ASSERT_TRUE(tested.open(1).ok());
  tested.make(1);
  for (int i = 0; i < 10; ++i) tested.append(1, Term{1}, 200'000);
  tested.submit();
  for (int i = 0; i < 50; ++i) tested.poll();
  ReadRequest request{.uid = Uid{1}, .from = Index{1}, .last = Index{4}};
  request.read_class = ReadClass::kConsumer;
  ReadResult result;
  uint64_t consumers = 0;
  while (consumers < 100 && tested.store().read(request, 1, result).ok()) ++consumers;
  EXPECT_EQ(consumers, 20u);
  EXPECT_EQ(disk.pending_count(), 3u);

  request.read_class = ReadClass::kReplication;
  ASSERT_TRUE(tested.store().read(request, 2, result).ok());
  tested.events.clear();
  for (int i = 0; i < 50; ++i) tested.poll();

  std::vector<uint64_t> tickets;
  for (const StoreEvent& event : tested.events) {
    if (const auto* done = std::get_if<ReadDone>(&event)) tickets.push_back(done->ticket);
  }
  EXPECT_EQ(tickets.size(), 21u);
  EXPECT_EQ(std::ranges::find(tickets, 2u) - tickets.begin(), 3);
}

TEST(ReadPacer, PacesOnlyASlowDiskAndOnlyWhileSomebodyWrites) {
  ReadPacer pacer;
  pacer.on_read(kReadWindow, 8000);
  EXPECT_FALSE(pacer.paces(0));

  pacer.on_write(0);
  EXPECT_TRUE(pacer.paces(500'000));
  EXPECT_FALSE(pacer.paces(2'000'000));

  for (int i = 0; i < 50; ++i) pacer.on_read(kReadWindow, 200);
  EXPECT_FALSE(pacer.paces(500'000));
}

}  // namespace
}  // namespace strandlog::store
