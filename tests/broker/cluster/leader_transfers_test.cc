// "Let that broker lead": who is told what, and when.
#include "broker/cluster/leader_transfers.h"

#include <gtest/gtest.h>

#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class LeaderTransfersTest : public BrokerOne {
 protected:
  LeaderTransfersTest() {
    create_topic({spec_.group});
    elect();
    follow();
  }
  void ask(uint64_t heir) {
    transfers_.handle(client(1), wire::TransferLeaderRequest{partition(0), BrokerId{heir}}, 5000);
  }
  /// Another broker was elected.
  void led_by(uint64_t broker) {
    Term next{replica().group->term().value + 1};
    replicas_.step_down_all();
    settle();
    leaders_.learn({spec_.group, next, Uid{broker}, BrokerId{broker}});
    transfers_.tick();
  }
  Code outcome() {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return all.empty() || !all[0].error ? Code::kInternal : all[0].error->code;
  }

  LeaderTransfers transfers_{config_, self_, turn_, replicas_, catalog_, locator_, health_};
};

TEST_F(LeaderTransfersTest, IsAnsweredOnceThatBrokerLeads) {
  ask(2);
  transfers_.tick();
  ASSERT_TRUE(answers().empty());

  led_by(2);

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_FALSE(all[0].error);
}

TEST_F(LeaderTransfersTest, SaysWhoWasElectedInstead) {
  ask(2);
  led_by(3);

  EXPECT_EQ(outcome(), Code::kConflict);
}

TEST_F(LeaderTransfersTest, GivesUpWhenTheLeadershipStays) {
  ask(3);
  turn_.now = turn_.now.plus_ms(4999);
  transfers_.tick();

  EXPECT_EQ(outcome(), Code::kTimeout);
}

TEST_F(LeaderTransfersTest, IsRefusedForWhoCannotLead) {
  ask(4);
  EXPECT_EQ(outcome(), Code::kConflict) << "it has no replica";
  replicas_.disconnected(BrokerId{3});
  ask(3);
  EXPECT_EQ(outcome(), Code::kConflict) << "it is silent";
  replicas_.step_down_all();
  settle();
  ask(2);
  EXPECT_EQ(outcome(), Code::kNoLeader);
}

}  // namespace
}  // namespace strandlog::broker
