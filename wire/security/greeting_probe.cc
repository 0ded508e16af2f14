#include "wire/security/greeting_probe.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

namespace strandlog::wire {
namespace {
constexpr std::array<uint8_t, 11> kSignatureAndMajor = {0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3};
constexpr size_t kMechanismAt = 12;
constexpr size_t kGreetingBytes = 64;
}  // namespace

GreetingProbe::GreetingProbe(const std::string& ip, uint16_t port) {
  const std::string host = ip.starts_with('[') ? ip.substr(1, ip.size() - 2) : ip;
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* address = nullptr;
  if (getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &address) != 0) return;
  socket_ = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket_ >= 0) (void)::connect(socket_, address->ai_addr, address->ai_addrlen);
  freeaddrinfo(address);
}

GreetingProbe::~GreetingProbe() {
  if (socket_ >= 0) ::close(socket_);
}

std::optional<std::string> GreetingProbe::mechanism() {
  std::array<char, kGreetingBytes> buffer{};
  ssize_t count = 0;
  if (has_sent_) {
    count = ::recv(socket_, buffer.data(), kGreetingBytes - received_.size(), 0);
    if (count > 0) received_.append(buffer.data(), static_cast<size_t>(count));
  } else {
    count = ::send(socket_, kSignatureAndMajor.data(), kSignatureAndMajor.size(), MSG_NOSIGNAL);
    has_sent_ = count > 0;
  }
  if (count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR)) return "";
  if (received_.size() < kGreetingBytes) return std::nullopt;
  return received_.substr(kMechanismAt, received_.find('\0', kMechanismAt) - kMechanismAt);
}

}  // namespace strandlog::wire
