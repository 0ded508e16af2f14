// When a decoder asks its registry, and for what.
#include "wire/decoding/record_decoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace strandlog::decoding {
namespace {

struct RecordDecoderTest : testing::Test, Clock {
  Time now() override { return time; }
  int64_t wall_ms() override { return 0; }

  void add(const std::string& path, const std::string& schema,
           const std::vector<std::string>& subjects = {}) {
    documents[path] = {{"schema", schema}};
    for (const std::string& subject : subjects)
      documents[path]["references"].push_back(
          {{"name", subject}, {"subject", subject}, {"version", 1}});
  }

  Result<std::string> download(const std::string& path) {
    ++requests;
    if (is_down) return Error{Code::kUnreachable, "down"};
    if (!documents.contains(path)) return Error{Code::kNotFound, "missing"};
    return documents.at(path).dump();
  }

  /// Of a payload with one zero byte.
  std::string decode(char id) {
    const auto json = decoder.decode(std::string{0, 0, 0, 0, id, 0}).value().json;
    return json.ok() ? *json : json.error().text;
  }

  Time time;
  std::map<std::string, nlohmann::json> documents;
  bool is_down = false;
  int requests = 0;
  RecordDecoder decoder{[this](const std::string& path) { return download(path); }, nullptr, *this};
};

TEST_F(RecordDecoderTest, DownloadsEachReferenceOfADiamondOrCycleOnce) {
  add("/schemas/ids/1", R"(["Left","Right"])", {"l", "r"});
  add("/subjects/l/versions/1?deleted=true",
      R"({"type":"record","name":"Left","fields":[{"name":"b","type":"Base"}]})", {"../b"});
  add("/subjects/r/versions/1?deleted=true", R"({"type":"record","name":"Right","fields":[]})",
      {"../b", "r"});
  add("/subjects/..%2Fb/versions/1?deleted=true", R"({"type":"record","name":"Base","fields":[]})");
  EXPECT_EQ(decode(1), R"({"b":{}})");
  EXPECT_EQ(decode(1), R"({"b":{}})");
  EXPECT_EQ(requests, 4);
}

TEST_F(RecordDecoderTest, AsksAgainForAMissingSchemaOnlyAfterAPause) {
  EXPECT_EQ(decode(1), "cannot get schema 1 from the registry: missing");
  add("/schemas/ids/1", R"("int")");
  EXPECT_NE(decode(1), "0");
  EXPECT_FALSE(decoder.recent_failure());
  time = time.plus_ms(RecordDecoder::kRetryMs);
  EXPECT_EQ(decode(1), "0");
}

TEST_F(RecordDecoderTest, KeepsItsSchemasAndStopsAskingWhileTheRegistryIsDown) {
  add("/schemas/ids/1", R"("int")");
  EXPECT_EQ(decode(1), "0");
  is_down = true;
  time = time.plus_ms(RecordDecoder::kRefreshMs);
  EXPECT_EQ(decode(1), "0");
  EXPECT_EQ(decode(2), "cannot read the schema registry: down");
  EXPECT_EQ(requests, 2);
  EXPECT_TRUE(decoder.recent_failure());
  is_down = false;
  add("/schemas/ids/1", R"("boolean")");
  time = time.plus_ms(RecordDecoder::kRefreshMs);
  EXPECT_EQ(decode(1), "false");
  EXPECT_FALSE(decoder.recent_failure());
}

TEST_F(RecordDecoderTest, DropsTheLeastRecentlyUsedSchemas) {
  for (char id = 1; id <= 40; ++id) {
    add("/schemas/ids/" + std::to_string(id), R"("int")" + std::string(1'000'000, ' '));
    ASSERT_EQ(decode(id), decode(1));
  }
  EXPECT_EQ(requests, 40);
  EXPECT_EQ(decode(2), "0");
  EXPECT_EQ(requests, 41);
}

TEST_F(RecordDecoderTest, DoesNotRequestASchemaForEachLargeInteger) {
  for (char byte = 1; byte < 100; ++byte)
    EXPECT_FALSE(decoder.decode(std::string{0, 0, 0, 1, byte, 4, 5, 6}).value().json.ok());
  add("/schemas/ids/1", R"("int")");
  EXPECT_EQ(decode(1), "0");
  EXPECT_EQ(requests, 5);
  time = time.plus_ms(RecordDecoder::kPauseMs);
  for (char id = 2; id < 20; ++id) {
    add("/schemas/ids/" + std::to_string(id), R"("string")");
    EXPECT_TRUE(decoder.decode(std::string{0, 0, 0, 0, id, 4, 'a', 'b'}).value().json.ok());
  }
}

TEST_F(RecordDecoderTest, FindsTheSchemaAndItsReferencesInTheContextOfTheTopic) {
  add("/schemas/ids/1", R"("boolean")");
  add("/schemas/ids/1?subject=refunds-value", R"("Amount")", {"amount"});
  documents["/schemas/ids/1?subject=refunds-value"]["subject"] = ":.returns:refunds-value";
  add("/subjects/%3A.returns%3Aamount/versions/1?deleted=true",
      R"({"type":"enum","name":"Amount","symbols":["NONE"]})");
  const std::string field{0, 0, 0, 0, 1, 0};
  EXPECT_EQ(decoder.decode(field, {"refunds"}).value().json.value(), R"("NONE")");
  EXPECT_EQ(decoder.decode(field, {"refunds", true}).value().json.value(), "false");
  EXPECT_EQ(decoder.decode(field, {"payments"}).value().json.value(), "false");
}

TEST_F(RecordDecoderTest, TakesAnIdOrAGuidFromAHeader) {
  add("/schemas/ids/7", R"("int")");
  add("/schemas/guids/61626364-6566-6768-696a-6b6c6d6e6f70", R"("boolean")");
  EXPECT_EQ(decoder.decode("\1", {"t", false, std::string{0, 0, 0, 0, 7}}).value().json.value(),
            "-1");
  EXPECT_EQ(decoder.decode("\1", {"t", false, "\1abcdefghijklmnop"}).value().json.value(), "true");
  EXPECT_FALSE(decoder.decode("\1", {"t", false, "\1short"}));
}

TEST_F(RecordDecoderTest, TakesEightBytesWithTheSchemaOfAnotherTopicForAnInteger) {
  add("/schemas/ids/4", R"("long")");
  documents["/schemas/ids/4/versions?deleted=true"] =
      nlohmann::json::array({{{"subject", "orders-key"}}});
  const std::string field("\0\0\0\0\x04\x96\xed\x40", 8);  // 77000000
  EXPECT_FALSE(decoder.decode(field, {"accounts", true}));
  EXPECT_FALSE(decoder.decode(field, {"orders", false}));
  EXPECT_EQ(decoder.decode(field, {"orders", true}).value().json.value(), "531275");
  EXPECT_EQ(decoder.decode(field, {"orders.retry", true}).value().json.value(), "531275");
}

}  // namespace
}  // namespace strandlog::decoding
