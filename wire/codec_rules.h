// What the schemas do not say: the valid values of enumerations, and the fields written by hand.
#pragma once

#include "wire/messages.h"
#include "wire/schema/catalog.capnp.h"
#include "wire/schema/client.capnp.h"
#include "wire/schema/peer.capnp.h"

namespace strandlog::wire {

class Reading;

/// The numbers have no holes.
template <class Enum>
struct EnumRange {
  Enum first, last;
  const char* name;  ///< for the error about any other number
};

// clang-format off
#define WIRE_ENUM(Enum, first, last, name) \
  constexpr EnumRange<Enum> range_of(Enum /*type*/) { return {Enum::first, Enum::last, name}; }
// A client of wire version 1 drops a whole response that has a later error code.
WIRE_ENUM(Code, kInternal, kUnknownProducer, "error code")
WIRE_ENUM(FoundingState, kBlank, kFounded, "initialization state")
WIRE_ENUM(Wanted, kActive, kLeaving, "target state")
WIRE_ENUM(ConfigEntity::Kind, kBroker, kLink, "entity kind")
WIRE_ENUM(Reassignment::Action, kHold, kCancel, "reassignment")
WIRE_ENUM(FoundRequest::Step, kInspect, kJoin, "initialization step")
WIRE_ENUM(BalanceRequest::Action, kDescribe, kResume, "balance action")
WIRE_ENUM(RepairRequest::Action, kPause, kSetBrokerCount, "repair action")
WIRE_ENUM(ReplicaCondition, kInSync, kOffline, "replica condition")
WIRE_ENUM(catalog::ChangeDeletion::Step, kDelete, kPurge, "step of a deletion")
WIRE_ENUM(RaftMessage::Kind, kVoteRequest, kEntries, "Raft message")
WIRE_ENUM(SpaceClaim::Purpose, kCompaction, kMove, "purpose")
WIRE_ENUM(GroupPhase, kStable, kAssigning, "group phase")
WIRE_ENUM(TransactionPhase, kEmpty, kDead, "transaction state")
WIRE_ENUM(TransactionRequest::Action, kInit, kTerminate, "transaction step")
WIRE_ENUM(Acknowledgement::Kind, kGap, kPostpone, "acknowledgement")
WIRE_ENUM(ListedJobs::State, kWaiting, kDead, "job state")
WIRE_ENUM(QueueOffsetsRequest::Action, kNone, kMakeDue, "queue action")
WIRE_ENUM(FoundJob, kNone, kFinished, "state of a found job")
WIRE_ENUM(QueueHeartbeatRequest::Action, kWork, kLeave, "queue action")
WIRE_ENUM(AlterQueueRequest::Action, kCreate, kDeleteWithConfigs, "queue action")
WIRE_ENUM(BackupRequest::Action, kDescribe, kDiscardReplicas, "backup action")
WIRE_ENUM(BackupStepRequest::Step, kHold, kHoldForLink, "backup step")
WIRE_ENUM(ArchiveUse, kIfReadable, kIgnored, "use of the archive")
WIRE_ENUM(ForcedRecovery::Step, kNone, kRestorePoint, "step of a forced recovery")
WIRE_ENUM(PartitionRecovery::Step, kNone, kHeld, "step of a recovery")
WIRE_ENUM(LinkRequest::Action, kDescribe, kFailOverTopics, "link action")
WIRE_ENUM(LinkStepRequest::Step, kReport, kAbort, "link step")
WIRE_ENUM(LinkRow::State, kCopying, kFailedOver, "state of a link")
WIRE_ENUM(MovedGroup::Reason, kUsedHere, kLinkPromoted, "reason for a group's move")
WIRE_ENUM(security::Hash, kSha256, kSha512, "hash")
WIRE_ENUM(security::Resource, kTopic, kTransactionalId, "resource")
WIRE_ENUM(security::Operation, kAll, kIdempotentWrite, "operation")
WIRE_ENUM(UserChange::Action, kCreate, kDelete, "user change")
WIRE_ENUM(DescribeAccessRequest::Part, kUsers, kQuotas, "part")
#undef WIRE_ENUM
// clang-format on

// ---- fields with $Codec.manual
void put_manual(const WireError& error, schema::WireError::Builder builder);
void read_manual(schema::WireError::Reader reader, WireError& error, Reading& reading);
void put_manual(const FetchAnswer::Item& item, schema::FetchAnswer::Item::Builder builder);
void read_manual(schema::FetchAnswer::Item::Reader reader, FetchAnswer::Item& item,
                 Reading& reading);
void put_manual(const OffsetsForTimesAnswer::Item& item, schema::TimeResult::Builder builder);
void read_manual(schema::TimeResult::Reader reader, OffsetsForTimesAnswer::Item& item,
                 Reading& reading);
void put_manual(const QueueOffsetsRequest& request, schema::QueueOffsetsRequest::Builder builder);
void read_manual(schema::QueueOffsetsRequest::Reader reader, QueueOffsetsRequest& request,
                 Reading& reading);
void put_manual(const PeerMessage& message, schema::PeerMessage::Builder builder);
void read_manual(schema::PeerMessage::Reader reader, PeerMessage& message, Reading& reading);
void put_manual(const PeerMessage& message, schema::Condition::Builder builder);
void read_manual(schema::Condition::Reader reader, PeerMessage& message, Reading& reading);

// ---- structs with $Codec.checked
void check_fields(Software& software);
void check_fields(FetchRequest& request);

}  // namespace strandlog::wire
