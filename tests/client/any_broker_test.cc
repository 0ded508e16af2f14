// AnyBroker: which broker is asked next, and when it ends.
#include "client/rpc/any_broker.h"

#include <gtest/gtest.h>

#include "tests/client/fake_world.h"

namespace strandlog::client {
namespace {

struct AnyTester {
  FakeWorld world;
  std::string outcome = "pending";
  bool repeated = false;

  void ask(int64_t ms) {
    world.core.any().ask(
        world.now, wire::CreateTopicRequest{"x", 1, 1, {}}, world.now.plus_ms(ms),
        [this](AnyReply reply) {
          outcome = reply.failure ? code_name(reply.failure->code) : "done";
          repeated = reply.repeated;
        },
        ms);
    world.settle();
  }
};

TEST(AnyBroker, GoesToTheLeaderThatIsNamed) {
  AnyTester tester;
  tester.ask(5000);
  Asked first = tester.world.take();
  tester.world.refuse(first, {strandlog::Code::kNotLeader, "", BrokerId{3}, address_of(3)});
  tester.world.pass_ms(1);
  Asked second = tester.world.take();
  EXPECT_EQ(second.address, address_of(3));
  tester.world.answer(second, wire::CreateTopicAnswer{});
  tester.world.settle();
  EXPECT_EQ(tester.outcome, "done");
  EXPECT_FALSE(tester.repeated);
}

TEST(AnyBroker, AsksEachBrokerOnceForARequestThatOlderOnesDoNotKnow) {
  AnyTester tester;
  for (const uint32_t broker : {1, 2, 3}) tester.world.core.any().learn(address_of(broker));
  tester.ask(5000);
  std::set<std::string> asked;
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(tester.outcome, "pending");
    Asked next = tester.world.take();
    asked.insert(next.address);
    tester.world.refuse(next, {strandlog::Code::kUnsupported, "unknown request 47", {}, {}});
    tester.world.pass_ms(500);
  }
  EXPECT_EQ(asked.size(), 3u);
  EXPECT_EQ(tester.outcome, code_name(Code::kUnsupported));
}

TEST(AnyBroker, AsksTheOneItTurnsTo) {
  AnyTester tester;
  tester.world.core.any().turn_to(address_of(3));
  tester.ask(5000);
  EXPECT_EQ(tester.world.take().address, address_of(3));
}

TEST(AnyBroker, AsksAnotherOneWhileTheOneItTurnsToIsNotUp) {
  AnyTester tester;
  tester.world.net.absent = {address_of(3)};
  tester.world.core.any().turn_to(address_of(3));
  tester.ask(5000);
  EXPECT_EQ(tester.world.net.connects.front(), address_of(3));
  ASSERT_EQ(tester.world.inbox.size(), 1u);
  EXPECT_EQ(tester.world.take().address, address_of(1));
}

TEST(AnyBroker, AsksAnotherOneThanTheOneThatIsSilent) {
  AnyTester tester;
  tester.ask(60'000);
  ASSERT_EQ(tester.world.take().address, address_of(1));
  tester.world.pass_ms(600);

  tester.ask(60'000);

  ASSERT_EQ(tester.world.inbox.size(), 1u);
  EXPECT_EQ(tester.world.take().address, address_of(2));
}

// Each turned to the next one, and so both of them past it.
TEST(AnyBroker, LeavesNobodyOutWhenTwoQuestionsGetNowhereAtOnce) {
  AnyTester tester;
  tester.world.net.absent = {address_of(3)};
  tester.ask(5000);
  tester.ask(5000);
  ASSERT_EQ(tester.world.inbox.size(), 2u);
  for (int i = 0; i < 2; ++i) {
    Asked asked = tester.world.take();
    EXPECT_EQ(asked.address, address_of(1));
    tester.world.refuse(asked, {strandlog::Code::kBlank, "waiting", {}, ""});
  }
  tester.world.pass_ms(600);

  ASSERT_FALSE(tester.world.inbox.empty());
  EXPECT_EQ(tester.world.take().address, address_of(2));
}

TEST(AnyBroker, AsksASilentOneWhenThereIsNoOther) {
  AnyTester tester;
  tester.world.net.absent = {address_of(2)};
  tester.ask(60'000);
  ASSERT_EQ(tester.world.take().address, address_of(1));
  tester.world.pass_ms(600);

  tester.ask(60'000);
  tester.world.pass_ms(600);

  ASSERT_EQ(tester.world.inbox.size(), 1u);
  EXPECT_EQ(tester.world.take().address, address_of(1));
}

TEST(AnyBroker, BacksOffWhileBrokersNameEachOther) {
  AnyTester tester;
  tester.ask(5000);
  int attempts = 0;
  for (int ms = 0; ms < 1000; ++ms) {
    while (!tester.world.inbox.empty()) {
      Asked asked = tester.world.take();
      ++attempts;
      uint64_t other = asked.address == address_of(1) ? 2 : 1;
      tester.world.refuse(asked,
                          {strandlog::Code::kNotLeader, "", BrokerId{other}, address_of(other)});
    }
    tester.world.pass_ms(1);
  }
  EXPECT_GE(attempts, 4);
  EXPECT_LE(attempts, 6);
}

TEST(AnyBroker, ReturnsTheLastErrorAtTheDeadline) {
  AnyTester tester;
  tester.ask(300);
  for (int ms = 0; ms < 301; ++ms) {
    while (!tester.world.inbox.empty()) {
      tester.world.refuse(tester.world.take(), {strandlog::Code::kBlank, "waiting", {}, ""});
    }
    tester.world.pass_ms(1);
  }
  EXPECT_EQ(tester.outcome, "blank");
}

TEST(AnyBroker, EndsAtOnceOnAnErrorThatCannotPass) {
  AnyTester tester;
  tester.ask(5000);
  tester.world.refuse(tester.world.take(), {strandlog::Code::kInvalidArgument, "bad", {}, ""});
  tester.world.settle();
  EXPECT_EQ(tester.outcome, "invalid-argument");
}

// Where one of this cluster was: the others are still there.
TEST(AnyBroker, GoesOnBehindABrokerOfAnotherCluster) {
  AnyTester tester;
  tester.ask(5000);
  Asked first = tester.world.take();
  tester.world.refuse(first, {strandlog::Code::kWrongIdentity, "another cluster", {}, ""});
  tester.world.pass_ms(100);
  ASSERT_EQ(tester.world.inbox.size(), 1u);
  EXPECT_NE(tester.world.take().address, first.address);
}

TEST(AnyBroker, SaysWhenAnAttemptMayHaveWorked) {
  AnyTester tester;
  tester.ask(5000);
  tester.world.net.cut(tester.world.take().address);
  tester.world.pass_ms(200);
  tester.world.refuse(tester.world.take(), {strandlog::Code::kConflict, "exists", {}, ""});
  tester.world.settle();
  EXPECT_EQ(tester.outcome, "conflict");
  EXPECT_TRUE(tester.repeated);
}

}  // namespace
}  // namespace strandlog::client
