#include "wire/security/local_users.h"

#include <grp.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <poll.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <vector>

#include "wire/host_address.h"

namespace strandlog::wire {
namespace {

constexpr size_t kDatabaseEntryBytes = 1U << 16;
constexpr const char* kHowToOpenBroker =
    "To admit others, give the broker security.dir, or security.allow.plaintext=true for everybody";

/// Copies the address and the port of one end.
void copy_end(const sockaddr_storage& from, std::span<uint32_t, 4> address, uint16_t& port) {
  sockaddr_in6 six{};
  sockaddr_in four{};
  std::memcpy(&six, &from, sizeof six);
  std::memcpy(&four, &from, sizeof four);
  port = four.sin_port;
  if (from.ss_family == AF_INET6) {
    std::memcpy(address.data(), &six.sin6_addr, sizeof six.sin6_addr);
  } else {
    address[0] = four.sin_addr.s_addr;
  }
}

std::string own_group_name() {
  std::vector<char> buffer(kDatabaseEntryBytes);
  group entry{};
  group* found = nullptr;
  ::getgrgid_r(::getegid(), &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? found->gr_name : std::to_string(::getegid());
}

std::string denial_of_user(uid_t user) {
  std::vector<char> buffer(kDatabaseEntryBytes);
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(user, &entry, buffer.data(), buffer.size(), &found);
  if (found != nullptr) {
    int count = 0;
    ::getgrouplist(found->pw_name, found->pw_gid, nullptr, &count);
    std::vector<gid_t> groups(static_cast<size_t>(count));
    if (::getgrouplist(found->pw_name, found->pw_gid, groups.data(), &count) > 0 &&
        std::ranges::count(groups, ::getegid()) > 0)
      return {};
  }
  const std::string name = found != nullptr ? found->pw_name : std::to_string(user);
  const std::string own_group = own_group_name();
  const std::string how_to_join =
      ::getegid() == 0 ? "Use sudo. "
                       : "Use sudo, or run `sudo usermod -aG " + own_group + " " + name + "`. ";
  return "this broker has no security, so it admits only root, its own user and the group " +
         own_group + ", and not the user " + name + ". " + how_to_join + kHowToOpenBroker;
}

}  // namespace

bool has_peer_closed(int socket) {
  pollfd closed{socket, POLLRDHUP, 0};
  return ::poll(&closed, 1, 0) > 0 || peer_host_of(socket).empty();
}

Result<std::unique_ptr<LocalUsers>> LocalUsers::open() {
  std::unique_ptr<LocalUsers> users(
      new LocalUsers(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)));
  if (users->knows_own_connections()) return users;
  return Error{Code::kUnsupported,
               "this system does not tell which user connects, so a broker without security cannot "
               "keep other users out. " +
                   std::string(kHowToOpenBroker)};
}

LocalUsers::~LocalUsers() {
  if (netlink_ >= 0) ::close(netlink_);
}

// Without a loopback address or descriptors, the broker's own ports give the better error.
bool LocalUsers::knows_own_connections() {
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  auto* any = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int client = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_connected = listener >= 0 && client >= 0 && ::bind(listener, any, size) == 0 &&
                            ::listen(listener, 1) == 0 &&
                            ::getsockname(listener, any, &size) == 0 &&
                            ::connect(client, any, size) == 0;
  const int accepted = is_connected ? ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC) : -1;
  const bool knows = accepted < 0 || peer_of(accepted).has_value();
  for (const int socket : {accepted, client, listener}) {
    if (socket >= 0) ::close(socket);
  }
  return knows;
}

std::optional<uid_t> LocalUsers::peer_of(int socket) {
  sockaddr_storage own{};
  sockaddr_storage peer{};
  socklen_t own_size = sizeof own;
  socklen_t peer_size = sizeof peer;
  if (::getsockname(socket, reinterpret_cast<sockaddr*>(&own), &own_size) != 0 ||
      ::getpeername(socket, reinterpret_cast<sockaddr*>(&peer), &peer_size) != 0 ||
      (own.ss_family != AF_INET && own.ss_family != AF_INET6))
    return std::nullopt;
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header = {sizeof request, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, ++last_request_, 0};
  request.body.sdiag_family = static_cast<uint8_t>(own.ss_family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& wanted = request.body.id;
  copy_end(peer, wanted.idiag_src, wanted.idiag_sport);
  copy_end(own, wanted.idiag_dst, wanted.idiag_dport);
  std::ranges::fill(wanted.idiag_cookie, INET_DIAG_NOCOOKIE);
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  if (::send(netlink_, &request, sizeof request, 0) < 0) return std::nullopt;
  // The kernel responds within the call above. Earlier responses are skipped.
  while (reply.header.nlmsg_seq != last_request_) {
    if (::recv(netlink_, &reply, sizeof reply, MSG_DONTWAIT) < 0) return std::nullopt;
  }
  // A closed socket counts as root's, and a listener stands in for one that is gone.
  if (reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || reply.body.idiag_inode == 0 ||
      reply.body.id.idiag_dport != wanted.idiag_dport)
    return std::nullopt;
  return reply.body.idiag_uid;
}

std::string LocalUsers::denial_of(int socket) {
  const std::lock_guard lock(mutex_);
  const std::optional<uid_t> user = peer_of(socket);
  if (!user) {
    return "this broker has no security, and cannot tell which local user has made this "
           "connection. " +
           std::string(kHowToOpenBroker);
  }
  if (*user == 0 || *user == ::geteuid()) return {};
  constexpr int64_t kVerdictLastsMs = 1000;
  const Time now = clock_.now();
  std::erase_if(verdicts_, [now](const auto& one) { return one.second.expires <= now; });
  if (!verdicts_.contains(*user))
    verdicts_[*user] = {denial_of_user(*user), now.plus_ms(kVerdictLastsMs)};
  return verdicts_[*user].denial;
}

}  // namespace strandlog::wire
