// NativeListener: the Cap'n Proto client protocol, between the Transport and the Dispatcher.
#pragma once

#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "broker/api/dispatcher.h"
#include "broker/common/broker_state.h"
#include "broker/common/responder.h"

namespace strandlog::broker {

/// If the link's queue is full, a response with records becomes kBusy, and any other is dropped.
class NativeResponder : public Responder {
 public:
  NativeResponder(const Turn& turn, const BrokerState& broker_state, Transport& transport,
                  Metrics& metrics)
      : turn_(turn), broker_state_(broker_state), transport_(transport), metrics_(metrics) {}

  void respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) override;
  void fail(const ReplyTo& to, wire::WireError error) override;

 private:
  const Turn& turn_;
  const BrokerState& broker_state_;
  Transport& transport_;
  Metrics& metrics_;
};

class NativeListener {
 public:
  NativeListener(const Turn& turn, const BrokerState& broker_state, Transport& transport,
                 Metrics& metrics, Security& security, Dispatcher& dispatcher)
      : turn_(turn),
        metrics_(metrics),
        security_(security),
        dispatcher_(dispatcher),
        responder_(turn, broker_state, transport, metrics) {}

  /// A message from the client port. A malformed one gets an error response.
  void on_message(const NetEvent& event);

 private:
  const Turn& turn_;
  Metrics& metrics_;
  Security& security_;
  Dispatcher& dispatcher_;
  NativeResponder responder_;
};

}  // namespace strandlog::broker
