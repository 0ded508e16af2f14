// The one table of what is true of each type of native request.
#pragma once

#include <string_view>
#include <variant>

#include "wire/client_messages.h"

namespace strandlog::broker {

struct RequestTraits {
  /// What the broker must have before it serves the request. Each includes the one before.
  enum class Needs { kNothing, kCluster, kSecurity };
  /// With kChanges, describe_changes() does not compile without a text for the request.
  enum class Audit { kNone, kChanges };

  std::string_view name;  ///< the label in metrics
  Needs needs;
  Audit audit;
  std::string_view refusal_for_clients;  ///< empty unless only brokers may send it
};

namespace request_table {

using Needs = RequestTraits::Needs;
using Audit = RequestTraits::Audit;
constexpr std::string_view kAnyClient;

// A type of wire::RequestBody without a row does not compile.
constexpr RequestTraits traits_of(const wire::MetadataRequest*) {
  return {"Metadata", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ProduceRequest*) {
  return {"Produce", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::FetchRequest*) {
  return {"Fetch", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ListOffsetsRequest*) {
  return {"ListOffsets", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::CreateTopicRequest*) {
  return {"CreateTopic", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DeleteTopicRequest*) {
  return {"DeleteTopic", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::UndeleteTopicRequest*) {
  return {"UndeleteTopic", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DescribePartitionsRequest*) {
  return {"DescribePartitions", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::StatusRequest*) {
  return {"Status", Needs::kNothing, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::FoundRequest*) {
  return {"Found", Needs::kNothing, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::AlterTopicRequest*) {
  return {"AlterTopic", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::TrimRequest*) {
  return {"Trim", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::WantBrokerRequest*) {
  return {"WantBroker", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::MoveReplicaRequest*) {
  return {"MoveReplica", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::CancelMoveRequest*) {
  return {"CancelMove", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::TransferLeaderRequest*) {
  return {"TransferLeader", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::WriteOffRequest*) {
  return {"WriteOff", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ProducerIdRequest*) {
  return {"ProducerId", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::GroupHeartbeatRequest*) {
  return {"GroupHeartbeat", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::CommitOffsetsRequest*) {
  return {"CommitOffsets", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DescribeGroupsRequest*) {
  return {"DescribeGroups", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DeleteGroupRequest*) {
  return {"DeleteGroup", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::EventsRequest*) {
  return {"Events", Needs::kNothing, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ListConnectionsRequest*) {
  return {"ListConnections", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::CountRecordsRequest*) {
  return {"CountRecords", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ReadKeysRequest*) {
  return {"ReadKeys", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ReportKeyChecks*) {
  return {"ReportKeyChecks", Needs::kCluster, Audit::kNone,
          "only brokers can report on the keys of partitions"};
}
constexpr RequestTraits traits_of(const wire::OffsetsForTimesRequest*) {
  return {"OffsetsForTimes", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::SetLogStartRequest*) {
  return {"SetLogStart", Needs::kCluster, Audit::kChanges,
          "only brokers can set a log's start: send a trim request instead"};
}
constexpr RequestTraits traits_of(const wire::ReassignRequest*) {
  return {"Reassign", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::RepairRequest*) {
  return {"Repair", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::AcceptTimeRequest*) {
  return {"AcceptTime", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::BalanceRequest*) {
  return {"Balance", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ReportSizesRequest*) {
  return {"ReportSizes", Needs::kCluster, Audit::kNone,
          "only brokers can report the sizes of partitions"};
}
constexpr RequestTraits traits_of(const wire::AlterAccessRequest*) {
  return {"AlterAccess", Needs::kSecurity, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DescribeAccessRequest*) {
  return {"DescribeAccess", Needs::kSecurity, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::CompactRequest*) {
  return {"Compact", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::TransactionRequest*) {
  return {"Transaction", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::WriteMarkersRequest*) {
  return {"WriteMarkers", Needs::kCluster, Audit::kChanges,
          "only a transaction's coordinator can send its markers"};
}
constexpr RequestTraits traits_of(const wire::DescribeTransactionsRequest*) {
  return {"DescribeTransactions", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::ChangeLink*) {
  return {"ChangeLink", Needs::kCluster, Audit::kNone,
          "only the controller can change a link's state"};
}
constexpr RequestTraits traits_of(const wire::RestoreState*) {
  return {"RestoreState", Needs::kCluster, Audit::kNone, "only the controller can restore state"};
}
constexpr RequestTraits traits_of(const wire::ChangeConfigs*) {
  return {"ChangeConfigs", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DescribeSettingsRequest*) {
  return {"DescribeSettings", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::QueueFetchRequest*) {
  return {"QueueFetch", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::QueueOffsetsRequest*) {
  return {"QueueOffsets", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::QueueHeartbeatRequest*) {
  return {"QueueHeartbeat", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::AlterQueueRequest*) {
  return {"AlterQueue", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::DescribeQueuesRequest*) {
  return {"DescribeQueues", Needs::kCluster, Audit::kNone, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::BackupRequest*) {
  return {"Backup", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::BackupStepRequest*) {
  return {"BackupStep", Needs::kCluster, Audit::kNone,
          "only the controller can send the steps of a backup"};
}
constexpr RequestTraits traits_of(const wire::LinkRequest*) {
  return {"Link", Needs::kCluster, Audit::kChanges, kAnyClient};
}
constexpr RequestTraits traits_of(const wire::LinkStepRequest*) {
  return {"LinkStep", Needs::kCluster, Audit::kNone,
          "only the controller can send the steps of a link"};
}

}  // namespace request_table

template <class Request>
constexpr RequestTraits kRequestTraits =
    request_table::traits_of(static_cast<const Request*>(nullptr));

inline RequestTraits traits_of(const wire::RequestBody& body) {
  return std::visit([]<class Request>(const Request&) { return kRequestTraits<Request>; }, body);
}

}  // namespace strandlog::broker
