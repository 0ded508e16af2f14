// Which partitions the members of a share group get.
#include "broker/coordinator/queue_group.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

TEST(QueueGroup, EveryMemberAndEveryPartitionHasWorkUnlessTheMemberIsSilent) {
  QueueGroup group;
  for (const int64_t member : {1, 2, 3}) {
    ASSERT_TRUE(group
                    .hear({"q",
                           std::to_string(member),
                           wire::QueueHeartbeatRequest::Action::kSubscribe,
                           "",
                           {"t"}},
                          "", Time{member})
                    .ok());
  }
  const auto planned = [&] {
    group.plan({{"t", {{{}, 0}, {{}, 1}}}});
    std::string text;
    for (const auto& [id, member] : group.members()) {
      for (const auto& where : member.shown.assigned) text += std::to_string(where.partition);
      text += ";";
    }
    return text;
  };

  EXPECT_EQ(planned(), "0;1;0;");
  group.expire(Time{3}, Time{2});
  EXPECT_EQ(planned(), ";01;");
}

TEST(QueueGroup, OverlappingAssignmentsCoverEveryPartitionWithinTheirLimit) {
  for (const uint32_t count : {1U, 3U, 100U, 101U, 299U, 300U, 1000U}) {
    QueueGroup group;
    for (const char* member : {"a", "b", "c"}) {
      ASSERT_TRUE(
          group
              .hear({"q", member, wire::QueueHeartbeatRequest::Action::kSubscribe, "", {"t"}}, "",
                    {})
              .ok());
    }
    PartitionsOf partitions;
    for (uint32_t number = 0; number < count; ++number) partitions["t"].push_back({{}, number});

    group.plan(partitions, true);

    std::set<wire::TopicPartition> covered;
    for (const auto& [id, member] : group.members()) {
      const auto& assigned = member.shown.assigned;
      covered.insert(assigned.begin(), assigned.end());
      EXPECT_GE(assigned.size(), std::min(count, 100U));
      EXPECT_LE(assigned.size(), std::max(count / 3 + 1, 100U));
    }
    EXPECT_EQ(covered.size(), count);
  }
}

}  // namespace
}  // namespace strandlog::broker
