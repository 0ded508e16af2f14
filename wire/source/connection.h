// SourceConnection: a logged-in connection to a Kafka broker, for a thread that may block.
#pragma once

#include <chrono>

#include "wire/source/tls_socket.h"

namespace strandlog::wire {

/// No error has a secret. After one, the connection is useless.
class SourceConnection {
 public:
  explicit SourceConnection(const std::atomic<bool>& is_cancelled) : socket_(is_cancelled) {}

  Result<void> open(const SourceProfile& profile, const HostPort& address);
  Result<void> send(const std::vector<Bytes>& request);
  /// A response of at most 80 MiB, without its size.
  Result<Bytes> receive();
  /// False once the broker has closed it, or its login is about to expire.
  bool is_usable() const {
    return std::chrono::steady_clock::now() < renew_at_ && !socket_.has_peer_closed();
  }

 private:
  template <class Request>
  Result<typename Request::Response> call(const Request& request);
  Result<void> log_in(const SourceProfile::Login& login);
  Result<std::string> authenticate(const std::string& token);

  ClientSocket socket_;
  std::chrono::steady_clock::time_point renew_at_ = std::chrono::steady_clock::time_point::max();
};

}  // namespace strandlog::wire
