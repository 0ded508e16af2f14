#include "wire/host_address.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <memory>

#include "base/printable.h"
#include "base/security/acl.h"

namespace strandlog::wire {
namespace {

using AddressList = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

std::string without_brackets(const std::string& host) {
  const bool has_brackets = host.size() >= 2 && host.front() == '[' && host.back() == ']';
  return has_brackets ? host.substr(1, host.size() - 2) : host;
}

Result<AddressList> get_addresses(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* list = nullptr;
  const int error = getaddrinfo(without_brackets(host).c_str(), nullptr, &hints, &list);
  if (error != 0) {
    return Error{Code::kNotFound, "cannot resolve " + printable(host) + ": " + gai_strerror(error)};
  }
  return AddressList(list, freeaddrinfo);
}

bool is_host_name(const std::string& host) {
  return !host.empty() && std::all_of(host.begin(), host.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  });
}

/// Asks the kernel with a datagram socket on no particular port, which accepts no connection.
bool belongs_to_this_machine(const std::string& ip) {
  auto list = get_addresses(ip, AI_NUMERICHOST);
  if (!list.ok()) return false;
  const addrinfo& address = **list;
  const int fd = ::socket(address.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno != EAFNOSUPPORT;
  const bool is_local = ::bind(fd, address.ai_addr, address.ai_addrlen) == 0;
  ::close(fd);
  return is_local;
}

}  // namespace

bool is_ip_address(const std::string& host) {
  if (host.starts_with('[')) {
    return host.ends_with(']') && host.find(':') != std::string::npos &&
           get_addresses(host, AI_NUMERICHOST).ok();
  }
  in_addr parsed{};
  return inet_pton(AF_INET, host.c_str(), &parsed) == 1;
}

Result<HostPort> parse_host_port(const std::string& address) {
  auto invalid = [&](const std::string& why) {
    return Error{Code::kInvalidArgument, "invalid address \"" + printable(address) + "\"; " + why};
  };
  if (address.find("://") != std::string::npos) {
    return invalid("expected HOST:PORT without a protocol prefix");
  }
  if (address.find_first_of(",; ") != std::string::npos) {
    return invalid("expected one HOST:PORT (where a list is allowed, separate it with commas)");
  }
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0) return invalid("expected HOST:PORT");
  HostPort parsed{address.substr(0, colon)};
  const char* end = address.data() + address.size();
  const auto [stop, error] = std::from_chars(address.data() + colon + 1, end, parsed.port);
  if (error != std::errc() || stop != end) {
    return invalid("expected HOST:PORT with a port of 1 to 65535");
  }
  if (parsed.host != "*" && !is_host_name(parsed.host) && !is_ip_address(parsed.host)) {
    return invalid("HOST must be a name, an IPv4 address or an IPv6 address in brackets");
  }
  return parsed;
}

Result<std::vector<std::string>> resolve_host(const std::string& host) {
  if (is_ip_address(host)) return std::vector{host};
  ASSIGN(const AddressList list, get_addresses(host, 0));
  std::vector<std::string> found;
  for (const addrinfo* item = list.get(); item != nullptr; item = item->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(item->ai_addr, item->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) != 0) {
      continue;
    }
    std::string ip = text.data();
    if (item->ai_family == AF_INET6) ip.insert(0, "[").append("]");
    if (std::find(found.begin(), found.end(), ip) == found.end()) found.push_back(ip);
  }
  if (found.empty()) return Error{Code::kNotFound, printable(host) + " has no IP address"};
  return found;
}

Result<std::vector<std::string>> local_addresses_of(const std::string& host) {
  if (host == "*" || if_nametoindex(host.c_str()) != 0) return std::vector{host};
  auto resolved = resolve_host(host);
  if (!resolved.ok() && host == "localhost") return std::vector<std::string>{"127.0.0.1"};
  if (!resolved.ok()) return Error{Code::kInvalidArgument, resolved.error().text};
  std::vector<std::string> local;
  std::copy_if(resolved->begin(), resolved->end(), std::back_inserter(local),
               belongs_to_this_machine);
  if (!local.empty()) return local;
  const std::string first = resolved->front();
  return Error{Code::kInvalidArgument,
               "no such address or interface on this machine" +
                   (first == host ? "" : " (" + host + " is " + first + ")")};
}

std::string peer_host_of(int socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  auto* peer = static_cast<sockaddr*>(static_cast<void*>(&address));
  std::array<char, NI_MAXHOST> host{};
  if (getpeername(socket, peer, &size) != 0 ||
      getnameinfo(peer, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0)
    return "";
  return security::canonical_host(host.data());
}

}  // namespace strandlog::wire
