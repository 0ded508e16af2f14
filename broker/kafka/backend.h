// Backend: the broker as the Kafka adapters see it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "broker/api/dispatcher.h"
#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/internal_client.h"
#include "broker/common/kafka_errors.h"
#include "broker/common/scheduler.h"
#include "broker/common/task.h"
#include "broker/common/turn.h"
#include "broker/kafka/fetch_session.h"
#include "broker/kafka/late_requests.h"
#include "broker/kafka/share_sessions.h"
#include "broker/view/router.h"

namespace strandlog::broker {

/// An adapter reads the catalog to turn names into IDs. Everything else is a typed request through
/// the Dispatcher, exactly as for a native client.
///
/// Each connection has a copy with its own principal. The original has the broker's rights.
class Backend {
 public:
  Backend(const BrokerConfig& config, const Turn& turn, const BrokerState& broker_state,
          Random& random, const Catalog& catalog, Metrics& metrics, Dispatcher& dispatcher,
          InternalClient& client, const Router& router, Security& security,
          const PeerHealth& health, Conditions& conditions)
      : config_(config),
        turn_(turn),
        broker_state_(broker_state),
        random_(random),
        catalog_(catalog),
        metrics_(metrics),
        dispatcher_(dispatcher),
        client_(client),
        router_(router),
        security_(security),
        health_(health),
        conditions_(conditions) {}

  const Principal& principal() const { return principal_; }
  void set_principal(Principal principal) { principal_ = std::move(principal); }
  void set_client_id(std::string id) { principal_.client_id = std::move(id); }
  /// The place of the connection's listener in KafkaConfig::listeners.
  size_t listener() const { return listener_; }
  void set_listener(size_t place) { listener_ = place; }
  /// As the connection's ApiVersions request has said.
  bool is_java_client() const { return is_java_client_; }
  void set_software(std::string_view name) { is_java_client_ = name == "apache-kafka-java"; }
  Security& security() const { return security_; }
  Result<void> authorize(const Access& access) const {
    return dispatcher_.authorize(principal_, access);
  }

  const BrokerConfig& config() const { return config_; }
  const Catalog& catalog() const { return catalog_; }
  SettingMap settings_of(const CatalogTopic& topic) const {
    return catalog_.settings_of(topic, config_.id);
  }
  const PeerHealth& health() const { return health_; }
  Conditions& conditions() { return conditions_; }
  LateRequests& late_requests() { return calls_->late_requests; }
  KafkaFetchSession::Pool& fetch_sessions() { return calls_->fetch_sessions; }
  ShareSessions& share_sessions() { return calls_->share_sessions; }
  Metrics& metrics() { return metrics_; }
  Scheduler& scheduler() { return calls_->scheduler; }
  Time now() const { return turn_.now; }
  int64_t wall_ms() const { return turn_.wall_ms; }
  /// Kafka's request timeout as a deadline. Zero or less means 30 s.
  Time deadline_after(int32_t timeout_ms) const;
  /// The broker is in a cluster whose feature level allows Kafka requests, and knows its users.
  bool is_ready() const;
  std::string new_id() { return random_.uuid<GroupId>().text(); }

