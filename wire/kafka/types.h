// The types that Kafka messages are made of. The messages are generated from protocol.txt.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "base/bytes.h"

namespace strandlog::kafka {

class Reader;
class Writer;

using Uuid = std::array<uint8_t, 16>;

/// Record batches, back to back. The codec never copies them; it reads null as none.
struct Records {
  std::vector<Bytes> pieces;
};

/// The Kafka error codes that the broker uses.
enum class ErrorCode : int16_t {
  kUnknownServerError = -1,
  kNone = 0,
  kOffsetOutOfRange = 1,
  kCorruptMessage = 2,
  kUnknownTopicOrPartition = 3,
  kLeaderNotAvailable = 5,
  kNotLeaderOrFollower = 6,
  kRequestTimedOut = 7,
  kMessageTooLarge = 10,
  kOffsetMetadataTooLarge = 12,
  kCoordinatorLoadInProgress = 14,
  kCoordinatorNotAvailable = 15,
  kNotCoordinator = 16,
  kInvalidTopic = 17,
  kNotEnoughReplicas = 19,
  kInvalidRequiredAcks = 21,
  kIllegalGeneration = 22,
  kInconsistentGroupProtocol = 23,
  kInvalidGroupId = 24,
  kUnknownMemberId = 25,
  kInvalidSessionTimeout = 26,
  kRebalanceInProgress = 27,
  kInvalidCommitOffsetSize = 28,
  kTopicAuthorizationFailed = 29,
  kGroupAuthorizationFailed = 30,
  kClusterAuthorizationFailed = 31,
  kInvalidTimestamp = 32,
  kUnsupportedSaslMechanism = 33,
  kIllegalSaslState = 34,
  kUnsupportedVersion = 35,
  kTopicAlreadyExists = 36,
  kInvalidPartitions = 37,
  kInvalidReplicationFactor = 38,
  kInvalidReplicaAssignment = 39,
  kInvalidConfig = 40,
  kInvalidRequest = 42,
  kPolicyViolation = 44,
  kOutOfOrderSequenceNumber = 45,
  kInvalidProducerEpoch = 47,
  kInvalidTxnState = 48,
  kInvalidProducerIdMapping = 49,
  kInvalidTransactionTimeout = 50,
  kConcurrentTransactions = 51,
  kTransactionalIdAuthorizationFailed = 53,
  kSecurityDisabled = 54,
  kOperationNotAttempted = 55,
  kKafkaStorageError = 56,
  kLogDirNotFound = 57,
  kSaslAuthenticationFailed = 58,
  kUnknownProducerId = 59,
  kNonEmptyGroup = 68,
  kGroupIdNotFound = 69,
  kFetchSessionIdNotFound = 70,
  kInvalidFetchSessionEpoch = 71,
  kTopicDeletionDisabled = 73,
  kFencedLeaderEpoch = 74,
  kUnknownLeaderEpoch = 75,
  kMemberIdRequired = 79,
  kPreferredLeaderNotAvailable = 80,
  kGroupMaxSizeReached = 81,
  kFencedInstanceId = 82,
  kEligibleLeadersNotAvailable = 83,
  kElectionNotNeeded = 84,
  kNoReassignmentInProgress = 85,
  kGroupSubscribedToTopic = 86,
  kInvalidRecord = 87,
  kUnstableOffsetCommit = 88,
  kProducerFenced = 90,
  kResourceNotFound = 91,
  kDuplicateResource = 92,
  kUnacceptableCredential = 93,
  kInvalidUpdateVersion = 95,
  kUnknownTopicId = 100,
  kTransactionalIdNotFound = 105,
  kFetchSessionTopicIdError = 106,
  kUnreleasedInstanceId = 111,
  kUnsupportedAssignor = 112,
  kStaleMemberEpoch = 113,
  kMismatchedEndpointType = 114,
  kUnsupportedEndpointType = 115,
  kInvalidRecordState = 121,
  kShareSessionNotFound = 122,
  kInvalidShareSessionEpoch = 123,
  kInvalidRegularExpression = 128,
  kRebootstrapRequired = 129,
  kShareSessionLimitReached = 133,
};

struct Api {
  const char* name;
  int16_t key;
  int16_t min_version;
  int16_t max_version;
  int16_t first_flexible_version;
  uint32_t max_elements;  ///< in all arrays of one request
  /// From this version, the `name` of a topic holds the 16 bytes of its ID. INT16_MAX: never.
  int16_t first_version_with_ids;

  /// Kafka has no such API, and only other Strandlog clusters send it.
  constexpr bool is_private() const { return key >= 32000; }
  constexpr bool serves(int16_t version) const {
    return version >= min_version && version <= max_version;
  }
  constexpr bool is_flexible(int16_t version) const { return version >= first_flexible_version; }
};

template <class... Types>
struct TypeList {
  /// Calls `visit(std::type_identity<T>{})` for each type, in order.
  template <class Visit>
  static void for_each(Visit&& visit) {
    (visit(std::type_identity<Types>{}), ...);
  }
};

}  // namespace strandlog::kafka
