// AdminCore: what it refuses before a group's offsets are moved.
#include <gtest/gtest.h>

#include "client/admin/admin_core.h"
#include "tests/client/fake_port.h"
#include "tests/client/fake_world.h"

namespace strandlog::client {
namespace {

/// One broker with the topic "t" of two partitions, that coordinates all groups.
struct GroupTester {
  GroupTester() {
    port.brokers[address_of(1)] = [this](const wire::RequestBody& body) { return answer(body); };
  }
  wire::AnswerBody answer(const wire::RequestBody& body) {
    if (const auto* request = std::get_if<wire::CommitOffsetsRequest>(&body)) {
      committed = request->commit.items;
      return wire::CommitOffsetsAnswer{};
    }
    wire::MetadataAnswer out;
    out.brokers.push_back({{BrokerId{1}, uuid_of<StoreId>(1), address_of(1), ""}, true});
    out.topics = {topic(wire::kGroupsTopic, 1), topic("t", 2)};
    return out;
  }
  static wire::MetadataAnswer::Topic topic(const std::string& name, uint32_t partitions) {
    wire::MetadataAnswer::Topic out;
    out.name = name;
    out.id = uuid_of<TopicId>(static_cast<uint8_t>(partitions));
    for (uint32_t n = 0; n < partitions; ++n) {
      out.partitions.push_back({n, group_of(n), true, BrokerId{1}, Term{4}, {}});
    }
    return out;
  }
  Result<void> set_offsets(const std::map<TopicPartition, int64_t>& offsets) {
    return AdminCore(port, {1000, 1000}).set_offsets("g", offsets);
  }
  FakePort port;
  std::vector<wire::CommittedOffset> committed;
};

TEST(AdminGroups, SetsOffsetsOfPartitionsThatAreThere) {
  GroupTester tester;
  ASSERT_TRUE(tester.set_offsets({{{"t", 0}, 0}, {{"t", 1}, 7}}).ok());
  ASSERT_EQ(tester.committed.size(), 2u);
  EXPECT_EQ(tester.committed[1].where.partition, 1u);
  EXPECT_EQ(tester.committed[1].offset, Offset{7});
}

// As the offset that takes the committed one back, it would let the group begin anew in silence.
TEST(AdminGroups, RefusesANegativeOffsetAndSetsNoneOfThem) {
  GroupTester tester;
  auto set = tester.set_offsets({{{"t", 0}, 5}, {{"t", 1}, -1}});
  ASSERT_FALSE(set.ok());
  EXPECT_EQ(set.error().code, Code::kInvalidArgument);
  EXPECT_EQ(set.error().text, "offset -1 of t/1 is negative");
  EXPECT_TRUE(tester.committed.empty());
}

TEST(AdminGroups, RefusesAPartitionThatIsNotThereAndSetsNoneOfThem) {
  GroupTester tester;
  for (int32_t wrong : {2, -1}) {
    auto set = tester.set_offsets({{{"t", 0}, 5}, {{"t", wrong}, 5}});
    ASSERT_FALSE(set.ok()) << wrong;
    EXPECT_EQ(set.error().code, Code::kNotFound);
    EXPECT_EQ(set.error().text,
              "topic \"t\" has 2 partitions; there is no partition " + std::to_string(wrong));
  }
  EXPECT_TRUE(tester.committed.empty());
}

}  // namespace
}  // namespace strandlog::client
