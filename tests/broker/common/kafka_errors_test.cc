// The table from error codes to Kafka's: which refusals a client must not retry.
#include "broker/common/kafka_errors.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

TEST(KafkaErrors, APermanentRefusalAboutAccessIsNotATimeout) {
  using enum kafka::ErrorCode;
  EXPECT_EQ(kafka_errors_of(Code::kUnsupported).access, kSecurityDisabled);
  EXPECT_EQ(kafka_errors_of(Code::kDenied).access, kClusterAuthorizationFailed);
  EXPECT_EQ(kafka_errors_of(Code::kNotFound).access, kResourceNotFound);
  EXPECT_EQ(kafka_errors_of(Code::kConflict).access, kPolicyViolation);
  EXPECT_EQ(kafka_errors_of(Code::kTooLarge).access, kPolicyViolation);
  EXPECT_EQ(kafka_errors_of(Code::kNoLeader).access, kRequestTimedOut);
}

}  // namespace
}  // namespace strandlog::broker
