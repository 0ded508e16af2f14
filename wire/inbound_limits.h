// InboundLimits: decides which connections of a listener hold too much memory and must be closed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace strandlog::wire {

/// ZeroMQ limits single frames and counts whole messages, so it buffers a message that never ends
/// without limit. A connection's backlog is what ZeroMQ has read from it minus what the transport
/// has received. This class does no I/O; connections are named by their descriptors.
class InboundLimits {
 public:
  struct Options {
    uint64_t message_bytes = 0;     ///< of one unfinished message
    uint64_t connection_bytes = 0;  ///< backlog of one connection
    uint64_t listener_bytes = 0;    ///< backlog of all; the largest are closed first
    /// Growth of the process while a backlog is not worked off. ZeroMQ needs 64 bytes for a frame
    /// of 2 bytes, which the byte limits cannot see.
    uint64_t memory_growth_bytes = 0;
  };
  struct Observation {
    std::map<int, uint64_t> received;  ///< bytes of whole messages, since the last check()
    uint64_t times_drained = 0;        ///< how often the transport found no whole message left
    uint64_t resident_bytes = 0;       ///< of the process
    uint64_t elapsed_ms = 0;           ///< since the last check()
    std::function<std::optional<uint64_t>(int fd)> bytes_read;
    uint64_t other_closed_baseline = UINT64_MAX;  ///< closed_baseline() of the other listener
  };
  struct Violation {
    int fd = -1;
    const char* limit = "";
    uint64_t backlog = 0;
  };

  explicit InboundLimits(Options options) : options_(options) {}

  void add(int fd) { connections_[fd] = {.resident_baseline = resident_when_drained_}; }
  void remove(int fd) { connections_.erase(fd); }
  size_t size() const { return connections_.size(); }

  /// The connections to close. They are removed.
  std::vector<Violation> check(const Observation& now);
  /// The size of the process without the connections that were closed recently, or UINT64_MAX.
  uint64_t closed_baseline() const {
    return recent_close_ ? recent_close_->resident_baseline : UINT64_MAX;
  }

 private:
  struct Connection {
    uint64_t accounted = 0;  ///< bytes read that no longer take memory
    uint64_t backlog = 0;
    uint64_t resident_baseline = 0;
    std::optional<uint64_t> oversized_since = std::nullopt;  ///< a value of times_drained
  };

  struct RecentClose {
    uint64_t resident_baseline = 0;  ///< of the closed connection
    uint64_t age_ms = 0;
  };

  void remove_closed(int fd, const Observation& now);
  const char* exceeded_limit(Connection& connection, bool has_received, const Observation& now);

  Options options_;
  std::map<int, Connection> connections_;
  std::optional<RecentClose> recent_close_;
  uint64_t times_drained_ = 0;
  uint64_t resident_when_drained_ = UINT64_MAX;
};

}  // namespace strandlog::wire
