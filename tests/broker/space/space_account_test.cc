// Which claims a broker grants.
#include "broker/space/space_account.h"

#include <gtest/gtest.h>

#include "base/endian.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kMegabyte = 1'000'000;

class SpaceAccountTest : public BrokerOne {
 protected:
  SpaceAccountTest() {
    config_.disk_budget = 100 * kMegabyte;
    tick();
  }
  void claim(uint64_t from, uint64_t replica, SpacePurpose purpose, uint64_t megabytes) {
    health_.set_space(BrokerId{from},
                      {.claims = {{BrokerId{1}, Uid{replica}, purpose, megabytes * kMegabyte}}});
  }
  Reservation verdict(uint64_t replica, bool is_for_compaction = false) {
    turn_.now = turn_.now.plus_ms(100);
    account_.update();
    return reservation_of(health_, BrokerId{1}, Uid{replica}, is_for_compaction);
  }
  uint64_t used_after(int64_t ms) {
    turn_.now = turn_.now.plus_ms(ms);
    account_.update();
    return health_.space(BrokerId{1})->used;
  }
  void add_replicas(uint64_t count) {
    for (uint64_t n = 0; n < count; ++n) {
      store::ReplicaSpec spec{Uid{1000 + n}, {}, spec_.topic, "t", 0, 0};
      store_le(spec.group.bytes.data() + 8, spec.uid.value);
      wire::Configuration members;
      members.voters.push_back({spec.uid, BrokerId{1}, store_of(1)});
      store_->make(spec, wire::encode(members));
      replicas_.open(spec.uid, true);
    }
    write();
  }
  /// Returns the bytes that the log grew by. The replica must be the leader.
  uint64_t append_entry() {
    EXPECT_TRUE(replicas_.propose(replica(), EntryKind::kNoop, 0, ByteView(), 0).ok());
    write();
    return kEntryHeaderBytes;
  }

  SpaceAccount account_{config_, self_,    turn_,   *store_, replicas_,
                        peers_,  catalog_, health_, metrics_};
};

TEST_F(SpaceAccountTest, ClaimsOfTwoLeadersShareOneAccount) {
  EXPECT_EQ(verdict(21), Reservation::kPending);
  claim(2, 21, SpacePurpose::kMove, 60);
  EXPECT_EQ(verdict(21), Reservation::kGranted);
  claim(3, 20, SpacePurpose::kMove, 60);
  EXPECT_EQ(verdict(20), Reservation::kRefused);
  EXPECT_EQ(verdict(21), Reservation::kGranted);
  replicas_.disconnected(BrokerId{2});
  EXPECT_EQ(verdict(20), Reservation::kGranted) << "the claim ends with its leader";
}

TEST_F(SpaceAccountTest, ARebuildMayUseMoreOfTheBudgetThanAMove) {
  claim(2, 20, SpacePurpose::kMove, 95);
  EXPECT_EQ(verdict(20), Reservation::kRefused);
  claim(2, 21, SpacePurpose::kRebuild, 95);
  EXPECT_EQ(verdict(21), Reservation::kGranted);
  claim(2, 21, SpacePurpose::kRebuild, 101);
  EXPECT_EQ(verdict(21), Reservation::kRefused) << "the log has outgrown the budget";
}

TEST_F(SpaceAccountTest, CompactionNeedsRoomOnTheDiskAlone) {
  disk_.leave_free(500 * kMegabyte);
  for (int i = 0; i < 100; ++i) poll();
  claim(2, 20, SpacePurpose::kCompaction, 300);
  claim(3, 21, SpacePurpose::kCompaction, 300);
  EXPECT_EQ(verdict(20, true), Reservation::kGranted);
  EXPECT_EQ(verdict(21, true), Reservation::kRefused);
}

TEST_F(SpaceAccountTest, CountsTheLogsOnceASecond) {
  elect();
  const uint64_t before = used_after(0);
  const uint64_t added = append_entry();
  EXPECT_EQ(used_after(900), before);
  EXPECT_EQ(used_after(100), before + added);
}

TEST_F(SpaceAccountTest, CountsVeryManyLogsLessOften) {
  elect();
  add_replicas(12'000);
  const uint64_t before = used_after(0);
  const uint64_t added = append_entry();
  EXPECT_EQ(used_after(1100), before);
  EXPECT_EQ(used_after(100), before + added);
}

TEST_F(SpaceAccountTest, CountsTheLogsBeforeItDecidesOnACopy) {
  elect();
  const uint64_t before = used_after(0);
  const uint64_t added = append_entry();
  claim(2, 20, SpacePurpose::kMove, 1);
  EXPECT_EQ(used_after(1), before + added);
}

}  // namespace
}  // namespace strandlog::broker
