#include "broker/embedded/reserved_ports.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "base/option_types.h"

namespace strandlog::broker {

ReservedPorts::ReservedPorts() : process_(::getpid()) {}

ReservedPorts::~ReservedPorts() {
  if (::getpid() != process_) return;  // the fork may have closed them
  for (const int socket : sockets_) ::close(socket);
}

Result<uint16_t> ReservedPorts::reserve() {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (socket >= 0) sockets_.push_back(socket);
  sockaddr_in any{};
  any.sin_family = AF_INET;
  auto* address = reinterpret_cast<sockaddr*>(&any);
  socklen_t size = sizeof any;
  const int on = 1;
  if (socket < 0 || ::bind(socket, address, size) != 0 ||
      ::getsockname(socket, address, &size) != 0 ||
      ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0)
    return Error{Code::kIo, "cannot get a free port: " + std::generic_category().message(errno)};
  return ntohs(any.sin_port);
}

Result<std::string> ReservedPorts::fill_in(const std::string& addresses) {
  std::string filled;
  for (std::string address : split_list(addresses)) {
    if (address.ends_with(":0")) {
      ASSIGN(const uint16_t port, reserve());
      address.replace(address.size() - 1, 1, std::to_string(port));
    }
    filled.append(filled.empty() ? "" : ",").append(address);
  }
  return filled;
}

}  // namespace strandlog::broker
