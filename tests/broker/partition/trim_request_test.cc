// Retention, asked by somebody: what a leader answers until its log begins later.
#include <gtest/gtest.h>

#include "broker/partition/retention.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

/// Leads "t" with a committed record each in entries 2 to 4.
class TrimRequestTest : public BrokerOne {
 protected:
  TrimRequestTest() {
    elect();
    create_topic({spec_.group});
  }
  void append_three() {
    for (const char* value : {"one", "two", "three"}) {
      CHECK(replicas_.propose(replica(), EntryKind::kData, 1, view_of(value), 1).ok());
    }
  }
  wire::TrimAnswer::Item ask(uint64_t before, bool only_plan = false) {
    retention_.handle(client(1), {{{partition(0), Offset{before}}}, only_plan});
    auto all = answers();
    CHECK(all.size() == 1 && !all[0].error);
    return std::get<wire::TrimAnswer>(all[0].body).items.at(0);
  }
  void carry_out() {
    follow();
    write();
    settle();
  }

  Retention retention_{config_,  self_,    turn_,   broker_state_, *store_,  replicas_,
                       catalog_, locator_, health_, metrics_,      reporter_};
};

TEST_F(TrimRequestTest, TheLogBeginsLaterOnceThatIsCommitted) {
  append_three();
  carry_out();
  wire::TrimAnswer::Item first = ask(3);
  EXPECT_EQ(first.start, Offset{0});
  EXPECT_EQ(first.next, Offset{3});
  EXPECT_EQ(ask(3).next, Offset{3}) << "it is on its way";
  EXPECT_EQ(store_->replicas().at(kShared).trims.size(), 1u) << "and not begun again";

  carry_out();

  wire::TrimAnswer::Item last = ask(3);
  EXPECT_EQ(last.start, Offset{3});
  EXPECT_EQ(last.next, Offset{3});
}

TEST_F(TrimRequestTest, ALogInMemoryIsCutBehindAnyBatch) {
  append_three();
  carry_out();

  EXPECT_EQ(ask(2).next, Offset{2});
}

TEST_F(TrimRequestTest, APlanChangesNothing) {
  append_three();
  carry_out();
  Index last = replica().group->last();

  EXPECT_EQ(ask(3, true).next, Offset{3});

  EXPECT_EQ(replica().group->last(), last);
}

TEST_F(TrimRequestTest, WhatIsNotCommittedStays) {
  carry_out();
  append_three();

  EXPECT_EQ(ask(1000).next, Offset{0});
}

TEST_F(TrimRequestTest, ALeaderThatHasCommittedNothingYetKnowsNoEnd) {
  append_three();

  wire::TrimAnswer::Item item = ask(3);

  ASSERT_TRUE(item.error);
  EXPECT_EQ(item.error->code, Code::kNoLeader);
}

TEST_F(TrimRequestTest, NamesABoundedNumberOfPartitions) {
  wire::TrimRequest request;
  request.items.resize(4097);

  retention_.handle(client(1), request);

  auto all = answers();
  ASSERT_TRUE(all.size() == 1 && all[0].error);
  EXPECT_EQ(all[0].error->code, Code::kTooLarge);
}

}  // namespace
}  // namespace strandlog::broker
