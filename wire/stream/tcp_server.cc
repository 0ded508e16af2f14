#include "wire/stream/tcp_server.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/security/acl.h"
#include "wire/host_address.h"

namespace strandlog::wire {
namespace {

constexpr int kAcceptsPerPoll = 256;
constexpr size_t kPiecesPerWrite = 1024;  // IOV_MAX

Error socket_error(Code code, const std::string& what) {
  return {code, what + ": " + std::strerror(errno)};
}

void switch_on(int socket, int level, int option) {
  const int on = 1;
  setsockopt(socket, level, option, &on, sizeof on);
}

Result<size_t> transferred(ssize_t count) {
  if (count >= 0) return static_cast<size_t>(count);
  if (errno == EAGAIN) return size_t{0};
  return socket_error(Code::kClosed, "the connection broke");
}

}  // namespace

TcpServer::TcpServer(std::function<size_t()> max_connections)
    : max_connections_(std::move(max_connections)), epoll_(epoll_create1(EPOLL_CLOEXEC)) {}

TcpServer::~TcpServer() {
  for (const auto& [stream, socket] : sockets_) ::close(socket.fd);
  for (const auto& [listener, place] : listeners_) ::close(listener);
  if (epoll_ >= 0) ::close(epoll_);
}

Result<std::unique_ptr<TcpServer>> TcpServer::listen(const std::vector<std::string>& addresses,
                                                     std::function<size_t()> max_connections) {
  std::unique_ptr<TcpServer> server(new TcpServer(std::move(max_connections)));
  if (server->epoll_ < 0) return socket_error(Code::kIo, "cannot listen on " + addresses.front());
  for (size_t place = 0; place < addresses.size(); ++place) {
    ASSIGN(const HostPort parsed, parse_host_port(addresses[place]));
    ASSIGN(const auto ips, local_addresses_of(parsed.host));
    for (const std::string& ip : ips) TRY(server->bind_to(ip, parsed.port, place));
  }
  return server;
}

Result<std::unique_ptr<TcpServer>> TcpServer::create() {
  std::unique_ptr<TcpServer> server(new TcpServer({}));
  if (server->epoll_ < 0) return socket_error(Code::kIo, "cannot create an epoll instance");
  return server;
}

int TcpServer::release(StreamId stream) {
  const int socket = sockets_.extract(stream).mapped().fd;
  epoll_ctl(epoll_, EPOLL_CTL_DEL, socket, nullptr);
  return socket;
}

void TcpServer::adopt(StreamEvent opened, int socket) {
  sockets_[opened.stream] = {socket};
  epoll_event interest{EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, {.u64 = opened.stream.value}};
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &interest) != 0) return close(opened.stream);
  adopted_.push_back(std::move(opened));
}

Result<void> TcpServer::bind_to(const std::string& ip, uint16_t port, size_t place) {
  const std::string what = "cannot listen on " + HostPort{ip, port}.text();
  const std::string host = ip == "*"             ? "0.0.0.0"
                           : ip.starts_with('[') ? ip.substr(1, ip.size() - 2)
                                                 : ip;
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_PASSIVE;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) {
    return Error{Code::kInvalidArgument, what + ": expected an IP address or a host name"};
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> address(found, freeaddrinfo);
  const int listener = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (listener < 0) return socket_error(Code::kIo, what);
  listeners_[listener] = place;
  switch_on(listener, SOL_SOCKET, SO_REUSEADDR);
  epoll_event interest{EPOLLIN | EPOLLET, {.u64 = 0}};
  if (bind(listener, address->ai_addr, address->ai_addrlen) != 0 ||
      ::listen(listener, SOMAXCONN) != 0 ||
      epoll_ctl(epoll_, EPOLL_CTL_ADD, listener, &interest) != 0) {
    return socket_error(errno == EADDRINUSE ? Code::kConflict : Code::kIo, what);
  }
  return {};
}

