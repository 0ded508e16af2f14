// InternalClient: when and in which order completions are delivered.
#include "broker/common/internal_client.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

/// Requests to broker 1 fail at once. The others wait in `routed_`.
class InternalClientTest : public testing::Test {
 protected:
  InternalClientTest() {
    client_.connect([this](const InternalClient::Call& call, const ReplyTo& to) {
      routed_.push_back(to);
      if (call.broker == BrokerId{1}) to.fail(Code::kBusy, "at once");
    });
  }
  static InternalClient::Call call_to(uint64_t broker) {
    return {BrokerId{broker}, wire::MetadataRequest{}};
  }
  InternalClient::Callback record() {
    return [this](const InternalClient::Response& response) {
      errors_.push_back(response.error.value_or(wire::WireError{}).code);
    };
  }

  InternalClient client_;
  std::vector<ReplyTo> routed_;
  std::vector<Code> errors_;
};

TEST_F(InternalClientTest, SendsAndCompletesOnlyInExchange) {
  client_.send(call_to(2), record());
  EXPECT_TRUE(routed_.empty());
  EXPECT_TRUE(client_.exchange());
  ASSERT_EQ(routed_.size(), 1U);
  EXPECT_FALSE(client_.has_work());

  routed_[0].fail(Code::kTimeout, "late");
  EXPECT_TRUE(errors_.empty());
  EXPECT_TRUE(client_.has_work());
  EXPECT_TRUE(client_.exchange());
  EXPECT_EQ(errors_, std::vector{Code::kTimeout});
  EXPECT_FALSE(client_.exchange());
}

TEST_F(InternalClientTest, ACallbackMaySendAgain) {
  client_.send(call_to(1), [this](const auto&) { client_.send(call_to(1), record()); });
  EXPECT_TRUE(client_.exchange());
  EXPECT_EQ(routed_.size(), 1U);
  EXPECT_TRUE(client_.exchange());
  EXPECT_EQ(errors_, std::vector{Code::kBusy});
}

TEST_F(InternalClientTest, SendNowReturnsAnImmediateResponseAndQueuesALaterOne) {
  EXPECT_TRUE(client_.send_now(call_to(1), record()).has_value());
  EXPECT_FALSE(client_.send_now(call_to(2), record()).has_value());
  EXPECT_FALSE(client_.exchange());

  routed_[1].fail(Code::kTimeout, "late");
  EXPECT_TRUE(client_.exchange());
  EXPECT_EQ(errors_, std::vector{Code::kTimeout});
}

}  // namespace
}  // namespace strandlog::broker
