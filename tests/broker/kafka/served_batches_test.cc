// What a Kafka client finds in the batches of a response.
#include "broker/kafka/served_batches.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"

namespace strandlog::broker {
namespace {

/// One character for each offset: r has a record, and . has none.
Bytes batch_like(uint64_t base, std::string_view shape, std::string_view value = "v") {
  BatchBuilder builder;
  for (const char offset : shape) {
    if (offset == 'r') CHECK(builder.add({.value = view_of(value)}).ok());
    if (offset != 'r') builder.skip(1);
  }
  if (builder.empty())
    return Bytes::take(empty_batch(Offset{base}, static_cast<int32_t>(shape.size())));
  std::vector<uint8_t> batch = builder.build(Codec::kLz4).value();
  set_base_offset(batch, Offset{base});
  return Bytes::take(std::move(batch));
}

/// In the same form, with m for a marker. The batches must follow each other from offset 0.
std::string shape_of(const kafka::Records& records) {
  std::string shape;
  std::vector<uint8_t> scratch;
  for (const Bytes& batch : records.pieces) {
    const BatchHeader header = decode_batch_header(batch).value();
    EXPECT_TRUE(check_batch_crc(header, batch).ok());
    EXPECT_EQ(header.base_offset.value, shape.size());
    shape.append(static_cast<size_t>(header.last_offset_delta) + 1, '.');
    if ((header.attributes & BatchHeader::kControl) != 0) {
      shape.back() = 'm';
    } else if (header.record_count > 0) {
      const auto read = read_records(batch, 1 << 20, scratch);
      for (const RecordView& record : read.value()) shape.at(record.offset.value) = 'r';
    }
  }
  return shape;
}

TEST(ServedBatches, TheOffsetBelowTheEndHasARecordOrAMarker) {
  for (const std::string shape : {"r", "rr", "r.r", "..r", "r.", ".r..", ".", "..."}) {
    kafka::Records records{{batch_like(0, "r."), batch_like(2, shape)}};
    std::string expected = "r." + shape;
    mark_empty_end(records, Offset{expected.size() + 1});
    EXPECT_EQ(shape_of(records), expected);

    if (expected.back() == '.') expected.back() = 'm';
    for (int calls = 0; calls < 2; ++calls) {
      mark_empty_end(records, Offset{expected.size()});
      EXPECT_EQ(shape_of(records), expected);
    }
  }
}

TEST(ServedBatches, OnlyTheEpochsChangeAndTheyNeverFall) {
  Catalog catalog;
  catalog.apply(Index{2}, wire::catalog::CreateTopic{TopicId{{1}}, "t", {}, {}, 0, 1000});
  std::string large;
  for (int i = 0; i < 2000; ++i) large += std::to_string(i * i);
  // A restored remote log, a compacted part, and the local log from offset 3 and term 4 on.
  const std::vector<std::tuple<int32_t, std::string, int32_t>> terms_values_and_epochs = {
      {2, "v", 1002},   {57, large, 1004}, {-1, "v", 1004}, {4, "v", 1004},
      {5, large, 1005}, {5, large, 1005},  {6, "v", 1006}};
  kafka::Records records;
  std::string expected;
  for (const auto& [term, value, epoch] : terms_values_and_epochs) {
    const Bytes built = batch_like(records.pieces.size(), "r", value);
    std::vector<uint8_t> batch(built.data(), built.data() + built.size());
    set_leader_epoch(batch, epoch);
    expected += text_of(batch);
    set_leader_epoch(batch, term);
    records.pieces.push_back(Bytes::take(std::move(batch)));
  }
  const Bytes stored = records.pieces.at(4);

  stamp_leader_epochs(records, LeaderEpochs(catalog, TopicId{{1}}), Offset{3}, Term{4});

  std::string sent;
  for (const Bytes& piece : records.pieces) sent += piece.text();
  EXPECT_EQ(sent, expected);
  EXPECT_EQ(decode_batch_header(stored)->leader_epoch, 5);
}

}  // namespace
}  // namespace strandlog::broker
