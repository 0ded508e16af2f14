// GroupTable: what each command of its log does, and that a snapshot is the same table.
#include "broker/coordinator/group_table.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

using wire::TopicPartition;
namespace groups = wire::groups;

TopicPartition where(uint32_t number) { return {{{7}}, number}; }

wire::GroupMember member(const std::string& id, const std::string& instance = "") {
  return {id, instance, "", {"t"}, 1000};
}

GroupTable copy_of(const GroupTable& table) {
  GroupTable copy;
  EXPECT_TRUE(copy.restore(table.rows()).ok());
  return copy;
}

wire::CommittedOffset offset_in(const GroupTable& table, uint32_t partition) {
  for (const auto& offset : table.offsets_of("g")) {
    if (offset.where.partition == partition) return offset;
  }
  ADD_FAILURE() << "partition " << partition << " has no offset";
  return {};
}

class GroupTableTest : public testing::Test {
 protected:
  std::vector<TopicPartition> apply(const groups::Command& command) {
    return table_.apply(command, ++now_ms_);
  }
  void give(uint32_t number, const std::string& from, const std::string& to) {
    apply(groups::Give{"g", {{where(number), from, to}}});
  }
  std::string owner(uint32_t number) const {
    const ConsumerGroup* group = table_.find("g");
    auto found = group->owners.find(where(number));
    return found == group->owners.end() ? "" : found->second.member;
  }
  uint64_t offset(uint32_t number) const { return offset_in(table_, number).offset.value; }

  GroupTable table_;
  int64_t now_ms_ = 0;
};

TEST_F(GroupTableTest, ALateMarkerDoesNotMoveAnOffsetBack) {
  const auto send = [&](int64_t producer, uint64_t next) {
    const groups::Commit commit{.group = "g",
                                .member = {},
                                .items = {{where(0), {next}}},
                                .transactional_id = "t",
                                .producer = producer,
                                .serial = 1};
    EXPECT_TRUE(table_.apply(commit, now_ms_).empty());
  };
  const auto commit = [&](int64_t producer) {
    apply(wire::WriteMarkersRequest{producer, 0, 1, true, {}, "g"});
  };
  send(1, 10);
  send(2, 20);
  send(3, 30);
  table_ = copy_of(table_);
  commit(2);
  commit(1);
  EXPECT_EQ(offset(0), 20u);
  commit(3);
  EXPECT_EQ(offset(0), 30u);

  send(4, 40);
  apply(groups::Commit{"g", "", {{where(0), {50}}}});
  EXPECT_TRUE(table_.transactions().unstable("g").empty());
  commit(4);
  EXPECT_EQ(offset(0), 50u);
}

TEST_F(GroupTableTest, ADeletedGroupDoesNotReturnWithAnOpenTransaction) {
  apply(groups::Commit{.group = "g",
                       .member = {},
                       .items = {{where(0), {10}}},
                       .transactional_id = "t",
                       .producer = 1,
                       .serial = 1});
  apply(groups::Forget{"g", groups::Forget::kWithPendingOffsets});
  table_ = copy_of(table_);
  apply(wire::WriteMarkersRequest{1, 0, 1, true, {}, "g"});
  EXPECT_FALSE(table_.describe("g"));
}

TEST_F(GroupTableTest, APartitionChangesHandsOnlyFromItsOwnerToAMember) {
  apply(groups::Join{"g", member("a")});
  apply(groups::Join{"g", member("b")});
  give(0, "", "a");
  EXPECT_EQ(owner(0), "a");
  give(0, "", "b");
  EXPECT_EQ(owner(0), "a") << "decided before it was given away";
  give(0, "a", "c");
  EXPECT_EQ(owner(0), "a") << "c is no member";
  give(0, "a", "b");
  EXPECT_EQ(owner(0), "b");
}

TEST_F(GroupTableTest, OnlyTheOwnersCommitCounts) {
  apply(groups::Join{"g", member("a")});
  give(0, "", "a");
  EXPECT_TRUE(apply(groups::Commit{"g", "a", {{where(0), Offset{5}}}}).empty());
  EXPECT_EQ(apply(groups::Commit{"g", "b", {{where(0), Offset{9}}}}),
            std::vector<TopicPartition>{where(0)});
  EXPECT_EQ(apply(groups::Commit{"g", "", {{where(0), Offset{9}}}}),
            std::vector<TopicPartition>{where(0)});
  EXPECT_EQ(offset(0), 5u);
}

