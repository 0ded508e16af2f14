// HOST:PORT addresses: their syntax, and the IP addresses that a host stands for.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::wire {

struct HostPort {
  std::string host;  ///< a name, an IPv4 address, an IPv6 address in brackets, or "*"
  uint16_t port = 0;

  std::string text() const { return host + ":" + std::to_string(port); }
};

/// kInvalidArgument, with the cause, for anything but one HOST:PORT. Port 0 is accepted.
Result<HostPort> parse_host_port(const std::string& address);

/// True for an IPv4 address, or an IPv6 address in brackets.
bool is_ip_address(const std::string& host);

/// All IP addresses of `host`, of both families, in the system's order of preference. Blocks for
/// as long as the name server takes. kNotFound if there is none.
Result<std::vector<std::string>> resolve_host(const std::string& host);

/// What a listener on `host` binds: the IP addresses of `host` that belong to this machine, or
/// `host` itself if it is "*" or an interface. Blocks like resolve_host(). kInvalidArgument if
/// nothing is left.
Result<std::vector<std::string>> local_addresses_of(const std::string& host);

/// The IP address at the other end of a socket. Empty if it is not connected.
std::string peer_host_of(int socket);

}  // namespace strandlog::wire
