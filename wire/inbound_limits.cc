#include "wire/inbound_limits.h"

#include <algorithm>

namespace strandlog::wire {
namespace {
// Covers the handshake, frame headers and what ZeroMQ has read but not yet queued.
constexpr uint64_t kSmallBacklog = 64u << 10;
// Heartbeats are read and never received; without this they would add up on an idle connection.
constexpr uint64_t kMillisecondsPerHeartbeatByte = 32;
// ZeroMQ needs 64 bytes for an empty frame of 2 bytes.
constexpr uint64_t kMostMemoryPerByte = 32;
// How long the memory of a closed connection may take to leave the process.
constexpr uint64_t kReleaseMs = 10'000;
}  // namespace

const char* InboundLimits::exceeded_limit(Connection& connection, bool has_received,
                                          const Observation& now) {
  if (has_received || connection.backlog <= options_.message_bytes + kSmallBacklog) {
    connection.oversized_since.reset();
  } else if (!connection.oversized_since) {
    connection.oversized_since = now.times_drained;
  } else if (now.times_drained >= *connection.oversized_since + 2) {
    // The transport has searched the queue from start to end and found no whole message in it.
    return "message size";
  }
  if (connection.backlog > options_.connection_bytes) return "backlog of one connection";
  if (has_received || connection.backlog <= kSmallBacklog) {
    connection.resident_baseline = resident_when_drained_;
  }
  // Otherwise each flood would start from the memory of the one before, and they would add up.
  const bool may_be_flood =
      !has_received && connection.backlog * kMostMemoryPerByte > options_.memory_growth_bytes;
  if (may_be_flood) {
    connection.resident_baseline =
        std::min({connection.resident_baseline, closed_baseline(), now.other_closed_baseline});
  }
  connection.resident_baseline = std::min(connection.resident_baseline, now.resident_bytes);
  const uint64_t growth = now.resident_bytes - connection.resident_baseline;
  const bool is_costly =
      connection.backlog > kSmallBacklog && growth > options_.memory_growth_bytes;
  return is_costly ? "memory used for a backlog" : nullptr;
}

void InboundLimits::remove_closed(int fd, const Observation& now) {
  const uint64_t baseline = connections_.at(fd).resident_baseline;
  // A baseline that was only inherited does not start the period again: large messages would keep
  // closing each other in a process that has grown for another reason.
  if (baseline < std::min(closed_baseline(), now.other_closed_baseline))
    recent_close_ = {baseline, 0};
  remove(fd);
}

std::vector<InboundLimits::Violation> InboundLimits::check(const Observation& now) {
  if (recent_close_) {
    recent_close_->age_ms += now.elapsed_ms;
    if (recent_close_->age_ms >= kReleaseMs) recent_close_.reset();
  }
  if (now.times_drained != times_drained_ || now.resident_bytes < resident_when_drained_) {
    resident_when_drained_ = now.resident_bytes;
  }
  times_drained_ = now.times_drained;

  std::vector<Violation> violations;
  std::vector<Violation> candidates;
  uint64_t total = 0;
  for (auto& [fd, connection] : connections_) {
    const std::optional<uint64_t> read = now.bytes_read(fd);
    if (!read) continue;
    const auto received = now.received.find(fd);
    const bool has_received = received != now.received.end();
    connection.accounted += now.elapsed_ms / kMillisecondsPerHeartbeatByte;
    if (has_received) connection.accounted += received->second;
    // Messages of an earlier connection with the same descriptor earn no credit in advance.
    connection.accounted = std::min(connection.accounted, *read);
    connection.backlog = *read - connection.accounted;
    if (const char* limit = exceeded_limit(connection, has_received, now)) {
      violations.push_back({fd, limit, connection.backlog});
    } else if (connection.backlog > 0) {
      candidates.push_back({fd, "backlog of all connections", connection.backlog});
      total += connection.backlog;
    }
  }
  if (total > options_.listener_bytes) {
    std::sort(candidates.begin(), candidates.end(),
              [](const Violation& a, const Violation& b) { return a.backlog > b.backlog; });
    for (auto largest = candidates.begin(); total > options_.listener_bytes; ++largest) {
      violations.push_back(*largest);
      total -= largest->backlog;
    }
  }
  for (const Violation& violation : violations) remove_closed(violation.fd, now);
  return violations;
}

}  // namespace strandlog::wire
