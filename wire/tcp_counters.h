// What the kernel has counted on a TCP connection whose descriptor belongs to ZeroMQ.
#pragma once

#include <cstdint>
#include <optional>

namespace strandlog::wire {

struct TcpCounters {
  uint64_t bytes_read = 0;      ///< by this process
  uint64_t bytes_acked = 0;     ///< by the other end's kernel
  uint64_t bytes_not_sent = 0;  ///< written by this process, and waiting for the network
};

/// Nothing if `fd` is not a TCP socket (any more), or has no count of received bytes.
std::optional<TcpCounters> tcp_counters(int fd);

}  // namespace strandlog::wire
