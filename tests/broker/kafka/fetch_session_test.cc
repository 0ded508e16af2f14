// KafkaFetchSession: what requests and responses may leave out, and the limit of all sessions.
#include "broker/kafka/fetch_session.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class FetchSessionTest : public testing::Test {
 protected:
  /// "SERVED -> RETURNED" with the partitions' numbers, or the error. Only `with_records` has any.
  std::string fetch(int32_t epoch, const std::vector<int32_t>& named,
                    const std::vector<int32_t>& forgotten = {}, int32_t with_records = -1) {
    kafka::FetchRequest request{.session_id = id_,
                                .session_epoch = epoch,
                                .topics = {{"t"}},
                                .forgotten = {{"t", forgotten}}};
    for (const int32_t index : named) request.topics.front().partitions.push_back({.index = index});
    if (const auto error = session_.expand(request, 12); error != kafka::ErrorCode::kNone)
      return "error " + std::to_string(static_cast<int>(error));
    std::string text;
    kafka::FetchResponse response{.topics = {{"t"}}};
    for (const auto& topic : request.topics) {
      for (const auto& asked : topic.partitions) {
        text += std::to_string(asked.index);
        auto& answered = response.topics.front().partitions.emplace_back();
        answered.index = asked.index;
        answered.high_watermark = high_watermark_;
        if (asked.index == with_records)
          answered.records.pieces.push_back(Bytes::copy(view_of("x")));
      }
    }
    session_.shrink(response);
    id_ = response.session_id;
    text += " -> ";
    for (const auto& topic : response.topics) {
      for (const auto& answered : topic.partitions) text += std::to_string(answered.index);
    }
    return text;
  }

  KafkaFetchSession::Pool pool_;
  KafkaFetchSession session_{pool_, 4};
  int32_t id_ = 0;
  int64_t high_watermark_ = 0;
};

TEST_F(FetchSessionTest, OnlyChangesTravel) {
  EXPECT_EQ(fetch(0, {0, 1, 2}), "012 -> 012");
  EXPECT_EQ(fetch(1, {}), "012 -> ");
  EXPECT_EQ(fetch(2, {3}, {1}, 0), "023 -> 03");
  high_watermark_ = 1;
  EXPECT_EQ(fetch(3, {}), "230 -> 230") << "the partition with records goes last";
  EXPECT_EQ(fetch(3, {}), "error 71");
  EXPECT_EQ(fetch(-1, {1}), "1 -> 1");
  EXPECT_EQ(fetch(4, {}), "error 70");
  EXPECT_EQ(pool_.partitions, 0u);
}

TEST_F(FetchSessionTest, BeyondTheLimitFetchesAreComplete) {
  EXPECT_EQ(fetch(0, {0, 1, 2, 3}), "0123 -> 0123");
  EXPECT_EQ(fetch(1, {4}), "error 70");
  EXPECT_EQ(fetch(0, {0, 1, 2, 3, 4}), "01234 -> 01234");
  EXPECT_EQ(id_, 0);
  EXPECT_EQ(pool_.partitions, 0u);
}

TEST_F(FetchSessionTest, AWokenPartitionTakesItsTurnAfterThoseThatWait) {
  fetch(0, {0, 1, 2});
  session_.set_parked({{}, 0}, "t", true);
  EXPECT_EQ(fetch(1, {}), "12 -> ");
  session_.set_parked({{}, 0}, "t", false);
  EXPECT_EQ(fetch(2, {}), "120 -> ");
}

}  // namespace
}  // namespace strandlog::broker
