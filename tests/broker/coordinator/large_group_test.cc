// Commands, rows and responses of groups that exceed one frame, from seeded sizes.
#include <gtest/gtest.h>

#include "broker/coordinator/group_table.h"
#include "broker/coordinator/subscription_limit.h"
#include "tests/dice.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

wire::GroupMember member_with_topics(uint64_t count) {
  wire::GroupMember member{"m", "", "", {}};
  for (uint64_t i = 0; i < count; ++i)
    member.topics.push_back(std::string(150, 't') + std::to_string(i));
  return member;
}

wire::groups::Command large_command(uint64_t seed) {
  Dice dice(seed);
  if (seed % 2 == 0) return wire::groups::Join{"g", member_with_topics(dice.below(30'000))};
  wire::groups::SetGeneration set{"g", {1, "consumer", "range", "0", {}}};
  for (uint64_t i = 0, count = 1 + dice.below(2000); i < count; ++i) {
    const uint64_t limit = i % 500 == 0 ? 1'900'000 : 4000;
    set.generation.members.push_back({std::to_string(i), "", "", "", 1, 1,
                                      std::string(dice.below(limit), 'm') + "1",
                                      std::string(dice.below(limit), 'a') + "2"});
  }
  return set;
}

TEST(LargeGroup, SubscriptionsHaveALimitInTotal) {
  EXPECT_FALSE(has_too_many_subscriptions(member_with_topics(1000), 1000, {}));
  EXPECT_FALSE(has_too_many_subscriptions(member_with_topics(10'000), 100, {}));
  EXPECT_TRUE(has_too_many_subscriptions(member_with_topics(10'000), 101, {}));
  EXPECT_FALSE(has_too_many_subscriptions(member_with_topics(10'000), 200,
                                          {.max_metadata_bytes = 128u << 20}));
}

TEST(LargeGroup, SurvivesItsCommandAndItsRows) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    const wire::groups::Command command = large_command(seed);
    const auto decoded = wire::decode_group_command(wire::encode_packed(command).value());
    ASSERT_TRUE(decoded.ok() && *decoded == command) << seed;

    GroupTable table, restored;
    table.apply(command, 1);
    const std::vector<std::string> rows = table.rows();
    for (const std::string& row : rows) EXPECT_LE(row.size(), store::kMaxStateValue);
    ASSERT_TRUE(restored.restore(rows).ok());
    EXPECT_TRUE(restored.describe("g") == table.describe("g")) << seed;
  }
}

TEST(LargeGroup, AResponseListsEqualSubscriptionsOnce) {
  wire::GroupState group;
  for (uint64_t i = 0; i < 1000; ++i) group.members.push_back(member_with_topics(50 + i % 2));
  wire::Answer answer;
  answer.body = wire::DescribeGroupsAnswer{{group}};

  const auto decoded = wire::decode_answer(wire::encode(answer));

  ASSERT_TRUE(decoded.ok() && !decoded->error);
  const auto& received = std::get<wire::DescribeGroupsAnswer>(decoded->body).groups.at(0);
  for (size_t i = 0; i < 1000; ++i) ASSERT_EQ(received.topics_of(i), group.members[i].topics);
}

}  // namespace
}  // namespace strandlog::broker
