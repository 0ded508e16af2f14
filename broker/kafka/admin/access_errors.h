// Kafka's errors for requests about users, ACLs and quotas.
#pragma once

#include <optional>

#include "broker/kafka/topics.h"

namespace strandlog::broker {

/// Kafka responds with SECURITY_DISABLED too when it has no authorizer.
inline KafkaError access_error(const std::optional<wire::WireError>& error,
                               kafka::ErrorCode invalid = kafka::ErrorCode::kInvalidRequest) {
  if (!error) return {};
  if (error->code == Code::kInvalidArgument) return {invalid, error->text};
  return {kafka_errors_of(error->code).access, error->text};
}

inline Task<Outcome<wire::DescribeAccessAnswer>> read_access(
    Backend& backend, wire::DescribeAccessRequest::Part part) {
  return backend.call<wire::DescribeAccessAnswer>(wire::DescribeAccessRequest{part},
                                                  backend.deadline_after(0));
}

}  // namespace strandlog::broker