  /// With the connection's rights.
  Router router() { return router_.on(scheduler()).as(principal_); }
  /// It retries until the deadline.
  RouteLimits limits_until(Time deadline) const {
    const int64_t left_ms = std::max<int64_t>(deadline.us - turn_.now.us, 0) / 1000;
    return {left_ms, left_ms};
  }
  /// Sends the request to this broker.
  template <class Answer>
  Task<Outcome<Answer>> call(wire::RequestBody body, Time deadline,
                             std::vector<Bytes> frames = {}) {
    return typed<Answer>(send(config_.id, std::move(body), deadline, std::move(frames)));
  }
  /// Sends the request to any broker.
  template <class Answer>
  Task<Outcome<Answer>> call_broker(BrokerId broker, wire::RequestBody body, Time deadline) {
    return typed<Answer>(send(broker, std::move(body), deadline, {}));
  }
  /// Sends the request to the controller, and again while the controller changes.
  template <class Answer>
  Task<Outcome<Answer>> call_controller(wire::RequestBody body, Time deadline) {
    return typed<Answer>(send_to_controller(std::move(body), deadline));
  }
  bool is_backlogged(const wire::TopicPartition& where) const {
    return dispatcher_.is_backlogged(where);
  }
  /// Of FetchSessions: whether the principal's next request would continue it.
  bool has_fetch_session(uint64_t id) const {
    return dispatcher_.has_fetch_session(principal_, id);
  }
  bool has_queue_session(uint64_t id) const {
    return dispatcher_.has_queue_session(principal_, id);
  }
  void close_fetch_session(uint64_t id) { dispatcher_.close_fetch_session(id); }
  bool has_controller() const { return dispatcher_.controller() != nullptr; }
  /// This broker has lost peers and the controller. It cannot tell whether the others are down, or
  /// are working without it.
  bool may_be_cut_off() const;
  /// Has no deadline of its own: the group's timeouts bound the wait.
  template <class Request>
  Task<typename Request::Response> call_classic(Request request, KafkaClient client) {
    Scheduler::Pending<typename Request::Response> response(scheduler(), Time{INT64_MAX});
    dispatcher_.dispatch_classic(principal_, request, client, response.resolver());
    auto received = co_await response;
    co_return std::move(*received);
  }

  /// Waits a moment before a retry. False, at once, if the deadline has passed.
  Task<bool> pause(Time deadline);
  /// Waits until this broker's catalog has applied `index`. False at the deadline.
  Task<bool> wait_for_catalog(uint64_t index, Time deadline);
  /// Sends a change of users, ACLs, quotas or dynamic configs to the controller, and waits until
  /// the reachable brokers have applied it.
  Task<std::optional<wire::WireError>> alter_everywhere(wire::RequestBody request);
  Task<std::optional<wire::WireError>> alter_access(wire::ChangeAccess change) {
    return alter_everywhere(wire::AlterAccessRequest{std::move(change)});
  }

 private:
  using Untyped = InternalClient::Response;

  /// What the copies share.
  struct Calls {
    explicit Calls(InternalClient& client) : share_sessions(client) {}
    ShareSessions share_sessions;
    Scheduler scheduler;
    LateRequests late_requests;
    KafkaFetchSession::Pool fetch_sessions;
    Time counted_turn;
    size_t immediate_calls = 0;  ///< in that turn
  };

  template <class Answer>
  static Task<Outcome<Answer>> typed(Task<Untyped> task) {
    Untyped untyped = co_await task;
    Outcome<Answer> outcome;
    outcome.error = std::move(untyped.error);
    outcome.records = std::move(untyped.records);
    if (auto* answer = std::get_if<Answer>(&untyped.answer)) {
      outcome.answer = std::move(*answer);
    } else if (!outcome.error) {
      outcome.error = wire::WireError{Code::kInternal, "the response has another type", {}, {}};
    }
    co_return outcome;
  }
  Task<Untyped> send(BrokerId broker, wire::RequestBody body, Time deadline,
                     std::vector<Bytes> frames);
  Task<Untyped> send_to_controller(wire::RequestBody body, Time deadline);
  /// Counts a response that has come in the turn of its request.
  bool has_used_up_turn();
  Task<bool> next_turn();

  const BrokerConfig& config_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  Random& random_;
  const Catalog& catalog_;
  Metrics& metrics_;
  Dispatcher& dispatcher_;
  InternalClient& client_;
  const Router& router_;
  Security& security_;
  const PeerHealth& health_;
  Conditions& conditions_;
  Principal principal_ = Principal::broker();
  size_t listener_ = 0;
  bool is_java_client_ = false;
  std::shared_ptr<Calls> calls_ = std::make_shared<Calls>(client_);
};

}  // namespace strandlog::broker
