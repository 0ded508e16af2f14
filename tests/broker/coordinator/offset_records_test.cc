// The entries of __groups as records of __consumer_offsets.
#include "broker/coordinator/offset_records.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"
#include "broker/coordinator/unapplied_commands.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

Catalog catalog_with_one_topic() {
  CatalogState state;
  state.topics[TopicId{{1}}] = {TopicId{{1}}, "t", {}, {}};
  return Catalog::from(std::move(state)).value();
}

wire::groups::Command snapshot_of_three_offsets() {
  wire::GroupState group;
  group.name = "g";
  group.offsets = {{{TopicId{{2}}, 0}, Offset{1}},
                   {{TopicId{{1}}, 7}, Offset{2}, "", 1234},
                   {{TopicId{{2}}, 1}, Offset{3}}};
  return wire::SnapshotPart{0, 1, {std::string(wire::encode(group).text()), "no group"}};
}

TEST(OffsetRecords, ASnapshotKeepsCommitTimesAndLeavesGapsForDeletedTopics) {
  const Catalog catalog = catalog_with_one_topic();
  EntryHeader header;
  header.base_offset = Offset{100};
  header.record_count = offset_record_count(snapshot_of_three_offsets());
  const auto batch = offset_records(catalog, header, wire::encode(snapshot_of_three_offsets()));
  EXPECT_EQ(decode_batch_header(batch).value().last_offset_delta, 2);
  std::vector<uint8_t> scratch;
  const auto records = read_records(batch, batch.size(), scratch).value();
  ASSERT_EQ(records.size(), 1u);
  EXPECT_EQ(records[0].offset, Offset{101});
  EXPECT_EQ(records[0].timestamp_ms, 1234);
}

class ShownCommits : public testing::Test {
 protected:
  static constexpr wire::TopicPartition kFirst{TopicId{{1}}, 0}, kSecond{TopicId{{1}}, 1};

  /// The offsets that a reader of __consumer_offsets sees in the command's entry.
  std::vector<uint64_t> propose(wire::groups::Command command) {
    const uint32_t count = unapplied_.prepare(table_, command);
    const auto* commit = std::get_if<wire::groups::Commit>(&command);
    const auto* marker = std::get_if<wire::WriteMarkersRequest>(&command);
    std::vector<uint64_t> shown;
    for (uint32_t i = 0; i < count; ++i)
      shown.push_back((commit != nullptr ? commit->items : marker->offsets).at(i).offset.value);
    log_.push_back(command);
    unapplied_.add(Index{log_.size()}, std::move(command), count);
    return shown;
  }
  void apply_all() {
    for (; applied_ < log_.size(); ++applied_)
      table_.apply(log_[applied_], static_cast<int64_t>(applied_) + 1);
    unapplied_.drop_through(Index{applied_});
  }
  std::vector<uint64_t> stored() {
    apply_all();
    std::vector<uint64_t> offsets;
    for (const auto& one : table_.offsets_of("g")) offsets.push_back(one.offset.value);
    return offsets;
  }
  void send_in_transaction(uint64_t serial, int64_t producer = 1) {
    wire::groups::Commit commit{"g", "", {{kFirst, Offset{10}}, {kSecond, Offset{11}}}};
    commit.transactional_id = "t";
    commit.producer = producer;
    commit.serial = serial;
    EXPECT_TRUE(propose(commit).empty());
    apply_all();
  }

 private:
  GroupTable table_;
  UnappliedCommands unapplied_;
  std::vector<wire::groups::Command> log_;
  size_t applied_ = 0;
};

TEST_F(ShownCommits, OmitAPartitionThatIsAboutToHaveAnotherOwner) {
  for (const char* id : {"a", "b"}) propose(wire::groups::Join{"g", {id, "", "", {}}});
  propose(wire::groups::Give{"g", {{kFirst, "", "a"}, {kSecond, "", "a"}}});
  apply_all();
  propose(wire::groups::Give{"g", {{kFirst, "a", "b"}}});
  const auto shown =
      propose(wire::groups::Commit{"g", "a", {{kFirst, Offset{1}}, {kSecond, Offset{2}}}});
  EXPECT_EQ(shown, std::vector<uint64_t>{2});
  EXPECT_EQ(stored(), shown);
}

TEST_F(ShownCommits, OmitATransactionThatALaterOneIsAboutToSupersede) {
  for (const int64_t producer : {1, 2}) send_in_transaction(1, producer);
  EXPECT_EQ(propose(wire::WriteMarkersRequest{2, 0, 1, true, {}, "g"}).size(), 2U);
  EXPECT_TRUE(propose(wire::WriteMarkersRequest{1, 0, 1, true, {}, "g"}).empty());
}

TEST_F(ShownCommits, OfATransactionComeWithItsCommitMarker) {
  send_in_transaction(1);
  EXPECT_TRUE(propose(wire::WriteMarkersRequest{1, 0, 1, false, {}, "g"}).empty());
  send_in_transaction(2);
  EXPECT_EQ(propose(wire::groups::Commit{"g", "", {{kFirst, Offset{5}}}}),
            std::vector<uint64_t>{5});
  const wire::WriteMarkersRequest marker{1, 0, 2, true, {}, "g"};
  EXPECT_EQ(propose(marker), std::vector<uint64_t>{11});
  EXPECT_TRUE(propose(marker).empty());
  EXPECT_EQ(stored(), (std::vector<uint64_t>{5, 11}));
}

}  // namespace
}  // namespace strandlog::broker