TEST_F(GroupTableTest, ACommitThatComesLateDoesNotCount) {
  apply(groups::Join{"g", member("a")});
  apply(groups::Join{"g", member("b")});
  give(0, "", "a");
  const uint64_t first = table_.find("g")->generation;
  auto commit = [this](uint64_t generation, uint64_t number, uint64_t offset) {
    return apply(groups::Commit{"g", "a", {{where(0), Offset{offset}}}, generation, number})
        .empty();
  };
  EXPECT_TRUE(commit(first, 7, 70));
  EXPECT_TRUE(commit(first, 7, 70)) << "sent again";
  EXPECT_FALSE(commit(first, 6, 60));
  give(0, "a", "b");
  give(0, "b", "a");
  EXPECT_FALSE(commit(first, 8, 80)) << "b has read on meanwhile";
  EXPECT_TRUE(commit(table_.find("g")->generation, 9, 90));
  EXPECT_EQ(copy_of(table_).rows(), table_.rows());
  EXPECT_EQ(offset(0), 90u);
}

TEST_F(GroupTableTest, WithoutMembersAnybodyMovesOffsets) {
  EXPECT_TRUE(
      apply(groups::Commit{"g", "", {{where(0), Offset{9}}, {where(1), Offset{3}}}}).empty());
  EXPECT_EQ(offset(0), 9u);
  apply(groups::Commit{"g", "", {{where(0), wire::kOffsetForgotten}}});
  EXPECT_EQ(table_.offsets_of("g").size(), 1u);
  apply(groups::Forget{"g"});
  EXPECT_EQ(table_.find("g"), nullptr);
}

TEST_F(GroupTableTest, WhoGoesLeavesItsPartitionsAndOffsetsBehind) {
  apply(groups::Join{"g", member("a")});
  give(0, "", "a");
  apply(groups::Commit{"g", "a", {{where(0), Offset{5}}}});
  apply(groups::Leave{"g", "a"});
  EXPECT_EQ(owner(0), "");
  EXPECT_EQ(offset(0), 5u);
  apply(groups::Join{"g", member("a2")});
  apply(groups::Forget{"g"});
  EXPECT_NE(table_.find("g"), nullptr) << "it has a member";
}

TEST_F(GroupTableTest, AnInstanceThatComesAgainTakesItsOwnPlace) {
  apply(groups::Join{"g", member("a", "host1")});
  apply(groups::Join{"g", member("b", "host2")});
  give(0, "", "a");
  apply(groups::Join{"g", member("a2", "host1")});
  EXPECT_EQ(owner(0), "a2");
  EXPECT_EQ(table_.find("g")->members.size(), 2u);
  EXPECT_EQ(apply(groups::Commit{"g", "a", {{where(0), Offset{9}}}}).size(), 1u);
}

TEST_F(GroupTableTest, RowsMakeTheSameTable) {
  apply(groups::Join{"g", member("a", "host1")});
  give(0, "", "a");
  apply(groups::Commit{"g", "a", {{where(0), Offset{5}, "note"}}});
  apply(groups::Commit{"h", "", {{where(1), Offset{7}}}});

  Result<GroupTable> again = copy_of(table_);

  ASSERT_TRUE(again.ok()) << again.error().text;
  EXPECT_EQ(again->rows(), table_.rows());
  EXPECT_EQ(offset_in(*again, 0).metadata, "note");
}

TEST_F(GroupTableTest, RowsTellWhatExpiredOfGroupsThatAreGoneOrBack) {
  for (const char* name : {"gone", "back"}) {
    apply(groups::Commit{name, "", {{where(0), Offset{5}}, {where(2), Offset{7}}}});
    apply(groups::Forget{name, table_.find(name)->used_ms});
  }
  apply(groups::Commit{"back", "", {{where(0), Offset{1}}}});

  const GroupTable again = copy_of(table_);

  EXPECT_EQ(again.rows(), table_.rows());
  EXPECT_EQ(again.find("gone"), nullptr);
  EXPECT_EQ(again.describe("gone").value().expired, std::vector{where(2)});
  EXPECT_EQ(again.describe("back").value().expired, std::vector{where(2)});
  EXPECT_EQ(again.describe("back").value().offsets.size(), 1u);
}

TEST(ExpiredGroups, AtTheBoundTheOneUnusedForLongestIsForgotten) {
  ExpiredGroups expired;
  expired.add("again", 1, {where(0)});
  expired.add("oldest", 2, {where(0)});
  expired.add("again", 3, {where(0)});
  for (size_t i = 1; i < ExpiredGroups::kMostPairs; ++i)
    expired.add(std::to_string(i), 4, {where(0)});
  EXPECT_EQ(expired.rows().size(), ExpiredGroups::kMostPairs);
  EXPECT_TRUE(expired.of("oldest").empty());
  EXPECT_FALSE(expired.of("again").empty());
}

TEST(ExpiredGroups, AtTheBoundTopicsThatExpiredEarlierMakeRoom) {
  std::vector<TopicPartition> many;
  for (size_t i = 0; i < ExpiredGroups::kMostTopics; ++i) {
    many.push_back({{{8, static_cast<uint8_t>(i / 256), static_cast<uint8_t>(i)}}, 0});
  }
  ExpiredGroups expired;
  expired.add("g", 1, {where(0)});
  expired.add("g", 2, many);
  EXPECT_EQ(expired.of("g"), many);
}

}  // namespace
}  // namespace strandlog::broker
