// InboundGuard: enforces the limits on what the connections of a listener may hold.
#pragma once

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "wire/inbound_limits.h"
#include "wire/zmq_socket.h"

namespace strandlog::wire {

/// A ROUTER cannot close one connection, but its monitor names the descriptor, and shutting that
/// down makes ZeroMQ close it. The guard has its own thread, because ZeroMQ keeps reading while the
/// event loop is busy. The methods belong to the transport's thread.
class InboundGuard {
 public:
  /// Both listeners use the memory of one process. Each guard writes its own
  /// InboundLimits::closed_baseline(), and reads the other's.
  struct ClosedBaselines {
    std::atomic<uint64_t>& own;
    const std::atomic<uint64_t>& other;
  };

  /// `monitor` reports ZMQ_EVENT_ACCEPTED and ZMQ_EVENT_DISCONNECTED of the listener.
  InboundGuard(Source monitor, InboundLimits::Options limits, ClosedBaselines baselines,
               std::function<size_t()> max_connections, bool owns_process);
  ~InboundGuard();
  InboundGuard(const InboundGuard&) = delete;
  InboundGuard& operator=(const InboundGuard&) = delete;

  /// The guard closes only connections to this port.
  void set_port(uint16_t port) { port_ = port; }
  /// The transport has received a whole message that took `bytes` on connection `fd`.
  void received(int fd, size_t bytes);
  /// The transport has found no whole message left.
  void drained();
  /// The descriptors that ZeroMQ has accepted since the last call. It waits for the guard's thread.
  std::set<int> take_accepted();
  /// Closes connection `fd`, whose message has broken `limit`.
  void reject(int fd, const char* limit);
  uint64_t closed_connections() const { return closed_.load(); }
  uint64_t open_connections() const { return open_.load(); }

 private:
  void run();
  void track_connections();
  bool reset_connection(int fd) const;
  void close_connection(const InboundLimits::Violation& violation);

  // Of the guard's thread.
  Source monitor_;
  InboundLimits limits_;
  const ClosedBaselines baselines_;
  const std::function<size_t()> max_connections_;
  bool is_full_ = false;

  std::mutex mutex_;
  std::map<int, uint64_t> received_;
  uint64_t times_drained_ = 0;
  std::set<int> accepted_;
  uint64_t lists_asked_ = 0, lists_complete_ = 0;
  std::condition_variable has_listed_;

  const bool owns_process_;
  std::atomic<uint16_t> port_{0};
  std::atomic<uint64_t> closed_{0};
  std::atomic<uint64_t> open_{0};
  std::atomic<bool> is_stopping_ = false;
  int wake_fd_;
  std::thread thread_;
};

}  // namespace strandlog::wire
