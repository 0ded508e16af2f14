// Events: what happened to a broker's directory, disk and replicas, logged and kept for who asks.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/common/event_kinds.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

/// In memory, for the life of the process: a disk that is full or cannot be trusted is what they
/// tell of. The shard's thread.
class Events {
 public:
  static constexpr size_t kMostBytes = 1u << 20;  ///< so that one answer carries all; the oldest go
  static constexpr size_t kLongestValue =
      1024;  ///< of a field as it is kept; the log has all of it

  /// `series` tells this process from others that were at its address.
  explicit Events(uint64_t series) : series_(series) {}

  /// Keeps and counts it at every log level; its line in the log ends with `event=NAME`.
  void tell(int64_t wall_ms, const EventKind& kind, std::vector<LogField> fields);
  /// All but `broker`.
  wire::EventsAnswer answer(const wire::EventsRequest& request) const;
  /// `events_disk_full_total` and so on, of the kinds that there were.
  const std::map<std::string, uint64_t>& counters() const { return counters_; }

 private:
  struct Queue {
    std::deque<std::pair<uint64_t, wire::Event>> events;  ///< with their numbers, from 1
    size_t bytes = 0;
  };

  uint64_t series_;
  uint64_t told_ = 0;
  Queue refusals_;  ///< any client can cause these, so they get a quarter of a full buffer
  Queue others_;
  std::map<std::string, uint64_t> counters_;
};

}  // namespace strandlog::broker
