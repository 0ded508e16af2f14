// Forwarder: carries a request to another broker, and its response back, on the peer links.
#pragma once

#include <map>
#include <vector>

#include "broker/api/dispatcher.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Kafka clients send topic changes to any broker, but only the controller can make them. The other
/// broker passes the request through its own Dispatcher, for the same principal.
class Forwarder : private Responder {
 public:
  static constexpr size_t kMaxWaiting = 10'000;
  /// Of an encoded request or response.
  static constexpr size_t kMaxBytes = 3u << 20;

  Forwarder(const Self& self, const Turn& turn, Peers& peers, const PeerHealth& health,
            Dispatcher& dispatcher)
      : turn_(turn),
        peers_(peers),
        health_(health),
        dispatcher_(dispatcher),
        last_id_(self.boot_id.value) {}

  /// Fails `to` with kTimeout at the deadline, and with kStale if `broker` becomes unreachable. The
  /// request may have taken effect in both cases.
  void forward(BrokerId broker, const ReplyTo& to, wire::Request request,
               const std::vector<Bytes>& frames = {});
  /// A message that the PeerGate has admitted.
  void on_message(const wire::PeerMessage& message);
  /// Takes only the response to a survey, from a broker that the applied catalog does not know.
  void on_stranger(const wire::PeerMessage& message) { take_response(message, true); }
  void expire();

 private:
  struct Waiting {
    ReplyTo to;
    BrokerId broker;
    Time deadline;
    bool asks_stranger = false;
  };

  void take_response(const wire::PeerMessage& message, bool is_from_stranger);
  void respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) override;
  void fail(const ReplyTo& to, wire::WireError error) override;

  const Turn& turn_;
  Peers& peers_;
  const PeerHealth& health_;
  Dispatcher& dispatcher_;
  uint64_t last_id_;  ///< begins at a random number, so that an earlier process's IDs do not match
  std::map<uint64_t, Waiting> waiting_;
};

}  // namespace strandlog::broker
