// Boots: what a copy of a directory lacks is noticed, what the original has is not.
#include "store/format/boots.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

/// Boots 1, 2, … whose ids are ten times that, with a hundred rounds each.
Bytes boots(uint64_t count, uint64_t id_of_last = 0) {
  Bytes list;
  for (uint64_t n = 1; n <= count; ++n) {
    uint64_t id = n == count && id_of_last != 0 ? id_of_last : 10 * n;
    list = with_boot(list, {BootEpoch{n}, BootId{id}, RoundNumber{100 * (n - 1)}});
  }
  return list;
}
bool knows(const Bytes& list, uint64_t epoch, uint64_t id, uint64_t round) {
  return have_had(list, BootEpoch{epoch}, BootId{id}, RoundNumber{round});
}

TEST(Boots, HoldWhatEachOfThemMadeDurable) {
  Bytes three = boots(3);
  EXPECT_TRUE(knows(three, 1, 10, 100));
  EXPECT_TRUE(knows(three, 2, 20, 200));
  EXPECT_TRUE(knows(three, 3, 30, 7000)) << "this one goes on";
}

TEST(Boots, OfACopyLackWhatCameAfterIt) {
  Bytes copy = boots(3, 33);
  EXPECT_TRUE(knows(copy, 2, 20, 200));
  EXPECT_FALSE(knows(copy, 2, 20, 201)) << "the copy was taken before this round";
  EXPECT_FALSE(knows(copy, 3, 30, 300)) << "another process had that boot";
  EXPECT_FALSE(knows(copy, 4, 40, 400)) << "it has not come so far";
}

TEST(Boots, OfACopyLackItHoweverOftenItStarts) {
  Bytes copy = boots(3, 33);
  for (uint64_t n = 4; n < 40; ++n) {
    copy = with_boot(copy, {BootEpoch{n}, BootId{10 * n + 3}, RoundNumber{100 * n}});
  }
  EXPECT_FALSE(knows(copy, 3, 30, 300));
  EXPECT_FALSE(knows(copy, 2, 20, 201));
}

TEST(Boots, AreForgottenOldestFirst) {
  Bytes many = boots(1000);
  EXPECT_EQ(many.size(), boots(kKeptBoots).size());
  EXPECT_TRUE(knows(many, 1, 4711, 50)) << "nobody can tell any more";
  EXPECT_FALSE(knows(many, 990, 1, 99'050));
}

class StoreBoots : public testing::Test {
 protected:
  /// Starts the store again and again, with some rounds each time.
  void live(int starts) {
    for (int i = 0; i < starts; ++i) {
      ASSERT_TRUE(tested_.open(next_).ok());
      if (tested_.store().replicas().empty()) tested_.make(1);
      for (int round = 0; round < 5; ++round) {
        tested_.append(1, Term{1}, 100);
        tested_.submit();
        ASSERT_TRUE(tested_.settle());
      }
      const Store& store = tested_.store();
      last_ = {store.boot_epoch(), store.boot_id(), store.durable()};
      tested_.close();
      disk_.end_process(next_++);
    }
  }
  bool knows(FakeDisk& disk, const Boot& told) {
    Dice dice(next_++);
    auto store = Store::open({}, disk, dice, test_store_id());
    EXPECT_TRUE(store.ok());
    bool knows = (*store)->has_had(told.epoch, told.id, told.before);
    store->reset();
    disk.end_process(next_++);
    return knows;
  }

  FakeDisk disk_;
  ModelledStore tested_{disk_, {}};
  uint64_t next_ = 1;
  Boot last_;
};

TEST_F(StoreBoots, AreKnownToTheNextStarts) {
  live(2);
  Boot told = last_;
  EXPECT_TRUE(knows(disk_, told));
  EXPECT_TRUE(knows(disk_, told));
}

TEST_F(StoreBoots, OfAnOlderCopyLackWhatWasToldSince) {
  live(2);
  for (int starts_since : {0, 1, 3}) {
    FakeDisk copy = disk_;
    live(1 + starts_since);
    for (int again = 0; again < 20; ++again) {
      EXPECT_FALSE(knows(copy, last_)) << again << " starts of the copy";
    }
  }
}

}  // namespace
}  // namespace strandlog::store
