// Backend: the broker as the Kafka adapters see it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "broker/api/dispatcher.h"
#include "broker/api/forwarder.h"
#include "broker/api/internal_client.h"
#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/controller/control_plane.h"
#include "broker/kafka/scheduler.h"
#include "broker/kafka/task.h"

namespace strandlog::broker {

/// An adapter reads the catalog to turn names into IDs. Everything else is a typed request through
/// the Dispatcher, exactly as for a native client.
class Backend : private Responder {
 public:
  Backend(const BrokerConfig& config, const Turn& turn, const BrokerState& broker_state,
          Random& random, const Catalog& catalog, Metrics& metrics, ControlPlane& control,
          Dispatcher& dispatcher, Forwarder& forwarder)
      : config_(config),
        turn_(turn),
        broker_state_(broker_state),
        random_(random),
        catalog_(catalog),
        metrics_(metrics),
        control_(control),
        dispatcher_(dispatcher),
        forwarder_(forwarder) {}

  const BrokerConfig& config() const { return config_; }
  const Catalog& catalog() const { return catalog_; }
  Metrics& metrics() { return metrics_; }
  Scheduler& scheduler() { return scheduler_; }
  Time now() const { return turn_.now; }
  /// Kafka's request timeout as a deadline. Zero or less means 30 s.
  Time deadline_after(int32_t timeout_ms) const;
  /// The broker is in a cluster whose feature level allows Kafka requests.
  bool is_ready() const;
  std::string new_id() { return random_.uuid<GroupId>().text(); }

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
  bool has_controller() const { return control_.leader() != nullptr; }
  /// Has no deadline of its own: the group's timeouts bound the wait.
  template <class Request>
  Task<typename Request::Response> call_classic(Request request, KafkaClient client) {
    Scheduler::Pending<typename Request::Response> response(scheduler_, Time{INT64_MAX});
    dispatcher_.dispatch_classic(request, client, response.resolver());
    auto received = co_await response;
    co_return std::move(*received);
  }

  /// Waits a moment before a retry. False, at once, if the deadline has passed.
  Task<bool> pause(Time deadline);
  /// Waits until this broker's catalog has applied `index`. False at the deadline.
  Task<bool> wait_for_catalog(uint64_t index, Time deadline);

 private:
  using Untyped = Outcome<wire::AnswerBody>;

  /// Forgets the request when the coroutine ends or is cancelled.
  class Registration {
   public:
    explicit Registration(Backend& backend) : backend_(backend), id_(++backend.last_request_) {}
    ~Registration() { backend_.waiting_.erase(id_); }
    uint64_t id() const { return id_; }

   private:
    Backend& backend_;
    uint64_t id_;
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
  void respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) override;
  void fail(const ReplyTo& to, wire::WireError error) override;

  const BrokerConfig& config_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  Random& random_;
  const Catalog& catalog_;
  Metrics& metrics_;
  ControlPlane& control_;
  Dispatcher& dispatcher_;
  Forwarder& forwarder_;
  Scheduler scheduler_;
  uint64_t last_request_ = 0;
  Time counted_turn_;
  size_t immediate_calls_ = 0;  ///< in that turn
  std::map<uint64_t, std::function<void(Untyped)>> waiting_;
};

}  // namespace strandlog::broker
