// Backlog: who waits for whom.
#include "broker/replication/backlog.h"

#include <gtest/gtest.h>

#include <string>

namespace strandlog::broker {
namespace {

constexpr size_t kMost = 10'000;

struct Waiting {
  Backlog backlog{kMost};
  bool has_room_to_catch_up = true;

  static Backlog::Item append(uint64_t uid, uint64_t first, bool is_settled, size_t bytes = 1'000) {
    Backlog::Item item;
    item.append.emplace();
    item.append->to = Uid{uid};
    item.append->prev = Index{first - 1};
    item.frames.push_back(Bytes::take(std::vector<uint8_t>(bytes)));
    item.is_settled = is_settled;
    return item;
  }
  /// "uid/first …" of all that has room.
  std::string take() {
    const auto has_room = [this](const Backlog::Item& item) {
      return has_room_to_catch_up || !item.is_settled;
    };
    std::string out;
    while (auto item = backlog.next(has_room)) {
      out += std::to_string(item->append->to.value) + "/" +
             std::to_string(item->append->prev.value + 1) + " ";
    }
    EXPECT_FALSE(backlog.has_next(has_room));
    return out;
  }
};

TEST(Backlog, WhatReplicasCatchUpWithHoldsUpNobodyElse) {
  Waiting waiting;
  waiting.has_room_to_catch_up = false;
  for (uint64_t first = 1; first <= 3; ++first) {
    ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, first, true)));
    ASSERT_TRUE(waiting.backlog.add(Waiting::append(2, first, false)));
  }
  EXPECT_EQ(waiting.take(), "2/1 2/2 2/3 ");
  waiting.has_room_to_catch_up = true;
  EXPECT_EQ(waiting.take(), "1/1 1/2 1/3 ");
  EXPECT_EQ(waiting.backlog.bytes(), 0u);
}

TEST(Backlog, AReplicasAppendsStayInOrder) {
  Waiting waiting;
  waiting.has_room_to_catch_up = false;
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 1, true)));
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 2, false)));
  EXPECT_EQ(waiting.take(), "");
  waiting.has_room_to_catch_up = true;
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 3, false)));
  EXPECT_EQ(waiting.take(), "1/1 1/2 1/3 ");
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 4, false)));
  waiting.has_room_to_catch_up = false;
  EXPECT_EQ(waiting.take(), "1/4 ") << "it has caught up";
}

// A slow follower: the majority has what it is sent next, and not what waits here.
TEST(Backlog, WhatAMajorityHasDoesNotOvertakeWhatCameBefore) {
  Waiting waiting;
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 1, false)));
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 2, true)));
  EXPECT_FALSE(waiting.backlog.next([](const Backlog::Item& item) { return item.is_settled; }));
  EXPECT_EQ(waiting.take(), "1/1 1/2 ");
}

TEST(Backlog, AHeartbeatWaitsForTheEntriesOfItsReplicaAlone) {
  Waiting waiting;
  waiting.has_room_to_catch_up = false;
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 1, true)));
  EXPECT_TRUE(waiting.backlog.has_entries_of(Uid{1}));
  EXPECT_FALSE(waiting.backlog.has_entries_of(Uid{2}));
  Backlog::Item heartbeat = Waiting::append(1, 2, false);
  heartbeat.frames.clear();
  ASSERT_TRUE(waiting.backlog.add(heartbeat));
  EXPECT_EQ(waiting.take(), "");
  waiting.has_room_to_catch_up = true;
  EXPECT_EQ(waiting.take(), "1/1 1/2 ");
  EXPECT_FALSE(waiting.backlog.has_entries_of(Uid{1}));
}

TEST(Backlog, TheLanesTakeTurns) {
  Waiting waiting;
  for (uint64_t first = 1; first <= 2; ++first) {
    ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, first, true)));
    ASSERT_TRUE(waiting.backlog.add(Waiting::append(2, first, false)));
  }
  EXPECT_EQ(waiting.take(), "2/1 1/1 2/2 1/2 ");
}

TEST(Backlog, EachLaneHasItsBound) {
  Waiting waiting;
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(1, 1, true, 2 * kMost))) << "as long as it is";
  EXPECT_FALSE(waiting.backlog.add(Waiting::append(1, 2, true)));
  EXPECT_TRUE(waiting.backlog.takes_records());
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(2, 1, false, kMost / 2)));
  EXPECT_FALSE(waiting.backlog.takes_records());
  ASSERT_TRUE(waiting.backlog.add(Waiting::append(2, 2, false, kMost / 2)));
  EXPECT_FALSE(waiting.backlog.add(Waiting::append(2, 3, false)));
}

}  // namespace
}  // namespace strandlog::broker
