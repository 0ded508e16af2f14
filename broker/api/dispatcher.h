// Dispatcher: the one way from a listener to the request handlers.
#pragma once

#include <functional>
#include <vector>

#include "broker/api/access_rules.h"
#include "broker/common/fetch_scope.h"
#include "broker/coordinator/kafka_client.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

class Admin;
class ClusterServices;
struct Coordinators;
struct PartitionServices;

/// Every client request of every protocol passes here. The dispatcher checks the cluster's
/// identity, decides whether this broker may serve the request now, authorizes it, charges the
/// user's quota, and calls the request's handler.
class Dispatcher {
 public:
  /// A longer deadline is reduced to this one.
  static constexpr uint32_t kMaxDeadlineMs = 300'000;

  Dispatcher(const ShardContext& context, Security& security, Admin& admin,
             ClusterServices& cluster, PartitionServices& partitions, Coordinators& coordinators);

  using ConnectionSource =
      std::function<wire::ListConnectionsAnswer(const wire::ListConnectionsRequest&)>;
  /// The listeners are built after the dispatcher.
  void set_connection_source(ConnectionSource source) { connections_ = std::move(source); }

  /// `frames` are the record batches of a produce. The response may reach `to` during the call.
  void dispatch(const ReplyTo& to, wire::Request request, const std::vector<Bytes>& frames);
  /// For what a protocol reads without a native request, and for its own error codes. kDenied.
  Result<void> authorize(const Principal& principal, const Access& access) const {
    return security_.authorizer.require(principal, access);
  }
  /// For a protocol whose producers must wait instead of getting kBusy.
  bool is_backlogged(const wire::TopicPartition& where) const;
  /// Whether a request would continue the session. For adapters, whose clients cannot be told.
  bool has_fetch_session(const Principal& principal, uint64_t session) const;
  bool has_queue_session(const Principal& principal, uint64_t session) const;
  void close_fetch_session(uint64_t session);
  const PartitionLocator& locator() const { return locator_; }
  /// The reachable controller, or null.
  const wire::LeaderNotice* controller() const;
  /// Like dispatch(), for a request of Kafka's classic group protocol, which has no native form.
  template <class Request>
  void dispatch_classic(const Principal& principal, const Request& request,
                        const KafkaClient& client, KafkaReply<Request> reply);

 private:
  struct Call {
    const ReplyTo& to;
    uint32_t deadline_ms;
    const std::vector<Bytes>& frames;
  };

  Result<void> check_identity(const wire::Request& request) const;
  Result<void> admit(const wire::RequestBody& body, const Principal& principal) const;
  Result<void> check_in_cluster() const;
  TopicFilter visible_to(const Principal& principal) const;
  FetchScope scope_of(const Principal& principal) const;
  /// These two return false if they have responded.
  bool authorize(PendingRequest& request) {
    return apply_access_rules(security_, catalog_, locator_, request);
  }
  bool apply_quota(PendingRequest& request);

  // One overload per alternative of wire::RequestBody. There is no template among them, so a
  // request type without a handler does not compile.
  void route(const Call& call, const wire::MetadataRequest& request);
  void route(const Call& call, wire::ProduceRequest& request);
  void route(const Call& call, wire::FetchRequest& request);
  void route(const Call& call, const wire::ListOffsetsRequest& request);
  void route(const Call& call, const wire::OffsetsForTimesRequest& request);
  void route(const Call& call, const wire::CountRecordsRequest& request);
  void route(const Call& call, wire::ReadKeysRequest& request);
  void route(const Call& call, const wire::ReportKeyChecks& request);
  void route(const Call& call, const wire::SetLogStartRequest& request);
  void route(const Call& call, const wire::ProducerIdRequest& request);
  void route(const Call& call, const wire::TrimRequest& request);
  void route(const Call& call, const wire::CreateTopicRequest& request);
  void route(const Call& call, const wire::AlterTopicRequest& request);
  void route(const Call& call, const wire::DeleteTopicRequest& request);
  void route(const Call& call, const wire::UndeleteTopicRequest& request);
  void route(const Call& call, const wire::WantBrokerRequest& request);
  void route(const Call& call, const wire::MoveReplicaRequest& request);
  void route(const Call& call, const wire::CancelMoveRequest& request);
  void route(const Call& call, const wire::ReassignRequest& request);
  void route(const Call& call, const wire::BalanceRequest& request);
  void route(const Call& call, const wire::RepairRequest& request);
  void route(const Call& call, const wire::AcceptTimeRequest& request);
  void route(const Call& call, const wire::ReportSizesRequest& request);
  void route(const Call& call, const wire::WriteOffRequest& request);
  void route(const Call& call, const wire::TransferLeaderRequest& request);
  void route(const Call& call, const wire::GroupHeartbeatRequest& request);
  void route(const Call& call, const wire::CommitOffsetsRequest& request);
  void route(const Call& call, const wire::DescribeGroupsRequest& request);
  void route(const Call& call, const wire::DeleteGroupRequest& request);
  void route(const Call& call, const wire::DescribePartitionsRequest& request);
  void route(const Call& call, const wire::StatusRequest& request);
  void route(const Call& call, const wire::EventsRequest& request);
  void route(const Call& call, const wire::ListConnectionsRequest& request);
  void route(const Call& call, const wire::FoundRequest& request);
  void route(const Call& call, const wire::AlterAccessRequest& request);
  void route(const Call& call, const wire::ChangeConfigs& request);
  void route(const Call& call, const wire::DescribeSettingsRequest& request);
  void route(const Call& call, const wire::RestoreState& request);
  void route(const Call& call, const wire::ChangeLink& request);
  void route(const Call& call, const wire::DescribeAccessRequest& request);
  void route(const Call& call, const wire::CompactRequest& request);
  void route(const Call& call, const wire::TransactionRequest& request);
  void route(const Call& call, const wire::WriteMarkersRequest& request);
  void route(const Call& call, const wire::DescribeTransactionsRequest& request);
  void route(const Call& call, wire::QueueFetchRequest& request);
  void route(const Call& call, wire::QueueOffsetsRequest& request);
  void route(const Call& call, const wire::QueueHeartbeatRequest& request);
  void route(const Call& call, const wire::AlterQueueRequest& request);
  void route(const Call& call, const wire::DescribeQueuesRequest& request);
  void route(const Call& call, wire::BackupRequest& request);
  void route(const Call& call, wire::BackupStepRequest& request);
  void route(const Call& call, wire::LinkRequest& request);
  void route(const Call& call, wire::LinkStepRequest& request);

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  const Catalog& catalog_;
  uint64_t& requests_total_;
  const PartitionLocator& locator_;
  Security& security_;
  Admin& admin_;
  ClusterServices& cluster_;
  PartitionServices& partitions_;
  Coordinators& coordinators_;
  ConnectionSource connections_;
};

}  // namespace strandlog::broker
