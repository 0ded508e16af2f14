// Kafka's error codes for the errors of a group coordinator.
#pragma once

#include "broker/common/kafka_errors.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

inline kafka::ErrorCode coordinator_error(const wire::WireError& error) {
  using kafka::ErrorCode;
  // A coordinator that is loading names itself as the leader.
  if (error.code == Code::kNoLeader && error.leader != BrokerId{})
    return ErrorCode::kCoordinatorLoadInProgress;
  return kafka_errors_of(error.code).group;
}

}  // namespace strandlog::broker
