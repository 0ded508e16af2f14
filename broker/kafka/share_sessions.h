// ShareSessions: the partitions from which each member of a share group fetches on this broker.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "broker/common/internal_client.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// A session ends with the connection that has opened it, which releases the member's records.
/// Other connections may use it meanwhile. A connection owns one session at most.
class ShareSessions {
 public:
  /// The group and the member.
  using Key = std::pair<std::string, std::string>;
  /// False for a forgotten partition, in which the member may still hold records.
  using Partitions = std::map<wire::TopicPartition, bool>;
  static constexpr int32_t kOpen = 0, kClose = -1;

  explicit ShareSessions(InternalClient& client) : client_(client) {}

  /// Checks the epoch and applies the `changes`. After kClose, they become all partitions of the
  /// session, and the caller releases the records.
  kafka::ErrorCode use(const Key& key, int32_t epoch, uint64_t connection, Partitions& changes);
  /// For a fetch after use(): adds the partitions that are not parked, and returns the ID in
  /// FetchSessions of those that are. `is_valid` checks that ID.
  uint64_t begin_fetch(const Key& key, Partitions& partitions,
                       const std::function<bool(uint64_t)>& is_valid);
  /// A fetch without this call leaves nothing parked.
  void end_fetch(const Key& key, const wire::QueueFetchAnswer& answer, uint64_t use);
  /// Identifies the last call of use(), for end_fetch().
  uint64_t last_use() const { return last_use_; }
  void on_closed(uint64_t connection);

 private:
  static constexpr size_t kMaxPartitions = 500'000;  ///< of all sessions
  struct Session {
    uint64_t connection = 0;
    int32_t next_epoch = kOpen;
    Partitions partitions;
    std::set<wire::TopicPartition> active;  ///< fetched and not parked, if there is a `native_id`
    uint64_t native_id = 0;
    uint64_t last_use = 0;
  };
  Session remove(const Key& key);

  InternalClient& client_;
  std::map<Key, Session> sessions_;
  std::map<uint64_t, Key> by_connection_;
  size_t partitions_ = 0;
  uint64_t last_use_ = 0;
};

}  // namespace strandlog::broker
