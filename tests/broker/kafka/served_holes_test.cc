// The batches that a Kafka client gets where a log has no records.
#include "broker/kafka/served_holes.h"

#include <gtest/gtest.h>

#include "base/entry.h"
#include "base/record_batch.h"
#include "broker/link/fetched_batch.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kJumpPiece = 2 * kLossMarkerOffsets;

/// One character for each offset: r has a record, and . has none.
Bytes batch_like(uint64_t base, std::string_view shape) {
  BatchBuilder builder;
  for (const char offset : shape) {
    if (offset == 'r') CHECK(builder.add({.value = view_of("v")}).ok());
    if (offset != 'r') builder.skip(1);
  }
  std::vector<uint8_t> batch = builder.build(Codec::kLz4).value();
  set_base_offset(batch, Offset{base});
  return Bytes::take(std::move(batch));
}

/// Each batch with its first and last offset.
std::string served(std::vector<Bytes> stored, const ReadRange& read) {
  kafka::Records records{std::move(stored)};
  serve_holes(records, read);
  std::string text;
  for (const Bytes& batch : records.pieces) {
    const BatchHeader header = decode_batch_header(batch).value();
    EXPECT_TRUE(check_batch_crc(header, batch).ok());
    const char* kind = header.max_timestamp_ms < 0 ? "lost" : "empty";
    if (header.record_count > 0) kind = "records";
    if ((header.attributes & BatchHeader::kControl) != 0) kind = "marker";
    text +=
        std::string(text.empty() ? "" : ", ") + kind + " " +
        std::to_string(header.base_offset.value) + "-" +
        std::to_string(header.base_offset.value + static_cast<uint64_t>(header.last_offset_delta));
  }
  return text;
}

wire::Hole lost_offsets(uint64_t begin, uint64_t end) { return {{begin}, {end}, true}; }

TEST(ServedHoles, BetweenBatchesAreAbsentUnlessALinkMustLearnOfThem) {
  const std::vector<Bytes> stored = {batch_like(2, "r"), batch_like(5, "r"), batch_like(9, "rr")};
  EXPECT_EQ(served(stored, {{0}, {11}}), "records 2-2, records 5-5, records 9-10");
  EXPECT_EQ(
      served(stored, {{1}, {11}, {lost_offsets(0, 2), lost_offsets(6, 7), lost_offsets(7, 9)}}),
      "lost 0-1, records 2-2, records 5-5, lost 6-6, records 9-10");
}

TEST(ServedHoles, AtTheEndGetOneEmptyBatchAndNoMarker) {
  EXPECT_EQ(served({batch_like(0, "r")}, {{0}, {4}}), "records 0-0, empty 1-3");
  EXPECT_EQ(served({}, {{2}, {4}}), "empty 2-3");
  EXPECT_EQ(served({}, {{2}, {4}, {lost_offsets(1, 4)}}), "lost 1-3");
  EXPECT_EQ(served({}, {{4}, {4}}), "");
}

TEST(ServedHoles, OfAnyLengthTakeTwoFetchesAndShowALinkTheJump) {
  const Offset end{3 + 2000 * kJumpPiece};
  const std::vector<wire::Hole> jump = {{{3}, {3 + kJumpPiece}}};
  kafka::FetchResponse::Partition first;
  serve_holes(first.records, {{7}, end, jump});
  const FetchedBatch batch = fetched_batches(first, Offset{7}).value().at(0);
  const OffsetContent content = OffsetContent::at(Offset{7}, batch).value();
  EXPECT_EQ(content.kind, OffsetContent::Kind::kSkipped);
  EXPECT_FALSE(content.may_be_hole);
  EXPECT_EQ(served({}, {batch.end(), end, jump}),
            "empty " + std::to_string(end.value - INT32_MAX) + "-" + std::to_string(end.value - 1));
}

TEST(ServedHoles, EndWithTheMarkerThatCompactionHasDropped) {
  EXPECT_EQ(served({batch_like(0, "r.r..")}, {{2}, {5}, {}, true}), "records 0-3, marker 4-4");
  EXPECT_EQ(served({}, {{3}, {5}, {}, true}), "marker 4-4");
}

TEST(ServedHoles, ShowAReversalTheTimeOfACopiedMarkerWithoutHidingALoss) {
  const wire::Hole gap{{3}, {4}, false, 1234};
  EXPECT_EQ(served({batch_like(6, "r")}, {{3}, {7}, {gap, lost_offsets(4, 6)}}), "empty 3-3");
  kafka::FetchResponse::Partition fetched{.records = {{batch_like(4, "r")}}};
  serve_holes(fetched.records, {{3}, {5}, {gap}});
  const OffsetContent theirs =
      OffsetContent::at(Offset{3}, fetched_batches(fetched, Offset{3}).value().at(0)).value();
  using enum OffsetContent::Kind;
  EXPECT_EQ((OffsetContent{kHidden, 1234}).match(theirs, false), OffsetContent::Match::kEqual);
  EXPECT_EQ((OffsetContent{kRecord, 1234}).match(theirs, false), OffsetContent::Match::kUnknown);
}

TEST(ServedHoles, GiveAnOldClientNoEmptyBatch) {
  const std::vector<wire::Hole> holes = {lost_offsets(0, 2), lost_offsets(3, 8)};
  EXPECT_EQ(served({batch_like(2, "r")}, {{0}, {8}, holes, false, false}), "records 2-2");
}

}  // namespace
}  // namespace strandlog::broker
