// Groups: the incremental heartbeats, patterns and range assignor of KIP-848.
#include <gtest/gtest.h>

#include "tests/broker/coordinator/groups_tester.h"

namespace strandlog::broker {
namespace {

class ConsumerProtocolTest : public GroupsTester {
 protected:
  /// Without a `pattern` it keeps its subscription. It reports its partitions only if `reports`.
  std::string send(Member& member, const std::optional<std::string>& pattern, bool reports,
                   const std::string& assignor = "") {
    wire::GroupHeartbeatRequest request;
    request.group = "g";
    request.member = {.id = member.id,
                      .instance = member.instance,
                      .client = "",
                      .topics = {},
                      .session_ms = 10'000,
                      .assignor = assignor,
                      .pattern = pattern.value_or("")};
    request.generation = member.generation;
    request.is_incremental = true;
    request.wait_ms = pattern ? wait_ms_ : 0;
    request.rebalance_ms = 3000;
    request.keeps_topics = request.keeps_pattern = !pattern;
    request.keeps_owned = !reports;
    if (reports) request.owned = member.reads;
    member.asked = ++requests_;
    groups_.handle(client(member.asked), request, 60'000);
    act();
    return heard(member);
  }
  std::string keep(Member& member, bool reports) { return send(member, std::nullopt, reports); }

  uint32_t wait_ms_ = 0;
};

TEST_F(ConsumerProtocolTest, APartitionMovesOnlyAfterItsOwnerReportsItRevoked) {
  Member a{"a"}, b{"b"};
  send(a, "t.*", true, "range");
  ASSERT_EQ(keep(a, false), "0 1 2 3");
  send(b, "t", true, "range");
  const auto all = a.reads;

  a.reads.clear();  // it has not taken them up yet
  EXPECT_EQ(keep(a, true), "0 1");
  EXPECT_EQ(keep(b, false), "");
  EXPECT_EQ(keep(a, false), "0 1");
  EXPECT_EQ(keep(b, false), "");
  a.reads = all;
  keep(a, true);
  EXPECT_EQ(keep(b, false), "");

  keep(a, true);
  EXPECT_EQ(keep(b, false), "2 3");
}

TEST_F(ConsumerProtocolTest, APatternMustBeValidAndMatchWholeNames) {
  Member a{"a"};
  EXPECT_EQ(send(a, "(", true), "invalid-argument");
  send(a, ".*groups|consumer|x?", true);
  EXPECT_TRUE(described().value().members.at(0).topics.empty());
}

TEST_F(ConsumerProtocolTest, APatternWithAHugeProgramIsRefused) {
  std::string pattern = "t";
  for (int i = 0; i < 4; ++i) pattern += "|(?:.?){" + std::to_string(1000 - i) + "}x";
  Member a{"a"};
  EXPECT_EQ(send(a, pattern, true), "invalid-argument");
}

TEST_F(ConsumerProtocolTest, AJoinThatGetsNoPartitionDoesNotWait) {
  wait_ms_ = 1000;
  Member owner{"a"}, spare{"b"};
  EXPECT_EQ(send(owner, "t", true), "0 1 2 3");
  EXPECT_EQ(send(spare, "t", true), "");
}

TEST_F(ConsumerProtocolTest, AMemberThatDoesNotRevokeInTimeIsRemoved) {
  wait_ms_ = 1000;
  Member stuck{"a"}, other{"b"};
  ASSERT_EQ(send(stuck, "t", true), "0 1 2 3");
  send(other, "t", true);
  keep(stuck, false);
  pass_ms(2000);
  EXPECT_EQ(keep(stuck, false).size(), 3u) << "two partitions";
  pass_ms(1000);
  keep(stuck, false);
  pass_ms(100);
  EXPECT_EQ(keep(stuck, false), "fenced");
  EXPECT_EQ(keep(other, true), "0 1 2 3");
}

TEST_F(ConsumerProtocolTest, AMemberThatRevokesInTimeStays) {
  wait_ms_ = 1000;
  Member first{"a"}, second{"b"};
  send(first, "t", true);
  send(second, "t", true);
  keep(first, false);
  const std::string kept = keep(first, true);
  pass_ms(4000);
  keep(first, false);
  pass_ms(100);
  EXPECT_EQ(keep(first, false), kept);
}

TEST_F(ConsumerProtocolTest, ANewCoordinatorWaitsForAStaticMemberBeforeItReplacesIt) {
  wait_ms_ = 1000;
  Member first{"a", "one"}, second{"b", "one"};
  send(first, "t", true);
  EXPECT_EQ(send(second, "t", true), "conflict");
  logs_.lost_leadership(kAlone);
  EXPECT_EQ(send(second, "t", true), "busy");
  pass_ms(5000);
  EXPECT_EQ(send(second, "t", true), "0 1 2 3");
}

}  // namespace
}  // namespace strandlog::broker
