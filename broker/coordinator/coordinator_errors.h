// Kafka's error codes for the errors of a group coordinator.
#pragma once

#include <map>

#include "wire/client_messages.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

inline kafka::ErrorCode coordinator_error(const wire::WireError& error) {
  using kafka::ErrorCode;
  // A coordinator that is loading names itself as the leader.
  if (error.code == Code::kNoLeader && error.leader != BrokerId{})
    return ErrorCode::kCoordinatorLoadInProgress;
  static const std::map<Code, ErrorCode> kErrors = {
      {Code::kNotLeader, ErrorCode::kNotCoordinator},
      {Code::kNoLeader, ErrorCode::kNotCoordinator},
      {Code::kStale, ErrorCode::kNotCoordinator},
      {Code::kInvalidArgument, ErrorCode::kInvalidGroupId},
      {Code::kTooLarge, ErrorCode::kInvalidCommitOffsetSize},
      {Code::kNotFound, ErrorCode::kGroupIdNotFound},
      {Code::kConflict, ErrorCode::kNonEmptyGroup},
      {Code::kFenced, ErrorCode::kUnknownMemberId},
      {Code::kOutOfSequence, ErrorCode::kIllegalGeneration},
      {Code::kInterrupted, ErrorCode::kRebalanceInProgress},
  };
  const auto found = kErrors.find(error.code);
  return found == kErrors.end() ? ErrorCode::kCoordinatorNotAvailable : found->second;
}

}  // namespace strandlog::broker
