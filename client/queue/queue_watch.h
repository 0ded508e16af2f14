// QueueWatch: finds the leaders that have jobs for a queue, and sends the member's heartbeats.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "client/runtime/core.h"

namespace strandlog::client {

/// Each leader gets a fetch for no records, which returns when some are available. Real fetches to
/// all leaders at once would lock more jobs than the worker has asked for.
///
/// It belongs to the library's thread.
class QueueWatch : public std::enable_shared_from_this<QueueWatch> {
 public:
  struct Source {
    std::string address;
    wire::QueueFetchRequest request;  ///< for all its partitions
  };

  QueueWatch(Random& random, wire::QueueHeartbeatRequest heartbeat,
             wire::QueueHeartbeatAnswer joined)
      : random_(random), heartbeat_(std::move(heartbeat)), joined_(std::move(joined)) {}

  /// Call it first in each turn. Whether the worker has unacknowledged jobs decides about suspects.
  void begin_turn(Time now, bool holds_jobs);
  /// Updates the leaders, and sends what is due.
  void refresh(Core& core);
  Time next_refresh() const { return has_news_ ? Time{} : next_refresh_; }
  bool has_jobs() const;
  /// Only if has_jobs(). The leaders that have jobs take turns.
  Source next();
  /// Takes the result of a fetch. It counts from the next begin_turn().
  void hear(std::string address, const Reply& reply);
  std::optional<Error> take_failure() { return std::exchange(failure_, std::nullopt); }
  std::string name_of(const TopicId& topic) { return names_[topic]; }

 private:
  struct Leader {
    std::vector<wire::QueueFetchRequest::Item> items;
    uint64_t session = 0;
    std::set<wire::TopicPartition> parked;  ///< in that session; requests leave them out
    bool has_jobs = false;
    bool is_watched = false;
    Time not_before;
  };
  void apply(const std::string& address, const Reply& reply);
  static void follow_session(Leader& leader, const wire::QueueFetchAnswer& answer);
  void find_leaders(Core& core);
  void watch(Core& core, Time now, const std::string& address, Leader& leader);
  void send_heartbeat(Core& core, Time now);
  void note_failure(const Error& error);
  bool may_fetch_from(const std::pair<const std::string, Leader>& leader) const;
  wire::QueueFetchRequest request_for(Leader& leader) const;

  Random& random_;
  Time now_;
  std::vector<std::pair<std::string, Reply>> heard_;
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
