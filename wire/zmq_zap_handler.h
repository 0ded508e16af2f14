// ZapHandler: admits the connections of CURVE listeners (ZeroMQ RFC 27).
#pragma once

#include "wire/zmq_socket.h"

namespace strandlog::wire {

/// What CURVE adds to each frame.
constexpr size_t kCurveFrameOverhead = 33;

/// One per context, on the transport's thread. Handshakes wait until serve() has run.
class ZapHandler {
 public:
  /// Throws zmq::error_t.
  ZapHandler(zmq::context_t& context, const CurveOptions& options);

  Source& source() { return source_; }
  /// Responds to a bounded number of requests.
  void serve();

  /// Must precede the bind, or the port would be plaintext. Throws zmq::error_t.
  static void protect(zmq::socket_t& listener, ListenerKind kind, const security::SecretKey& key);
  /// Sets the event's key and host from a frame of a protected listener, other than the routing
  /// frame. False if this handler has not admitted the frame's connection.
  static bool identify(zmq::message_t& frame, NetEvent& event);

 private:
  const CurveOptions& options_;
  Source source_;
};

}  // namespace strandlog::wire
