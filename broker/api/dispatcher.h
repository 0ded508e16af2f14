// Dispatcher: the one way from a listener to the request handlers.
#pragma once

#include <utility>
#include <vector>

#include "base/metrics.h"
#include "broker/api/access_rules.h"
#include "broker/api/admin.h"
#include "broker/api/append_queue.h"
#include "broker/api/transaction_gate.h"
#include "broker/catalog/catalog.h"
#include "broker/cluster/founding.h"
#include "broker/cluster/leader_transfers.h"
#include "broker/common/broker_state.h"
#include "broker/common/turn.h"
#include "broker/compaction/compactor.h"
#include "broker/controller/control_plane.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/transaction_coordinator.h"
#include "broker/partition/fetch.h"
#include "broker/partition/list_offsets.h"
#include "broker/partition/produce.h"
#include "broker/partition/retention.h"
#include "broker/partition/time_lookups.h"
#include "broker/replication/peers.h"

namespace strandlog::broker {

/// Every client request of every protocol passes here. The dispatcher checks the cluster's
/// identity, decides whether this broker may serve the request now, authorizes it, charges the
/// user's quota, and calls the request's handler.
class Dispatcher {
 public:
  /// A longer deadline is reduced to this one.
  static constexpr uint32_t kMaxDeadlineMs = 300'000;

  Dispatcher(const Self& self, const Turn& turn, const BrokerState& broker_state,
             const Catalog& catalog, Metrics& metrics, Founding& founding, ControlPlane& control,
             AppendQueue& appends, Produce& produce, Fetch& fetch, ListOffsets& list_offsets,
             TimeLookups& time_lookups, Retention& retention, Groups& groups, Admin& admin,
             LeaderTransfers& transfers, const PartitionLocator& locator, Security& security,
             Compactor& compactor, TransactionCoordinator& transactions,
             TransactionGate& transaction_gate)
      : self_(self),
        turn_(turn),
        broker_state_(broker_state),
        catalog_(catalog),
        metrics_(metrics),
        founding_(founding),
        control_(control),
        appends_(appends),
        produce_(produce),
        fetch_(fetch),
        list_offsets_(list_offsets),
        time_lookups_(time_lookups),
        retention_(retention),
        groups_(groups),
        admin_(admin),
        transfers_(transfers),
        locator_(locator),
        security_(security),
        compactor_(compactor),
        transactions_(transactions),
        transaction_gate_(transaction_gate) {}

  /// `frames` are the record batches of a produce. The response may reach `to` during the call.
  void dispatch(const ReplyTo& to, wire::Request request, const std::vector<Bytes>& frames);
  /// For what a protocol reads without a native request, and for its own error codes. kDenied.
  Result<void> authorize(const Principal& principal, const Access& access) const {
    return security_.authorizer.require(principal, access);
  }
  /// For a protocol whose producers must wait instead of getting kBusy.
  bool is_backlogged(const wire::TopicPartition& where) const {
    return appends_.is_backlogged(where);
  }
  /// Like dispatch(), for a request of Kafka's classic group protocol, which has no native form.
  template <class Request>
  void dispatch_classic(const Principal& principal, const Request& request,
                        const KafkaClient& client, KafkaReply<Request> reply) {
    ++metrics_.counters["requests_total"];
    if (!check_in_cluster().ok() || catalog_.feature_level() < kLevelKafka) {
      return reply({.error = kafka::ErrorCode::kCoordinatorNotAvailable});
    }
    if (!authorize(principal, Access::group(security::Operation::kRead, request.group)).ok())
      return reply({.error = kafka::ErrorCode::kGroupAuthorizationFailed});
    groups_.handle(request, client, std::move(reply));
  }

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
  /// These two return false if they have responded.
  bool authorize(PendingRequest& request) {
    return apply_access_rules(security_, catalog_, locator_, request);
  }
  bool apply_quota(PendingRequest& request);

  // One overload per alternative of wire::RequestBody. There is no template among them, so a
  // request type without a handler does not compile.
  void route(const Call& call, const wire::MetadataRequest& request);
  void route(const Call& call, wire::ProduceRequest& request);
  void route(const Call& call, const wire::FetchRequest& request);
  void route(const Call& call, const wire::ListOffsetsRequest& request);
  void route(const Call& call, const wire::OffsetsForTimesRequest& request);
  void route(const Call& call, const wire::SetLogStartRequest& request);
  void route(const Call& call, const wire::ProducerIdRequest& request);
  void route(const Call& call, const wire::TrimRequest& request);
  void route(const Call& call, const wire::CreateTopicRequest& request);
  void route(const Call& call, const wire::AlterTopicRequest& request);
  void route(const Call& call, const wire::DeleteTopicRequest& request);
  void route(const Call& call, const wire::WantBrokerRequest& request);
  void route(const Call& call, const wire::MoveReplicaRequest& request);
  void route(const Call& call, const wire::CancelMoveRequest& request);
  void route(const Call& call, const wire::ReassignRequest& request);
  void route(const Call& call, const wire::BalanceRequest& request);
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
  void route(const Call& call, const wire::FoundRequest& request);
  void route(const Call& call, const wire::AlterAccessRequest& request);
  void route(const Call& call, const wire::DescribeAccessRequest& request);
  void route(const Call& call, const wire::CompactRequest& request);
  void route(const Call& call, const wire::TransactionRequest& request);
  void route(const Call& call, const wire::WriteMarkersRequest& request);
  void route(const Call& call, const wire::DescribeTransactionsRequest& request);

  const Self& self_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  const Catalog& catalog_;
  Metrics& metrics_;
  Founding& founding_;
  ControlPlane& control_;
  AppendQueue& appends_;
  Produce& produce_;
  Fetch& fetch_;
  ListOffsets& list_offsets_;
  TimeLookups& time_lookups_;
  Retention& retention_;
  Groups& groups_;
  Admin& admin_;
  LeaderTransfers& transfers_;
  const PartitionLocator& locator_;
  Security& security_;
  Compactor& compactor_;
  TransactionCoordinator& transactions_;
  TransactionGate& transaction_gate_;
};

}  // namespace strandlog::broker
