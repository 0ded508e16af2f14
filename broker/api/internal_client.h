// InternalClient: requests that a broker makes itself, to any broker of its cluster.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "broker/api/dispatcher.h"
#include "broker/api/forwarder.h"
#include "broker/common/outbox.h"

namespace strandlog::broker {

/// The result of a native request. `answer` is empty if there is an error.
template <class Answer>
struct Outcome {
  std::optional<wire::WireError> error;
  Answer answer;
  std::vector<Bytes> records;
};

/// Every request passes the receiving broker's Dispatcher.
class InternalClient : private Responder {
 public:
  using Callback = std::function<void(Outcome<wire::AnswerBody>)>;

  InternalClient(const Self& self, Dispatcher& dispatcher, Forwarder& forwarder)
      : self_(self), dispatcher_(dispatcher), forwarder_(forwarder) {}

  /// Broker 0 means this one. `done` runs once, perhaps during the call, and must not send.
  void send(const Principal& principal, BrokerId broker, wire::RequestBody body,
            uint32_t deadline_ms, Callback done = {}) {
    const ReplyTo to{this, {}, ++last_id_, principal};
    if (done) waiting_[to.request] = std::move(done);
    wire::Request request;
    request.deadline_ms = deadline_ms;
    request.body = std::move(body);
    if (broker == BrokerId{} || broker == self_.address.broker) {
      dispatcher_.dispatch(to, std::move(request), {});
    } else {
      forwarder_.forward(broker, to, std::move(request));
    }
  }
  /// Sends them with the broker's own rights.
  void send_all(RequestOutbox requests) {
    constexpr uint32_t kDeadlineMs = 5000;
    for (OutgoingRequest& request : requests) {
      Callback done;
      if (request.done) {
        done = [inner = std::move(request.done)](Outcome<wire::AnswerBody> outcome) {
          inner({std::move(outcome.error), std::move(outcome.answer)});
        };
      }
      send(Principal::broker(), request.broker, std::move(request.body), kDeadlineMs,
           std::move(done));
    }
  }

 private:
  void respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) override {
    if (auto node = waiting_.extract(to.request))
      node.mapped()({std::nullopt, std::move(body), std::move(records)});
  }
  void fail(const ReplyTo& to, wire::WireError error) override {
    if (auto node = waiting_.extract(to.request)) node.mapped()({std::move(error), {}, {}});
  }

  const Self& self_;
  Dispatcher& dispatcher_;
  Forwarder& forwarder_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, Callback> waiting_;
};

}  // namespace strandlog::broker
