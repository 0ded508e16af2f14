// ReminderWorkload: an ordered queue with scheduled jobs in a simulated cluster, and its checks.
#pragma once

#include <list>

#include "strandlog/queue.h"
#include "tests/sim/client_process.h"

namespace strandlog::sim {

/// One producer writes keyed jobs for now, for the next seconds, and for a distant future. One
/// worker accepts them.
///
/// I57: whichever replica's index the leader has, a job runs after the earlier ones of its key, and
///      it does run unless one of those is for the distant future.
class ReminderWorkload {
 public:
  static constexpr const char* kName = "reminders";  ///< of the queue and its topic

  /// Needs a healthy cluster. The producer rests for about `pause_ms` between its batches.
  ReminderWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication, int64_t pause_ms,
                   std::map<std::string, std::string> topic_configs = {});
  ~ReminderWorkload();

  /// In a healed cluster: waits until every job has run that can.
  void finish();
  size_t accepted() const { return accepted_; }

 private:
  struct Fate {
    std::string key;
    bool is_distant = false;
    bool may_wait_forever = false;  ///< its key has had a distant job, which may be stored
    std::optional<int64_t> offset = {};
    bool was_delivered = false;
    std::optional<Time> confirmed = {};
  };

  void produce(ClientProcess& process);
  void work(ClientProcess& process);
  void check(const client::Job& job, Time asked);

  SimCluster& cluster_;
  Dice dice_;
  const int64_t pause_ms_;
  bool is_stopping_ = false, is_over_ = false;
  size_t accepted_ = 0;
  std::deque<Fate> fates_;  ///< by the number that is the job's value
  std::list<ClientProcess> processes_;
};

}  // namespace strandlog::sim
