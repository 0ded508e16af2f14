// The one table from Strandlog's error codes to Kafka's.
#pragma once

#include "base/result.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// What one error means to a Kafka client depends on what it has asked for.
struct KafkaErrors {
  kafka::ErrorCode produce;
  kafka::ErrorCode read;        ///< Fetch and ListOffsets
  kafka::ErrorCode controller;  ///< changes of topics and replicas
  kafka::ErrorCode access;      ///< users, ACLs and quotas
  kafka::ErrorCode group;
  kafka::ErrorCode transaction;
};

/// A new Code does not compile until it has a case with all six. An adapter may refine the result
/// with what it knows of the request.
constexpr KafkaErrors kafka_errors_of(Code code) {
  using enum kafka::ErrorCode;
  switch (code) {
    case Code::kInvalidArgument:
      return {kInvalidTxnState, kNotLeaderOrFollower, kInvalidRequest,
              kInvalidRequest,  kInvalidGroupId,      kInvalidRequest};
    case Code::kNotFound:
      return {kUnknownTopicOrPartition, kUnknownTopicOrPartition, kUnknownTopicOrPartition,
              kResourceNotFound,        kGroupIdNotFound,         kGroupIdNotFound};
    case Code::kOutOfRange:
      return {kNotLeaderOrFollower, kOffsetOutOfRange,        kRequestTimedOut,
              kRequestTimedOut,     kCoordinatorNotAvailable, kInvalidTransactionTimeout};
    case Code::kBusy:  // for the controller: a limit, or too few brokers
      return {kNotEnoughReplicas, kNotLeaderOrFollower,     kPolicyViolation,
              kRequestTimedOut,   kCoordinatorNotAvailable, kConcurrentTransactions};
    case Code::kTimeout:
      return {kRequestTimedOut, kNotLeaderOrFollower,     kRequestTimedOut,
              kRequestTimedOut, kCoordinatorNotAvailable, kCoordinatorNotAvailable};
    case Code::kCorruptBatch:
      return {kInvalidRecord,   kCorruptMessage,          kRequestTimedOut,
              kRequestTimedOut, kCoordinatorNotAvailable, kCoordinatorNotAvailable};
    case Code::kTooLarge:
      return {kMessageTooLarge, kNotLeaderOrFollower,     kPolicyViolation,
              kPolicyViolation, kInvalidCommitOffsetSize, kInvalidRequest};
    case Code::kUnsupported:
      return {kInvalidRecord,    kNotLeaderOrFollower,     kRequestTimedOut,
              kSecurityDisabled, kCoordinatorNotAvailable, kUnsupportedVersion};
    case Code::kConflict:
      return {kNotLeaderOrFollower, kNotLeaderOrFollower, kInvalidRequest,
              kPolicyViolation,     kNonEmptyGroup,       kInvalidTxnState};
    case Code::kDiskFull:
      return {kKafkaStorageError, kNotLeaderOrFollower,     kKafkaStorageError,
              kRequestTimedOut,   kCoordinatorNotAvailable, kCoordinatorNotAvailable};
    case Code::kStale:  // the records may be stored
      return {kRequestTimedOut, kNotLeaderOrFollower, kRequestTimedOut,
              kRequestTimedOut, kNotCoordinator,      kNotCoordinator};
    case Code::kDenied:
      return {kInvalidTopic,
              kNotLeaderOrFollower,
              kTopicAuthorizationFailed,
              kClusterAuthorizationFailed,
              kCoordinatorNotAvailable,
              kTransactionalIdAuthorizationFailed};
    case Code::kInterrupted:
      return {kNotLeaderOrFollower, kNotLeaderOrFollower, kRequestTimedOut,
              kRequestTimedOut,     kRebalanceInProgress, kRebalanceInProgress};
    case Code::kExpired:
      return {kNotLeaderOrFollower, kOffsetOutOfRange,        kRequestTimedOut,
              kRequestTimedOut,     kCoordinatorNotAvailable, kCoordinatorNotAvailable};
    case Code::kOutOfSequence:
      return {kOutOfOrderSequenceNumber, kNotLeaderOrFollower, kRequestTimedOut,
              kRequestTimedOut,          kIllegalGeneration,   kIllegalGeneration};
    case Code::kFenced:
      return {kInvalidProducerEpoch, kNotLeaderOrFollower, kRequestTimedOut,
              kRequestTimedOut,      kUnknownMemberId,     kProducerFenced};
    case Code::kUnknownProducer:
      return {kUnknownProducerId, kNotLeaderOrFollower,     kRequestTimedOut,
              kRequestTimedOut,   kCoordinatorNotAvailable, kInvalidProducerIdMapping};
    case Code::kNotLeader:
    case Code::kNoLeader:
      return {kNotLeaderOrFollower, kNotLeaderOrFollower, kRequestTimedOut,
              kRequestTimedOut,     kNotCoordinator,      kNotCoordinator};
    // Another broker, or a later attempt, may succeed.
    case Code::kInternal:
    case Code::kConditionFailed:
    case Code::kUnreachable:
    case Code::kIo:
    case Code::kCorruption:
    case Code::kWrongIdentity:
    case Code::kLocked:
    case Code::kBlank:
    case Code::kFaulty:
    case Code::kClosed:
    case Code::kLost:
      break;
  }
  return {kNotLeaderOrFollower, kNotLeaderOrFollower,     kRequestTimedOut,
          kRequestTimedOut,     kCoordinatorNotAvailable, kCoordinatorNotAvailable};
}

}  // namespace strandlog::broker
