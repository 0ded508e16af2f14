#include "wire/source/tls_socket.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <unistd.h>

#include <future>
#include <system_error>

#include "base/background_thread.h"

namespace strandlog::wire {
namespace {

constexpr int kConnectStepMs = 5000, kSilenceMs = 20'000, kCancelCheckMs = 100;

Error unreachable(std::string why) { return {Code::kUnreachable, std::move(why)}; }
Error unreachable(int number) { return unreachable(std::generic_category().message(number)); }

}  // namespace

ClientSocket::~ClientSocket() {
  if (fd_ >= 0) close(fd_);
}

// A lookup cannot be cancelled, so it has a thread that nobody waits for.
Result<std::vector<std::string>> ClientSocket::resolve(const std::string& host) const {
  if (is_ip_address(host)) return std::vector{host};
  std::packaged_task<Result<std::vector<std::string>>()> lookup(
      [host] { return resolve_host(host); });
  auto found = lookup.get_future();
  try {
    background_thread("link-lookup", std::move(lookup)).detach();
  } catch (const std::system_error& error) {
    return unreachable(error.what());
  }
  for (int ms = 0; ms < kSilenceMs && !is_cancelled_; ms += kCancelCheckMs) {
    if (found.wait_for(std::chrono::milliseconds(kCancelCheckMs)) == std::future_status::ready)
      return found.get();
  }
  return unreachable("the name server does not respond");
}

Result<void> ClientSocket::connect(const HostPort& address,
                                   const std::optional<SourceProfile::Tls>& tls) {
  if (tls) {
    ASSIGN(session_, new_client_session(*tls, address.host));
  }
  ASSIGN(const auto ips, resolve(address.host));
  Result<void> connected = unreachable("the host has no address");
  for (size_t i = 0; i < ips.size() && !connected.ok(); ++i)
    connected = connect_to(ips[i], address.port);
  if (!connected.ok() || !session_) return connected;
  CHECK(SSL_set_fd(session_.get(), fd_) == 1);
  for (;;) {
    ERR_clear_error();
    const int result = SSL_connect(session_.get());
    if (result == 1) return {};
    TRY(await_retry(result, POLLIN, kConnectStepMs));
  }
}

Result<void> ClientSocket::connect_to(const std::string& ip, uint16_t port) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_flags = AI_NUMERICHOST;
  const std::string bare = ip.starts_with('[') ? ip.substr(1, ip.size() - 2) : ip;
  if (getaddrinfo(bare.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
    return unreachable("this is no IP address");
  const std::shared_ptr<addrinfo> peer(found, freeaddrinfo);
  if (fd_ >= 0) close(fd_);
  fd_ = socket(peer->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd_ < 0 || (::connect(fd_, peer->ai_addr, peer->ai_addrlen) != 0 && errno != EINPROGRESS))
    return unreachable(errno);
  TRY(wait(POLLOUT, kConnectStepMs));
  int error = 0, on = 1;
  socklen_t size = sizeof error;
  getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size);
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return error == 0 ? Result<void>() : unreachable(error);
}

Result<void> ClientSocket::wait(short events, int timeout_ms) const {
  pollfd item{fd_, events, 0};
  for (int ms = 0; ms < timeout_ms && !is_cancelled_; ms += kCancelCheckMs) {
    if (poll(&item, 1, kCancelCheckMs) > 0) return {};
  }
  return unreachable("no response within " + std::to_string(timeout_ms / 1000) + " s");
}

Result<void> ClientSocket::await_retry(ssize_t result, short events, int timeout_ms) const {
  if (!session_ && result < 0)
    return errno == EAGAIN || errno == EINTR ? wait(events, timeout_ms) : unreachable(errno);
  if (!session_) return unreachable("the connection ended");
  const int reason = SSL_get_error(session_.get(), static_cast<int>(result));
  if (reason == SSL_ERROR_WANT_READ) return wait(POLLIN, timeout_ms);
  if (reason == SSL_ERROR_WANT_WRITE) return wait(POLLOUT, timeout_ms);
  const std::string why = take_tls_error();
  const long verdict = SSL_get_verify_result(session_.get());
  return unreachable(
      "TLS: " + (verdict == X509_V_OK ? why : why + ": " + X509_verify_cert_error_string(verdict)));
}

Result<void> ClientSocket::write(ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t count =
        session_ ? SSL_write(session_.get(), bytes.data(), static_cast<int>(bytes.size()))
                 : send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count <= 0) TRY(await_retry(count, POLLOUT, kSilenceMs));
    if (count > 0) bytes = bytes.subspan(static_cast<size_t>(count));
  }
  return {};
}

Result<void> ClientSocket::read(MutableByteView into) {
  while (!into.empty()) {
    const ssize_t count = session_
                              ? SSL_read(session_.get(), into.data(), static_cast<int>(into.size()))
                              : recv(fd_, into.data(), into.size(), 0);
    if (count <= 0) TRY(await_retry(count, POLLIN, kSilenceMs));
    if (count > 0) into = into.subspan(static_cast<size_t>(count));
  }
  return {};
}

bool ClientSocket::has_peer_closed() const {
  pollfd item{fd_, POLLRDHUP, 0};
  return poll(&item, 1, 0) != 0;
}

}  // namespace strandlog::wire
