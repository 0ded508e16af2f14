// ImplicitFetchSession: what is served, and that each response is complete.
#include "broker/kafka/implicit_session.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class ImplicitSessionTest : public testing::Test {
 protected:
  /// "SERVED -> RETURNED" with the partitions' numbers. All that are served get parked.
  std::string fetch(std::string_view named, int64_t offset = 5) {
    kafka::FetchRequest request{.topics = {{"t"}}};
    for (const char digit : named)
      request.topics.front().partitions.push_back({.index = digit - '0', .offset = offset});
    const bool is_reduced = session_.reduce(request);
    std::string text;
    kafka::FetchResponse response{.topics = {{"t"}}};
    for (const auto& topic : request.topics) {
      for (const auto& asked : topic.partitions) {
        text += std::to_string(asked.index);
        response.topics.front().partitions.push_back({.index = asked.index, .high_watermark = 5});
        session_.set_parked("t", asked.index, true);
      }
    }
    if (is_reduced) session_.complete(response);
    text += " -> ";
    for (const auto& answered : response.topics.front().partitions) {
      const bool is_right = answered.high_watermark == 5 && answered.error == kafka::ErrorCode{};
      text += is_right ? std::to_string(answered.index) : "?";
    }
    return text;
  }

  size_t slots_ = 0;
  ImplicitFetchSession session_{slots_, 100};
};

TEST_F(ImplicitSessionTest, AnswersParkedPartitionsInTheOrderOfEachRequest) {
  EXPECT_EQ(fetch("01234567"), "01234567 -> 01234567");
  EXPECT_EQ(fetch("345678012"), "8 -> 345678012");
  session_.set_parked("t", 4, false);
  EXPECT_EQ(fetch("01234567"), "4 -> 01234567");
  EXPECT_EQ(session_.set_parked("t", 8, false), nullptr) << "the client has paused it";
  session_.unpark_all();
  EXPECT_EQ(fetch("01234567"), "01234567 -> 01234567");
}

TEST_F(ImplicitSessionTest, EndsAtASeekARepeatOrASmallRequest) {
  for (const auto& [named, offset] : {std::pair{"01234567", 2}, {"012345677", 5}, {"01", 5}}) {
    fetch("01234567");
    EXPECT_EQ(fetch(named, offset), std::string(named) + " -> " + named);
    EXPECT_EQ(slots_, 0u);
  }
}

TEST_F(ImplicitSessionTest, BeyondItsLimitFetchesAreServedWhole) {
  slots_ = 95;
  fetch("01234567");
  EXPECT_EQ(fetch("01234567"), "01234567 -> 01234567");
  EXPECT_EQ(fetch("0123456/"), "0123456-1 -> 0123456-1");
  EXPECT_EQ(slots_, 95u);
}

}  // namespace
}  // namespace strandlog::broker
