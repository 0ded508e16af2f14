#include "broker/api/dispatcher.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/api/describe_access.h"

namespace strandlog::broker {

void Dispatcher::dispatch(const ReplyTo& to, wire::Request request,
                          const std::vector<Bytes>& frames) {
  Result<void> allowed = check_identity(request);
  if (allowed.ok()) {
    ++metrics_.counters["requests_total"];
    allowed = admit(request.body, to.principal);
  }
  if (!allowed.ok()) return to.fail(allowed.error().code, allowed.error().text);
  const auto serve = [&](const ReplyTo& reply_to, wire::RequestBody& body,
                         const std::vector<Bytes>& batches) {
    const Call call{reply_to, std::min(request.deadline_ms, kMaxDeadlineMs), batches};
    std::visit([&](auto& typed) { route(call, typed); }, body);
  };
  if (!security_.settings.is_on() || to.principal.kind == Principal::Kind::kBroker)
    return serve(to, request.body, frames);
  PendingRequest pending{to, std::move(request.body), frames};
  if (authorize(pending) && apply_quota(pending)) serve(pending.to, pending.body, pending.frames);
}

// A Kafka connection stops reading while its user is throttled. ZeroMQ cannot do that for one
// client, so a native client that ignores the throttle time gets errors.
bool Dispatcher::apply_quota(PendingRequest& request) {
  const auto* produce = std::get_if<wire::ProduceRequest>(&request.body);
  auto* fetch = std::get_if<wire::FetchRequest>(&request.body);
  const Traffic traffic = produce ? Traffic::kProduce : Traffic::kFetch;
  const Principal& principal = request.to.principal;
  Quotas& quotas = security_.quotas;
  const auto limit = produce || fetch ? quotas.bytes_per_second(principal, traffic) : std::nullopt;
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
      produce_.refuse(request.to, *produce, request.frames, busy);
    } else {
      request.to.fail(busy);
    }
    return false;
  }
  if (produce) quotas.charge(principal, traffic, total_bytes(request.frames));
  if (fetch) fetch->max_bytes = static_cast<uint32_t>(std::min<uint64_t>(fetch->max_bytes, *limit));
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
  const bool needs_no_cluster = std::holds_alternative<wire::FoundRequest>(body) ||
                                std::holds_alternative<wire::StatusRequest>(body) ||
                                std::holds_alternative<wire::EventsRequest>(body);
  if (needs_no_cluster) return {};
  if (std::holds_alternative<wire::SetLogStartRequest>(body) && !principal.is_via_broker) {
    return Error{Code::kDenied, "only brokers can set a log's start: send a trim request instead"};
  }
  if (std::holds_alternative<wire::ReportSizesRequest>(body) && !principal.is_via_broker)
    return Error{Code::kDenied, "only brokers can report the sizes of partitions"};
  if (const auto* markers = std::get_if<wire::WriteMarkersRequest>(&body)) {
    const bool is_operators = markers->serial == 0 && !markers->commits && markers->group.empty();
    if (!is_operators && !principal.is_via_broker)
      return Error{Code::kDenied, "only a transaction's coordinator can send its markers"};
  }
  const bool needs_security = std::holds_alternative<wire::AlterAccessRequest>(body) ||
                              std::holds_alternative<wire::DescribeAccessRequest>(body);
  if (needs_security && !security_.settings.is_on()) {
    return Error{Code::kUnsupported, "security is off on " + name_of(self_.address.broker) +
                                         ": see `strandlog help security init`"};
  }
  return check_in_cluster();
}

Result<void> Dispatcher::check_in_cluster() const {
  if (broker_state_.founding != wire::FoundingState::kFounded) {
    return Error{Code::kBlank,
                 "broker " + std::to_string(self_.address.broker.value) +
                     " is not in a cluster yet; if the cluster is not initialized, run: strandlog "
                     "cluster init -s " +
                     self_.address.client_address + ",…"};
  }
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
    return transaction_gate_.add(call.to, std::move(request), turn_.now.plus_ms(call.deadline_ms),
                                 call.frames);
  appends_.add_produce(call.to, std::move(request), turn_.now.plus_ms(call.deadline_ms),
                       call.frames);
}

void Dispatcher::route(const Call& call, const wire::FetchRequest& request) {
  fetch_.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ListOffsetsRequest& request) {
  list_offsets_.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::OffsetsForTimesRequest& request) {
  time_lookups_.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::SetLogStartRequest& request) {
  control_.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ProducerIdRequest& request) {
  produce_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::TrimRequest& request) {
  retention_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::CreateTopicRequest& request) {
  control_.change_topic(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::AlterTopicRequest& request) {
  control_.change_topic(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::DeleteTopicRequest& request) {
  control_.change_topic(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::WantBrokerRequest& request) {
  control_.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::MoveReplicaRequest& request) {
  control_.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::CancelMoveRequest& request) {
  control_.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ReassignRequest& request) {
  control_.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::BalanceRequest& request) {
  control_.balance(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::ReportSizesRequest& request) {
  control_.report_sizes(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::WriteOffRequest& request) {
  control_.force_recovery(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::TransferLeaderRequest& request) {
  const bool is_accepted = transfers_.handle(call.to, request, call.deadline_ms);
  if (is_accepted && !request.is_balancing) control_.hold(request.where);
}

void Dispatcher::route(const Call& call, const wire::GroupHeartbeatRequest& request) {
  const Principal& principal = call.to.principal;
  TopicFilter may_match;
  if (!security_.authorizer.is_unrestricted(principal)) {
    may_match = [&authorizer = security_.authorizer, principal](const std::string& topic) {
      return authorizer.allows(principal, Access::topic(security::Operation::kDescribe, topic));
    };
  }
  groups_.handle(call.to, request, call.deadline_ms, may_match);
}

void Dispatcher::route(const Call& call, const wire::CommitOffsetsRequest& request) {
  if (!request.commit.transactional_id.empty())
    return transaction_gate_.add(call.to, request, turn_.now.plus_ms(call.deadline_ms));
  groups_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::DescribeGroupsRequest& request) {
  groups_.handle(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::DeleteGroupRequest& request) {
  groups_.handle(call.to, request);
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

void Dispatcher::route(const Call& call, const wire::FoundRequest& request) {
  founding_.handle(call.to, request);
  control_.join_if_founded(founding_);
}

void Dispatcher::route(const Call& call, const wire::AlterAccessRequest& request) {
  control_.operate(call.to, request, call.deadline_ms);
}

void Dispatcher::route(const Call& call, const wire::CompactRequest& request) {
  compactor_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::TransactionRequest& request) {
  transactions_.handle(call.to, request, turn_.now.plus_ms(call.deadline_ms));
}

void Dispatcher::route(const Call& call, const wire::WriteMarkersRequest& request) {
  if (!request.group.empty()) return groups_.handle(call.to, request);
  produce_.handle(call.to, request, turn_.now.plus_ms(call.deadline_ms));
}

void Dispatcher::route(const Call& call, const wire::DescribeTransactionsRequest& request) {
  transactions_.handle(call.to, request);
}

void Dispatcher::route(const Call& call, const wire::DescribeAccessRequest& request) {
  if (!broker_state_.is_registered)
    return call.to.fail(Code::kStale, "this broker is starting: try another broker");
  call.to.answer(describe_access(catalog_.access(), *security_.settings.keys, request));
}

}  // namespace strandlog::broker
