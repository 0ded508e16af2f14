// QueueWatch: finds the leaders that have jobs for a queue, and sends the member's heartbeats.
#pragma once

#include <map>
#include <memory>

#include "client/runtime/runtime.h"

namespace strandlog::client {

/// Each leader gets a fetch for no records, which returns when some are available. Real fetches to
/// all leaders at once would lock more jobs than the worker has asked for.
///
/// The consumer's thread calls it. Responses arrive on the library's thread.
class QueueWatch : public std::enable_shared_from_this<QueueWatch> {
 public:
  struct Source {
    std::string address;
    wire::QueueFetchRequest request;  ///< for all its partitions
  };

  QueueWatch(Runtime& runtime, wire::QueueHeartbeatRequest heartbeat,
             wire::QueueHeartbeatAnswer joined)
      : runtime_(runtime),
        gate_(runtime.turns()),
        heartbeat_(std::move(heartbeat)),
        joined_(std::move(joined)) {}

  Gate& gate() { return gate_; }
  /// Updates the leaders, and sends what is due.
  void refresh();
  /// Whether the worker has unacknowledged jobs. It decides about suspects.
  void set_holds_jobs(bool holds_jobs);
  /// The leaders that have jobs take turns. Nothing if none has any within `wait_ms`.
  Result<std::optional<Source>> next(int64_t wait_ms);
  /// Takes the result of a fetch.
  void hear(const std::string& address, const Reply& reply);
  std::string name_of(const TopicId& topic);
  /// For a partition whose leader has failed. Empty if none is known.
  std::string find_leader(const TopicPartition& where);
  bool is_connected(const std::string& address);

 private:
  struct Leader {
    std::vector<wire::QueueFetchRequest::Item> items;
    bool has_jobs = false;
    bool is_watched = false;
    Time not_before;
  };
  // These run under the gate.
  void find_leaders(Core& core);
  void watch(Core& core, Time now, const std::string& address, Leader& leader);
  void send_heartbeat(Core& core, Time now);
  void note_failure(const Error& error);
  bool may_fetch_from(const std::string& address) const;
  wire::QueueFetchRequest request_for(Leader& leader) const;

  Runtime& runtime_;
  Gate gate_;
  const wire::QueueHeartbeatRequest heartbeat_;
  wire::QueueHeartbeatAnswer joined_;
  std::map<std::string, Leader> leaders_;  ///< by address
  std::map<TopicId, std::string> names_;
  std::string last_address_;
  bool has_news_ = true;  ///< since the last refresh
  bool doubts_leaders_ = false;
  bool holds_jobs_ = false;
  std::string suspect_at_;  ///< the leader that isolates a suspect on this worker, or wants to
  Time ask_for_suspect_;
  Time next_refresh_, next_heartbeat_;
  std::optional<Error> failure_;
};

}  // namespace strandlog::client
