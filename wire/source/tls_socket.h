// ClientSocket: an outgoing TCP connection, with or without TLS, for a thread that may block.
#pragma once

#include <atomic>

#include "base/bytes.h"
#include "wire/source/tls_client.h"

namespace strandlog::wire {

/// A call fails soon after `is_cancelled` is set, or when no byte has moved for 20 s. Each step of
/// connect() has 5 s. The thread must block SIGPIPE.
class ClientSocket {
 public:
  explicit ClientSocket(const std::atomic<bool>& is_cancelled) : is_cancelled_(is_cancelled) {}
  ~ClientSocket();
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  Result<void> connect(const HostPort& address, const std::optional<SourceProfile::Tls>& tls);
  Result<void> write(ByteView bytes);
  Result<void> read(MutableByteView into);
  bool has_peer_closed() const;

 private:
  Result<std::vector<std::string>> resolve(const std::string& host) const;
  Result<void> connect_to(const std::string& ip, uint16_t port);
  Result<void> wait(short events, int timeout_ms) const;
  /// After a call that has moved no byte: waits until it can be repeated.
  Result<void> await_retry(ssize_t result, short events, int timeout_ms) const;

  const std::atomic<bool>& is_cancelled_;
  int fd_ = -1;
  std::shared_ptr<ssl_st> session_;
};

}  // namespace strandlog::wire
