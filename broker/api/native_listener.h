// NativeListener: the Cap'n Proto client protocol, between the Transport and the Dispatcher.
#pragma once

#include <map>
#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "broker/api/dispatcher.h"
#include "broker/common/broker_state.h"
#include "broker/common/client_activity.h"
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
  void count_dropped(LinkId link);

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
        transport_(transport),
        metrics_(metrics),
        security_(security),
        dispatcher_(dispatcher),
        responder_(turn, broker_state, transport, metrics) {}

  /// A message from the client port. A malformed one gets an error response.
  void on_message(const NetEvent& event);
  /// Responds with an error, and reads no more of the message than its request ID.
  void refuse(const NetEvent& event, Code code, const std::string& why);
  /// Fills the page with the connections after this one. Returns the last of a full page, or else
  /// 0.
  uint64_t list_connections(uint64_t after, std::vector<wire::Connection>& page);

 private:
  struct Client {
    ClientActivity activity;
    std::string user = {};
  };

  void note_request(const ReplyTo& to, const std::string& client_id);

  const Turn& turn_;
  Transport& transport_;
  Metrics& metrics_;
  Security& security_;
  Dispatcher& dispatcher_;
  NativeResponder responder_;
  std::map<LinkId, Client> clients_;
  LinkId checked_;  ///< the last client that was checked for a closed connection
};

}  // namespace strandlog::broker
