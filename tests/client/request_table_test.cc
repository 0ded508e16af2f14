// RequestTable: what becomes of a request whose answer does not come.
#include "client/rpc/request_table.h"

#include <gtest/gtest.h>

#include "tests/client/fake_world.h"

namespace strandlog::client {
namespace {

TEST(RequestTable, FailsAtOnceWhatWasOutWhenTheLinkGoesDown) {
  FakeWorld world;
  std::optional<Reply> reply;
  world.core.requests().send(world.now,
                             {address_of(1), wire::StatusRequest{}, {}, world.now.plus_ms(60'000)},
                             [&](Reply given) { reply = std::move(given); });
  world.settle();
  world.net.cut(address_of(1));
  world.settle();
  ASSERT_TRUE(reply && reply->failure);
  EXPECT_EQ(reply->failure->code, Code::kUnreachable);
  EXPECT_EQ(reply->failure->written, Written::kMaybe);
}

// A partition without a majority would otherwise take the others of its request along: their
// acknowledgements would come too late, and their records be sent again.
TEST(RequestTable, TellsTheBrokerToAnswerBeforeNobodyListens) {
  FakeWorld world;
  world.core.requests().send(world.now,
                             {address_of(1), wire::StatusRequest{}, {}, world.now.plus_ms(5'000)},
                             [](Reply) {});
  world.settle();
  ASSERT_EQ(world.inbox.size(), 1u);
  EXPECT_LE(world.inbox[0].request.deadline_ms, 4'500u);
  EXPECT_GE(world.inbox[0].request.deadline_ms, 4'000u);
}

TEST(RequestTable, NeverSentMeansNotWritten) {
  FakeWorld world;
  world.net.absent = {address_of(1)};
  std::optional<Reply> reply;
  world.core.requests().send(world.now,
                             {address_of(1), wire::StatusRequest{}, {}, world.now.plus_ms(100)},
                             [&](Reply given) { reply = std::move(given); });
  world.pass_ms(100);
  ASSERT_TRUE(reply && reply->failure);
  EXPECT_EQ(reply->failure->code, Code::kUnreachable);
  EXPECT_EQ(reply->failure->written, Written::kNo);
}

TEST(RequestTable, CallsABrokerSilentThatLeavesARequestWithoutAnAnswer) {
  FakeWorld world;
  RequestTable& requests = world.core.requests();
  auto ask = [&](int64_t wait_ms) {
    Outgoing outgoing{address_of(1), wire::StatusRequest{}, {}, world.now.plus_ms(60'000)};
    outgoing.wait_ms = wait_ms;
    uint64_t id = requests.send(world.now, std::move(outgoing), [](Reply) {});
    world.settle();
    return id;
  };
  ask(0);
  world.pass_ms(499);
  EXPECT_FALSE(requests.is_silent(world.now, address_of(1)));
  world.pass_ms(1);
  EXPECT_TRUE(requests.is_silent(world.now, address_of(1)));
  EXPECT_FALSE(requests.is_silent(world.now, address_of(2)));

  world.answer(world.take(), wire::StatusAnswer{});
  world.settle();
  EXPECT_FALSE(requests.is_silent(world.now, address_of(1))) << "nothing is out";

  uint64_t long_poll = ask(2'000);
  world.pass_ms(2'499);
  EXPECT_FALSE(requests.is_silent(world.now, address_of(1))) << "it may wait by itself";
  world.pass_ms(1);
  EXPECT_TRUE(requests.is_silent(world.now, address_of(1)));
  requests.cancel(long_poll);
  EXPECT_FALSE(requests.is_silent(world.now, address_of(1)));
}

TEST(RequestTable, CallsNoHandlerAfterCancel) {
  FakeWorld world;
  bool called = false;
  uint64_t id = world.core.requests().send(
      world.now, {address_of(1), wire::StatusRequest{}, {}, world.now.plus_ms(100)},
      [&](Reply) { called = true; });
  world.settle();
  world.core.requests().cancel(id);
  world.pass_ms(200);
  EXPECT_FALSE(called);
}

// A member of a group waits for news of it for seconds; producers beside it must not.
TEST(RequestTable, CallsABrokerSilentWhileSomethingElseMayWaitThere) {
  FakeWorld world;
  RequestTable& requests = world.core.requests();
  auto ask = [&](int64_t wait_ms) {
    Outgoing outgoing{address_of(1), wire::StatusRequest{}, {}, world.now.plus_ms(60'000)};
    outgoing.wait_ms = wait_ms;
    requests.send(world.now, std::move(outgoing), [](Reply) {});
    world.settle();
  };
  ask(3'000);
  world.pass_ms(1'000);
  ask(0);

  world.pass_ms(499);
  EXPECT_FALSE(requests.is_silent(world.now, address_of(1)));
  world.pass_ms(1);
  EXPECT_TRUE(requests.is_silent(world.now, address_of(1)));
}

}  // namespace
}  // namespace strandlog::client
