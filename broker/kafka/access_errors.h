// Kafka's errors for requests about users, ACLs and quotas.
#pragma once

#include <map>
#include <optional>

#include "broker/kafka/topics.h"

namespace strandlog::broker {

/// Kafka responds with SECURITY_DISABLED too when it has no authorizer.
inline KafkaError access_error(const std::optional<wire::WireError>& error,
                               kafka::ErrorCode invalid = kafka::ErrorCode::kInvalidRequest) {
  if (!error) return {};
  const std::map<Code, kafka::ErrorCode> codes = {
      {Code::kUnsupported, kafka::ErrorCode::kSecurityDisabled},
      {Code::kDenied, kafka::ErrorCode::kClusterAuthorizationFailed},
      {Code::kInvalidArgument, invalid},
      {Code::kNotFound, kafka::ErrorCode::kResourceNotFound},
      {Code::kConflict, kafka::ErrorCode::kPolicyViolation},
      {Code::kTooLarge, kafka::ErrorCode::kPolicyViolation},
  };
  const auto found = codes.find(error->code);
  return {found == codes.end() ? kafka::ErrorCode::kRequestTimedOut : found->second, error->text};
}

inline Task<Outcome<wire::DescribeAccessAnswer>> read_access(
    Backend& backend, wire::DescribeAccessRequest::Part part) {
  return backend.call<wire::DescribeAccessAnswer>(wire::DescribeAccessRequest{part},
                                                  backend.deadline_after(0));
}

}  // namespace strandlog::broker
