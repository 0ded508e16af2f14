// NativeResponder: responses that do not fit the link's queue.
#include "broker/api/native_listener.h"

#include <gtest/gtest.h>

#include "tests/broker/sent_transport.h"

namespace strandlog::broker {
namespace {

class NativeResponderTest : public testing::Test {
 protected:
  Turn turn_{5000};
  BrokerState state_;
  SentTransport transport_;
  Metrics metrics_;
  NativeResponder responder_{turn_, state_, transport_, metrics_};
  const ReplyTo to_{&responder_, LinkId{99}, 7};
};

TEST_F(NativeResponderTest, ReplacesRecordsThatDoNotFitByBusy) {
  transport_.most_bytes = 1000;

  to_.answer(wire::FetchAnswer{}, {Bytes::copy(std::string(4096, 'x'))});

  ASSERT_EQ(transport_.answers.size(), 1u);
  EXPECT_EQ(transport_.answers[0].id, 7u);
  EXPECT_EQ(transport_.answers[0].error.value_or(wire::WireError{}).code, Code::kBusy);
}

TEST_F(NativeResponderTest, CountsADroppedResponse) {
  transport_.full = true;

  to_.answer(wire::DoneAnswer{});

  EXPECT_EQ(metrics_.counters["answers_dropped_total"], 1u);
}

TEST_F(NativeResponderTest, DoesNotCountAResponseToAClientThatHasLeft) {
  transport_.full = true;
  transport_.has_clients = false;

  to_.answer(wire::DoneAnswer{});
  to_.fail(Code::kTimeout, "late");

  EXPECT_EQ(metrics_.counters["answers_dropped_total"], 0u);
}

}  // namespace
}  // namespace strandlog::broker
