// Server: the HTTP port's connections and threads. The only user of Boost.Beast.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "broker/http/message.h"
#include "wire/security/local_users.h"
#include "wire/stream/tls_context.h"

namespace strandlog::http {

/// Where a request is handled. Each queue has its own threads, so that a flood of one kind cannot
/// keep the others waiting.
enum class Queue {
  kImmediate,  ///< on the connections' thread; the handler must not wait
  kProbe,
  kMetrics,
  kApi,
  kActions,  ///< changes, which may wait for a leader
};

class Handler {
 public:
  virtual ~Handler() = default;
  virtual Queue queue_of(const Request& request) const = 0;
  /// Several threads call it at once.
  virtual Response handle(const Request& request) = 0;
};

/// Serves GET, HEAD, POST and DELETE. A request has at most 60 KiB of headers and 1 MiB of body. A
/// connection is closed if a request takes 10 s to arrive after the last response, or a response 30
/// s to be read.
class Server {
 public:
  /// One more closes the connection that has waited longest for its client.
  static constexpr size_t kMaxConnections = 128;
  /// Of each queue; further requests get 503.
  static constexpr size_t kMaxQueued = 32;
  static constexpr size_t kActionThreads = 4;
  /// An action that has been queued for longer is dropped if its client has closed the connection.
  static constexpr std::chrono::seconds kAbandonedAfter{1};

  /// kInvalidArgument if the address cannot be used. `handler` must outlive the server. With `tls`,
  /// a client may begin with a TLS handshake; the handler decides what the others get.
  static Result<std::unique_ptr<Server>> listen(const std::string& address, Handler& handler,
                                                wire::TlsSource tls,
                                                wire::LocalUsers* users = nullptr);
  /// Waits for the handlers that are running.
  virtual ~Server() = default;

  /// Any thread.
  virtual uint64_t connections() const = 0;
};

}  // namespace strandlog::http
