// QueueMembers: what a broker remembers of a worker across its partitions. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/ids.h"

namespace strandlog::broker {

/// It has entries only for members that hold a suspect, or have been too slow for their locks.
class QueueMembers {
 public:
  using Key = std::pair<uint64_t, std::string>;  ///< the member's hash and the queue
  struct Job {
    Uid partition;
    Offset offset;
    Time isolated_until;
  };
  static constexpr size_t kMaxEntries = 100'000;

  /// The last suspect that the member has got. It may have ended since.
  std::optional<Job> suspect_of(const Key& key) const;
  void set_suspect(const Key& key, std::optional<Job> job, Time until);

  /// How many of the jobs that it asks for the member may get.
  uint32_t batch_limit(const Key& key, uint32_t wanted) const;
  void on_delivered(const Key& key, Time now);
  /// A batch that outlasts its lock halves the limit. One that ends within a quarter doubles it.
  void on_acknowledged(const Key& key, uint64_t jobs, bool is_late, Time now, int64_t lock_ms);

  /// Forgets the members that have been silent for long.
  void expire(Time now);

 private:
  struct Entry {
    std::optional<Job> suspect;
    uint32_t batch_limit = UINT32_MAX;
    std::optional<Time> delivered;
    Time expires;
  };
  /// Null at the limit.
  Entry* keep(const Key& key, Time until);

  std::map<Key, Entry> entries_;
};

}  // namespace strandlog::broker
