// What a Kafka client finds in the batches of a response.
#include "broker/kafka/served_batches.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"

namespace strandlog::broker {
namespace {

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
    BatchBuilder builder;
    ASSERT_TRUE(builder.add({.value = view_of(value)}).ok());
    std::vector<uint8_t> batch = builder.build(Codec::kLz4).value();
    set_base_offset(batch, Offset{records.pieces.size()});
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
