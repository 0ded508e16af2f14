// ZapHandler: admits the connections of CURVE listeners and of private ones (ZeroMQ RFC 27).
#pragma once

#include <functional>

#include "wire/zmq_socket.h"

namespace strandlog::wire {

/// What CURVE adds to each frame.
constexpr size_t kCurveFrameOverhead = 33;

/// One per context, on the transport's thread. Handshakes wait until serve() has run.
class ZapHandler {
 public:
  /// Checks the users of a private listener's new connections; see ConnectionVerdicts::check().
  using CheckUsers = std::function<uint64_t(ListenerKind)>;

  /// Throws zmq::error_t.
  ZapHandler(zmq::context_t& context, const CurveOptions& options, CheckUsers check_users);

  Source& source() { return source_; }
  /// Responds to a bounded number of requests.
  void serve();

  /// Must precede the bind, or the port would be plaintext. Throws zmq::error_t.
  static void protect(zmq::socket_t& listener, ListenerKind kind, const security::SecretKey& key);
  /// Makes the handshakes of a plaintext listener wait for this handler. It must precede the bind.
  static void make_private(zmq::socket_t& listener, ListenerKind kind);
  /// From a frame of such a listener: the number that CheckUsers has given its connection, or 0.
  static uint64_t check_number_of(zmq::message_t& frame);
  /// Sets the event's key and host from a frame of a protected listener, other than the routing
  /// frame. False if this handler has not admitted the frame's connection.
  static bool identify(zmq::message_t& frame, NetEvent& event);

 private:
  const CurveOptions& options_;
  const CheckUsers check_users_;
  Source source_;
};

}  // namespace strandlog::wire