void TcpServer::poll(std::vector<StreamEvent>& events) {
  std::ranges::move(std::exchange(adopted_, {}), std::back_inserter(events));
  std::array<epoll_event, 256> ready;
  const int count = std::exchange(is_idle_, false)
                        ? 0
                        : epoll_wait(epoll_, ready.data(), static_cast<int>(ready.size()), 0);
  for (const epoll_event& event : std::span(ready).first(static_cast<size_t>(std::max(count, 0)))) {
    const StreamId stream{event.data.u64};
    if (stream == StreamId{}) {
      may_accept_ = true;
      continue;
    }
    if (const auto socket = sockets_.find(stream); socket != sockets_.end()) {
      socket->second.is_drained = false;
      socket->second.is_closing |= (event.events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
    }
    if (event.events != EPOLLOUT) events.push_back({StreamEvent::Kind::kReadable, stream, {}});
    if (event.events != EPOLLIN) events.push_back({StreamEvent::Kind::kWritable, stream, {}});
  }
  if (!std::exchange(may_accept_, false)) return;
  for (const auto& [listener, place] : listeners_) accept_from(listener, events);
}

// If the queue is not emptied, for example for lack of file descriptors, the next poll() goes on.
void TcpServer::accept_from(int listener, std::vector<StreamEvent>& events) {
  for (int i = 0; i < kAcceptsPerPoll; ++i) {
    sockaddr_storage storage{};
    auto* peer = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    const int socket = accept4(listener, peer, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket < 0 && errno == EAGAIN) return;
    if (socket < 0) break;
    if (admits_ && !admits_(socket)) {
      ::close(socket);
      continue;
    }
    last_stream_ = last_stream_.plus(1);
    epoll_event interest{EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, {.u64 = last_stream_.value}};
    if (sockets_.size() >= max_connections_() ||
        epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &interest) != 0) {
      ++refused_;
      ::close(socket);
      continue;
    }
    switch_on(socket, IPPROTO_TCP, TCP_NODELAY);
    switch_on(socket, SOL_SOCKET, SO_KEEPALIVE);
    sockets_[last_stream_] = {socket};
    std::array<char, NI_MAXHOST> host{};
    getnameinfo(peer, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST);
    events.push_back({StreamEvent::Kind::kOpened, last_stream_,
                      security::canonical_host(host.data()), listeners_.at(listener)});
  }
  may_accept_ = true;
}

Result<size_t> TcpServer::read(StreamId stream, MutableByteView into) {
  Socket& socket = sockets_.at(stream);
  if (std::vector<uint8_t>& ahead = socket.ahead; !ahead.empty()) {
    const auto count = std::min(std::ssize(ahead), std::ssize(into));
    std::copy_n(ahead.begin(), count, into.begin());
    ahead.erase(ahead.begin(), ahead.begin() + count);
    if (ahead.empty()) ahead.shrink_to_fit();
    return static_cast<size_t>(count);
  }
  if (socket.is_drained) return size_t{0};
  std::array<uint8_t, kReadAheadBytes> more;
  std::array<iovec, 2> vectors{{{into.data(), into.size()}, {more.data(), more.size()}}};
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = vectors.size();
  const ssize_t received = recvmsg(socket.fd, &message, 0);
  if (received == 0) return Error{Code::kClosed, "the peer closed the connection"};
  ASSIGN(const size_t count, transferred(received));
  socket.is_drained = count < into.size() + more.size() && !socket.is_closing;
  if (count <= into.size()) return count;
  socket.ahead.assign(more.data(), more.data() + (count - into.size()));
  return into.size();
}

Result<size_t> TcpServer::write(StreamId stream, std::span<const ByteView> pieces) {
  std::array<iovec, kPiecesPerWrite> vectors;
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = std::min(pieces.size(), vectors.size());
  for (size_t i = 0; i < message.msg_iovlen; ++i) {
    vectors[i] = {const_cast<uint8_t*>(pieces[i].data()), pieces[i].size()};
  }
  return transferred(sendmsg(sockets_.at(stream).fd, &message, MSG_NOSIGNAL));
}

void TcpServer::close(StreamId stream) {
  const auto entry = sockets_.extract(stream);
  if (!entry.empty()) ::close(entry.mapped().fd);
}

}  // namespace strandlog::wire
