// The entries of __groups as records of __consumer_offsets.
#include "broker/coordinator/offset_records.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"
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

}  // namespace
}  // namespace strandlog::broker
