// The Kafka codec: exact bytes, limits, and seeded damage.
#include <gtest/gtest.h>

#include "tests/dice.h"
#include "wire/kafka/codec.h"

namespace strandlog::kafka {
namespace {

using namespace std::string_literals;

/// Without the size in front, which it checks.
std::string payload(const std::vector<Bytes>& pieces) {
  std::string all;
  for (const Bytes& piece : pieces) all += piece.text();
  EXPECT_EQ(static_cast<uint8_t>(all.at(3)), (all.size() - 4) % 256);
  return all.substr(4);
}

template <class Request>
Result<Request> decode(const std::string& frame) {
  ASSIGN(const RawRequest raw, decode_header(Bytes::copy(frame)));
  return decode_request<Request>(raw);
}

ProduceRequest sample_produce() {
  return {.acks = -1, .timeout_ms = 5, .topics = {{"t", {{0, {{Bytes::copy("batch")}}}, {7, {}}}}}};
}

TEST(KafkaCodec, WritesTheOldAndTheFlexibleLayout) {
  const HeartbeatRequest request{"g", 2, "m", std::nullopt};
  EXPECT_EQ(payload(encode_request(request, 3, 9, "c")),
            "\0\x0c\0\3\0\0\0\x09\0\1c"
            "\0\1g\0\0\0\2\0\1m\xff\xff"s);
  EXPECT_EQ(payload(encode_request(request, 4, 9, "c")),
            "\0\x0c\0\4\0\0\0\x09\0\1c\0"
            "\2g\0\0\0\2\2m\0\0"s);
}

TEST(KafkaCodec, AnApiVersionsResponseHasNoTagsInItsHeader) {
  EXPECT_EQ(payload(encode_response<ApiVersionsRequest>({}, 3, 1)),
            "\0\0\0\1"
            "\0\0\1\0\0\0\0\0"s);
  EXPECT_EQ(payload(encode_response<HeartbeatRequest>({}, 4, 1)),
            "\0\0\0\1\0"
            "\0\0\0\0\0\0\0"s);
}

TEST(KafkaCodec, SkipsTaggedFields) {
  const auto request = decode<HeartbeatRequest>(
      "\0\x0c\0\4\0\0\0\x09\xff\xff\1\5\2xy"
      "\2g\0\0\0\2\2m\0\1\7\1z"s);
  ASSERT_TRUE(request.ok());
  EXPECT_EQ(request->member_id, "m");
}

TEST(KafkaCodec, NeverCopiesRecords) {
  const Bytes batch = Bytes::copy("batch");
  FetchResponse response;
  response.topics.push_back({"t", {{.records = {{batch}}}}});
  EXPECT_EQ(encode_response<FetchRequest>(response, 12, 1).at(1).data(), batch.data());

  const Bytes frame = Bytes::copy(payload(encode_request(sample_produce(), 9, 1, "c")));
  const auto request = decode_request<ProduceRequest>(decode_header(frame).value());
  EXPECT_EQ(request->topics.at(0).partitions.at(0).records.pieces.at(0).owner(), frame.owner());
}

TEST(KafkaCodec, RefusesCountsThatTheBytesOrTheLimitDoNotAllow) {
  const std::string header = "\0\x2a\0\0\0\0\0\1\0\0"s;
  EXPECT_EQ(decode<DeleteGroupsRequest>(header + "\x7f\xff\xff\xff").error().code,
            Code::kInvalidArgument);
  DeleteGroupsRequest many;
  many.groups.resize(DeleteGroupsRequest::kApi.max_elements + 1);
  EXPECT_EQ(decode<DeleteGroupsRequest>(payload(encode_request(many, 2, 1, ""))).error().code,
            Code::kTooLarge);
  EXPECT_EQ(decode<FetchRequest>(payload(encode_request(FetchRequest{}, 3, 1, ""))).error().code,
            Code::kUnsupported);
}

TEST(KafkaCodec, TheLimitOnStringsCountsAllNamesAndNoRecords) {
  ProduceRequest request;
  request.topics.push_back({"first", {{.records = {{Bytes::copy(std::string(100, 'r'))}}}}});
  request.topics.push_back({"second", {}});
  const auto raw = decode_header(Bytes::copy(payload(encode_request(request, 9, 1, "c"))));
  EXPECT_TRUE(decode_request<ProduceRequest>(*raw, nullptr, 11).ok());
  EXPECT_EQ(decode_request<ProduceRequest>(*raw, nullptr, 10).error().code, Code::kTooLarge);
}

TEST(KafkaCodec, EveryVersionOfEveryRequestNeedsAllItsBytes) {
  AllRequests::for_each([]<class Request>(std::type_identity<Request>) {
    for (int16_t version = Request::kApi.min_version; version <= Request::kApi.max_version;
         ++version) {
      const std::string frame = payload(encode_request(Request{}, version, 1, "c"));
      EXPECT_TRUE(decode<Request>(frame).ok()) << Request::kApi.name << " " << version;
      for (size_t size = 0; size < frame.size(); ++size) {
        EXPECT_FALSE(decode<Request>(frame.substr(0, size)).ok())
            << Request::kApi.name << " " << version;
      }
    }
  });
}

TEST(KafkaCodec, ADamagedRequestIsRefusedOrReadsTheSameWhenWrittenAgain) {
  Dice dice(48);
  size_t accepted = 0;
  for (int round = 0; round < 20'000; ++round) {
    const auto version = static_cast<int16_t>(dice.between(3, 9));
    std::string frame = payload(encode_request(sample_produce(), version, 1, "c"));
    for (int64_t left = dice.between(1, 3); left > 0; --left) {
      frame[4 + dice.below(frame.size() - 4)] =
          static_cast<char>(dice.pick<int>({0, 1, 2, 0x7f, 0x80, 0xff}));
    }
    const auto request = decode<ProduceRequest>(frame);
    if (!request.ok()) continue;
    ++accepted;
    const std::string written = payload(encode_request(*request, version, 1, "c"));
    ASSERT_EQ(payload(encode_request(decode<ProduceRequest>(written).value(), version, 1, "c")),
              written);
  }
  EXPECT_GT(accepted, 1000u);
  EXPECT_LT(accepted, 19'000u);
}

}  // namespace
}  // namespace strandlog::kafka
