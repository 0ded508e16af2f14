#include "broker/api/dispatcher.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/api/admin.h"
#include "broker/api/coordinators.h"
#include "broker/api/describe_access.h"
#include "broker/api/describe_settings.h"
#include "broker/api/partition_services.h"
#include "broker/api/request_traits.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/counters.h"
#include "broker/controller/cluster_services.h"

namespace strandlog::broker {
namespace {

// A consumer that found no committed offset would start over, and a new topic could take a name.
bool waits_for_restore(const wire::RequestBody& body) {
  const auto is_one_of = [&]<class... Request>(const std::tuple<Request...>*) {
    return (std::holds_alternative<Request>(body) || ...);
  };
  using Waiting =
      std::tuple<wire::CreateTopicRequest, wire::GroupHeartbeatRequest, wire::CommitOffsetsRequest,
                 wire::DescribeGroupsRequest, wire::QueueHeartbeatRequest, wire::AlterQueueRequest,
                 wire::ProducerIdRequest, wire::TransactionRequest, wire::LinkRequest>;
  return is_one_of(static_cast<const Waiting*>(nullptr));
}

// The state of a restore point would undo these changes.
bool waits_for_recovery(const wire::RequestBody& body) {
  return waits_for_restore(body) || std::holds_alternative<wire::AlterTopicRequest>(body) ||
         std::holds_alternative<wire::DeleteTopicRequest>(body) ||
         std::holds_alternative<wire::UndeleteTopicRequest>(body) ||
         std::holds_alternative<wire::ChangeConfigs>(body) ||
         std::holds_alternative<wire::ChangeLink>(body) ||
         std::holds_alternative<wire::AlterAccessRequest>(body);
}

bool reaches_records(const wire::RequestBody& body) {
  return std::holds_alternative<wire::ProduceRequest>(body) ||
         std::holds_alternative<wire::FetchRequest>(body) ||
         std::holds_alternative<wire::ReadKeysRequest>(body) ||
         std::holds_alternative<wire::QueueFetchRequest>(body);
}

// What shows the state of old data, reads one replica's copy, or recovers the catalog.
bool is_served_below_floor(const wire::RequestBody& body) {
  using Action = wire::BackupRequest::Action;
  if (const auto* fetch = std::get_if<wire::FetchRequest>(&body)) return fetch->of_copy;
  if (const auto* write_off = std::get_if<wire::WriteOffRequest>(&body))
    return write_off->where == kCatalogPartition;
  if (const auto* backup = std::get_if<wire::BackupRequest>(&body))
    return backup->action == Action::kPlanRecovery ||
           (backup->action == Action::kRecover && backup->dry_run);
  return std::holds_alternative<wire::MetadataRequest>(body) ||
         std::holds_alternative<wire::DescribePartitionsRequest>(body) ||
         std::holds_alternative<wire::BackupStepRequest>(body);
}

}  // namespace

Dispatcher::Dispatcher(const ShardContext& context, Security& security, Admin& admin,
                       ClusterServices& cluster, PartitionServices& partitions,
                       Coordinators& coordinators)
    : config_(context.config),
      self_(context.self),
      turn_(context.turn),
      broker_state_(context.broker_state),
      catalog_(context.catalog),
      requests_total_(context.metrics.counters[counter_name("requests_total")]),
      locator_(context.locator),
      security_(security),
      admin_(admin),
      cluster_(cluster),
      partitions_(partitions),
      coordinators_(coordinators) {}

bool Dispatcher::is_backlogged(const wire::TopicPartition& where) const {
  return partitions_.appends.is_backlogged(where);
}

FetchScope Dispatcher::scope_of(const Principal& principal) const {
  return {catalog_.serving_version(), principal.name, principal.host,
          security_.authorizer.basis_for(principal)};
}

bool Dispatcher::has_fetch_session(const Principal& principal, uint64_t session) const {
  return partitions_.fetch.sessions().has(session, scope_of(principal));
}

bool Dispatcher::has_queue_session(const Principal& principal, uint64_t session) const {
  return partitions_.queues->has_session(session, scope_of(principal));
}

void Dispatcher::close_fetch_session(uint64_t session) {
  partitions_.fetch.sessions().close(session);
}

const wire::LeaderNotice* Dispatcher::controller() const {
  const CatalogFollower& follower = cluster_.control.follower();
  return follower.begun() ? locator().serving_leader_of(follower.group()) : nullptr;
}

void Dispatcher::dispatch(const ReplyTo& to, wire::Request request,
                          const std::vector<Bytes>& frames) {
  Result<void> allowed = check_identity(request);
  if (allowed.ok()) {
    ++requests_total_;
    allowed = admit(request.body, to.principal);
  }
  if (!allowed.ok()) return to.fail(allowed.error().code, allowed.error().text);
  const auto serve = [&](const ReplyTo& reply_to, wire::RequestBody& body,
                         const std::vector<Bytes>& batches) {
    const Call call{reply_to, std::min(request.deadline_ms, kMaxDeadlineMs), batches};
    std::visit([&](auto& typed) { route(call, typed); }, body);
  };
  const bool has_rules =
      security_.settings.is_on() && to.principal.kind != Principal::Kind::kBroker;
  if (!has_rules && !(to.principal.client_id && catalog_.configs().has_client_quotas()))
    return serve(to, request.body, frames);
  PendingRequest pending{to, std::move(request.body), frames};
  if ((!has_rules || authorize(pending)) && apply_quota(pending))
    serve(pending.to, pending.body, pending.frames);
}

template <class Request>
void Dispatcher::dispatch_classic(const Principal& principal, const Request& request,
                                  const KafkaClient& client, KafkaReply<Request> reply) {
  ++requests_total_;
  if (!check_in_cluster().ok() || broker_state_.is_below_floor || !catalog_.founding() ||
      is_cluster_being_restored(catalog_) || catalog_.awaits_recovery()) {
    return reply({.error = kafka::ErrorCode::kCoordinatorNotAvailable});
  }
  if (!authorize(principal, Access::group(security::Operation::kRead, request.group)).ok())
    return reply({.error = kafka::ErrorCode::kGroupAuthorizationFailed});
  coordinators_.groups.handle(request, client, std::move(reply));
}

template void Dispatcher::dispatch_classic(const Principal&, const kafka::JoinGroupRequest&,
                                           const KafkaClient&, KafkaReply<kafka::JoinGroupRequest>);
template void Dispatcher::dispatch_classic(const Principal&, const kafka::SyncGroupRequest&,
                                           const KafkaClient&, KafkaReply<kafka::SyncGroupRequest>);
template void Dispatcher::dispatch_classic(const Principal&, const kafka::HeartbeatRequest&,
                                           const KafkaClient&, KafkaReply<kafka::HeartbeatRequest>);
template void Dispatcher::dispatch_classic(const Principal&, const kafka::LeaveGroupRequest&,
                                           const KafkaClient&,
                                           KafkaReply<kafka::LeaveGroupRequest>);

// A Kafka connection stops reading while its user is throttled. ZeroMQ cannot do that for one
// client, so a native client that ignores the throttle time gets errors.
bool Dispatcher::apply_quota(PendingRequest& request) {
  const auto* produce = std::get_if<wire::ProduceRequest>(&request.body);
  uint32_t* fetch_bytes = nullptr;
  if (auto* fetch = std::get_if<wire::FetchRequest>(&request.body)) fetch_bytes = &fetch->max_bytes;
  // Acknowledgements alone are never throttled.
  if (auto* jobs = std::get_if<wire::QueueFetchRequest>(&request.body);
      jobs && jobs->max_records > 0)
    fetch_bytes = &jobs->max_bytes;
  const Traffic traffic = produce ? Traffic::kProduce : Traffic::kFetch;
  const Principal& principal = request.to.principal;
  Quotas& quotas = security_.quotas;
  const bool reads_keys = std::holds_alternative<wire::ReadKeysRequest>(request.body);
  const auto limit = produce || fetch_bytes || reads_keys
                         ? quotas.bytes_per_second(principal, traffic)
                         : std::nullopt;
  if (!limit) return true;
  request.to.add_filter([&quotas, principal, traffic](PendingResponse& response) {
    if (!response.records.empty()) quotas.charge(principal, traffic, total_bytes(response.records));
    response.throttle_ms = quotas.throttle_ms(principal, traffic);
  });
  if (!principal.is_via_broker && !quotas.admit(principal, traffic, request.to.link)) {
    const wire::WireError busy{Code::kBusy,
                               "user " + principal.name + " exceeds its quota of " +
                                   std::to_string(*limit) + " bytes per second: retry",
                               {},
                               {}};
    if (produce && produce->items.size() <= wire::kMaxBlobFrames) {
      partitions_.produce.refuse(request.to, *produce, request.frames, busy);
    } else {
      request.to.fail(busy);
    }
    return false;
  }
  if (produce) quotas.charge(principal, traffic, total_bytes(request.frames));
  if (fetch_bytes) *fetch_bytes = static_cast<uint32_t>(std::min<uint64_t>(*fetch_bytes, *limit));
  return true;
}

Result<void> Dispatcher::check_identity(const wire::Request& request) const {
  const ClusterId& cluster = broker_state_.cluster;
  if (!request.cluster.is_nil() && request.cluster != cluster) {
    // A broker with a new disk knows no cluster for a moment. Its clients try other brokers.
    if (cluster.is_nil()) {
      return Error{Code::kStale, "this broker has not joined a cluster yet: try another broker"};
    }
    return Error{Code::kWrongIdentity, "this broker belongs to cluster " + cluster.text() +
                                           ", not " + request.cluster.text()};
  }
  if (request.minimum_catalog_index > catalog_.applied().value) {
    return Error{Code::kStale, "this broker's catalog is at index " +
                                   std::to_string(catalog_.applied().value) +
                                   ", but the request needs " +
                                   std::to_string(request.minimum_catalog_index) + ": retry"};
  }
  return {};
}

Result<void> Dispatcher::admit(const wire::RequestBody& body, const Principal& principal) const {
  const RequestTraits traits = traits_of(body);
  if (traits.needs == RequestTraits::Needs::kNothing) return {};
  const auto* markers = std::get_if<wire::WriteMarkersRequest>(&body);
  const bool is_operators_abort =
      markers && markers->serial == 0 && !markers->commits && markers->group.empty();
  if (!traits.refusal_for_clients.empty() && !principal.is_via_broker && !is_operators_abort)
    return Error{Code::kDenied, std::string(traits.refusal_for_clients)};
  if (traits.needs == RequestTraits::Needs::kSecurity && !security_.settings.is_on()) {
    return Error{Code::kUnsupported, "security is off on " + name_of(self_.address.broker) +
                                         ": see `strandlog help security init`"};
  }
  if (principal.kind != Principal::Kind::kBroker && waits_for_restore(body) &&
      is_cluster_being_restored(catalog_))
    return Error{Code::kNoLeader, "the cluster is being restored: see `strandlog backup status`"};
  // The surviving ACLs may allow what the restore point's have revoked.
  if (principal.kind != Principal::Kind::kBroker && catalog_.awaits_recovery() &&
      (waits_for_recovery(body) ||
       (reaches_records(body) && !security_.authorizer.is_unrestricted(principal))))
    return Error{Code::kNoLeader, "a forced recovery of the catalog is still running: retry"};
  TRY(check_in_cluster());
  if (broker_state_.is_below_floor && !is_served_below_floor(body))
    return Error{Code::kStale, name_of(self_.address.broker) + " is " + admin_.stage().text};
  return {};
}

Result<void> Dispatcher::check_in_cluster() const {
  if (broker_state_.founding != wire::FoundingState::kFounded) {
    if (!broker_state_.quarantined_cluster.is_nil()) {
      return Error{Code::kBlank, name_of(self_.address.broker) +
                                     " is not in a cluster: " + quarantine_advice(broker_state_)};
    }
    return Error{Code::kBlank,
                 "broker " + std::to_string(self_.address.broker.value) +
                     " is not in a cluster yet; if the cluster is not initialized, run: strandlog "
                     "cluster init -s " +
                     self_.address.client_address + ",…"};
  }
  if (broker_state_.awaits_seeds)
    return Error{Code::kStale, "this broker is waiting for its seeds: try another broker"};
  if (turn_.now < broker_state_.waits_until)
    return Error{Code::kStale, "another process has this broker's ID: try another broker"};
  if (!broker_state_.outcast.empty()) {
    return Error{Code::kStale, broker_state_.outcast + ": try another broker"};
  }
  return {};
}

TopicFilter Dispatcher::visible_to(const Principal& principal) const {
  if (security_.authorizer.is_unrestricted(principal)) return {};
  return [&authorizer = security_.authorizer, principal](const std::string& topic) {
    return authorizer.may_see_topic(principal, topic);
  };
}

void Dispatcher::route(const Call& call, const wire::MetadataRequest& request) {
  admin_.handle(call.to, request, call.deadline_ms, visible_to(call.to.principal));
}

void Dispatcher::route(const Call& call, wire::ProduceRequest& request) {
  if (!request.transactional_id.empty())
    return coordinators_.transaction_gate.add(call.to, std::move(request),
                                              turn_.now.plus_ms(call.deadline_ms), call.frames);
  partitions_.appends.add_produce(call.to, std::move(request), turn_.now.plus_ms(call.deadline_ms),
                                  call.frames);
}

void Dispatcher::route(const Call& call, wire::FetchRequest& request) {
  partitions_.fetch.handle(call.to, std::move(request), call.deadline_ms,
                           scope_of(call.to.principal));
}

void Dispatcher::route(const Call& call, const wire::ListOffsetsRequest& request) {
  partitions_.list_offsets.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::OffsetsForTimesRequest& request) {
  partitions_.time_lookups.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::SetLogStartRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ProducerIdRequest& request) {
  partitions_.produce.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::CountRecordsRequest& request) {
  partitions_.record_counts.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, wire::ReadKeysRequest& request) {
  partitions_.key_lookups.handle(call.to, std::move(request), turn_.now.plus_ms(call.deadline_ms));
}

void Dispatcher::route(const Call& call, const wire::ReportKeyChecks& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::TrimRequest& request) {
  wire::SetLogStartRequest starts = partitions_.retention.handle(call.to, request);
  if (!starts.items.empty()) cluster_.control.set_log_starts(std::move(starts));
}

void Dispatcher::route(const Call& call, const wire::CreateTopicRequest& request) {
  cluster_.control.change_topic(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::AlterTopicRequest& request) {
  partitions_.placement_changes.admit(call.to, request, call.deadline_ms,
                                      [this, to = call.to, request, ms = call.deadline_ms] {
                                        cluster_.control.change_topic(to, request, ms);
                                      });
}

void Dispatcher::route(const Call& call, const wire::DeleteTopicRequest& request) {
  cluster_.control.change_topic(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::UndeleteTopicRequest& request) {
  cluster_.control.change_topic(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::WantBrokerRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::MoveReplicaRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::CancelMoveRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ReassignRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::RepairRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::AcceptTimeRequest& request) {
  cluster_.expiry.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::BalanceRequest& request) {
  cluster_.control.balance(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ReportSizesRequest& request) {
  cluster_.control.report_sizes(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::WriteOffRequest& request) {
  if (const CatalogTopic* topic = catalog_.topic(request.where.topic);
      topic && is_being_restored(*topic))
    return call.to.fail(Code::kConflict,
                        "the topic is being restored: delete it, and restore it again");
  cluster_.control.force_recovery(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::TransferLeaderRequest& request) {
  const bool is_accepted = cluster_.transfers.handle(call.to, request, call.deadline_ms);
  if (is_accepted && !request.is_balancing) cluster_.control.hold(request.where);
}

void Dispatcher::route(const Call& call, const wire::GroupHeartbeatRequest& request) {
  const Principal& principal = call.to.principal;
  TopicFilter may_match;
  if (!security_.authorizer.is_unrestricted(principal)) {
    may_match = [&authorizer = security_.authorizer, principal](const std::string& topic) {
      return authorizer.allows(principal, Access::topic(security::Operation::kDescribe, topic));
    };
  }
  coordinators_.groups.handle(call.to, request, call.deadline_ms, may_match);
}

void Dispatcher::route(const Call& call, const wire::CommitOffsetsRequest& request) {
  if (!request.commit.transactional_id.empty())
    return coordinators_.transaction_gate.add(call.to, request,
                                              turn_.now.plus_ms(call.deadline_ms));
  coordinators_.groups.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::DescribeGroupsRequest& request) {
  coordinators_.groups.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::DeleteGroupRequest& request) {
  coordinators_.groups.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::DescribePartitionsRequest& request) {
  admin_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::StatusRequest& request) {
  admin_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::EventsRequest& request) {
  admin_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::ListConnectionsRequest& request) {
  call.to.answer(connections_(request));
}

void Dispatcher::route(const Call& call, const wire::FoundRequest& request) {
  cluster_.founding.handle(call.to, request);
  cluster_.control.join_if_founded(cluster_.founding);
}

void Dispatcher::route(const Call& call, const wire::AlterAccessRequest& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::RestoreState& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ChangeLink& request) {
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ChangeConfigs& request) {
  if (request.entity.kind >= wire::ConfigEntity::Kind::kEndedSessions &&
      call.to.principal.kind != Principal::Kind::kBroker)
    return call.to.fail(Code::kDenied,
                        "only brokers can change sessions, queues, backups or links this way");
  if (request.entity.kind == wire::ConfigEntity::Kind::kGroup &&
      call.to.principal.kind != Principal::Kind::kBroker) {
    if (const auto own = check_queue_not_linked(catalog_, request.entity.name); !own.ok())
      return call.to.fail(own.error().code, own.error().text);
  }
  cluster_.control.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::DescribeSettingsRequest& request) {
  if (!broker_state_.is_registered)
    return call.to.fail(Code::kStale, "this broker is starting: try another broker");
  auto described = describe_settings(catalog_, config_, request, turn_.append_ms());
  if (!described.ok()) return call.to.fail(described.error().code, described.error().text);
  call.to.answer(std::move(*described));
}

void Dispatcher::route(const Call& call, const wire::CompactRequest& request) {
  partitions_.compactor.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::TransactionRequest& request) {
  coordinators_.transactions.handle(call.to, request, turn_.now.plus_ms(call.deadline_ms));
}

void Dispatcher::route(const Call& call, const wire::WriteMarkersRequest& request) {
  if (!request.group.empty()) return coordinators_.groups.handle(call.to, request);
  // Kafka's own request aborts whatever it names.
  if (request.serial == 0 && !request.checks_epoch && !request.orphan)
    return coordinators_.backups->handle(call.to, request);
  partitions_.produce.handle(call.to, request, turn_.now.plus_ms(call.deadline_ms));
}

void Dispatcher::route(const Call& call, const wire::DescribeTransactionsRequest& request) {
  coordinators_.transactions.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::DescribeAccessRequest& request) {
  if (!broker_state_.is_registered)
    return call.to.fail(Code::kStale, "this broker is starting: try another broker");
  call.to.answer(describe_access(catalog_.access(), *security_.settings.keys, request));
}

void Dispatcher::route(const Call& call, wire::QueueFetchRequest& request) {
  const auto has_same_rights = [&authorizer = security_.authorizer, principal = call.to.principal,
                                before = security_.authorizer.basis_for(call.to.principal)] {
    return authorizer.basis_for(principal) == before;
  };
  partitions_.queues->handle(call.to, std::move(request), call.deadline_ms, has_same_rights,
                             scope_of(call.to.principal));
}

void Dispatcher::route(const Call& call, wire::QueueOffsetsRequest& request) {
  partitions_.queues->handle(call.to, std::move(request), call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::QueueHeartbeatRequest& request) {
  coordinators_.queues.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::AlterQueueRequest& request) {
  coordinators_.queues.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::DescribeQueuesRequest& request) {
  coordinators_.queues.handle(call.to, request);
}

void Dispatcher::route(const Call& call, wire::BackupRequest& request) {
  coordinators_.backups->handle(call.to, std::move(request));
}

void Dispatcher::route(const Call& call, wire::BackupStepRequest& request) {
  coordinators_.backups->handle(call.to, std::move(request));
}

void Dispatcher::route(const Call& call, wire::LinkRequest& request) {
  coordinators_.links->handle(call.to, std::move(request));
}

void Dispatcher::route(const Call& call, wire::LinkStepRequest& request) {
  coordinators_.links->handle(call.to, std::move(request));
}

}  // namespace strandlog::broker
