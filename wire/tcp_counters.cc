#include "wire/tcp_counters.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>

namespace strandlog::wire {

std::optional<TcpCounters> tcp_counters(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  int unread = 0;
  if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return std::nullopt;
  // An emulated kernel may leave the counters out.
  if (info.tcpi_bytes_received == 0) return std::nullopt;
  if (ioctl(fd, FIONREAD, &unread) != 0) return std::nullopt;
  const uint64_t received = info.tcpi_bytes_received;
  return TcpCounters{received - std::min(received, static_cast<uint64_t>(unread)),
                     info.tcpi_bytes_acked, info.tcpi_notsent_bytes};
}

}  // namespace strandlog::wire
