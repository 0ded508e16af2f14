// JobWorkload: a queue with the defaults of `queue create` in a simulated cluster, and its checks.
#pragma once

#include <list>

#include "strandlog/queue.h"
#include "tests/sim/client_process.h"

namespace strandlog::sim {

/// One producer writes jobs for now, for after their topic's retention, and for a distant future.
/// Some jobs crash their worker until the operator has fixed it. Two workers are deployed again
/// and again in the middle of their batches. Only the lock timeout and the delays are shortened.
///
/// I50: a job ends only by success or by its own failures. A dead job is listed, and a redrive
///      returns it. A job that is due does not wait for one that is not.
class JobWorkload {
 public:
  static constexpr const char* kQueue = "tasks";
  static constexpr const char* kKeptTopic = "tasks-kept";
  static constexpr const char* kExpiringTopic = "tasks-expiring";

  /// Needs a healthy cluster. The producer rests for about `pause_ms` between its batches.
  JobWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication, int64_t pause_ms);
  ~JobWorkload();

  void stop_producing();
  /// Call it when the kept topic is restored. Its jobs may run again, but none may be missing.
  void expect_repeats() { may_repeat_ = true; }
  /// In a healed cluster: waits until only dead and distant jobs are left, and redrives.
  void finish();
  uint64_t redriven() const { return redriven_; }

 private:
  struct Fate {
    enum class Kind : uint8_t { kHealthy, kCrashes, kDistant };
    Kind kind = Kind::kHealthy;
    bool is_stored = false;
    bool was_accepted = false;  ///< whether that was confirmed or not
    std::optional<Time> confirmed = {};
  };

  void produce(ClientProcess& process);
  void work(ClientProcess& process);
  /// False if the worker has crashed.
  bool handle(client::QueueConsumer& queue, std::span<const client::Job> jobs, Time asked);
  /// False after a violation.
  bool await_idle();
  void check_dead();

  SimCluster& cluster_;
  Dice dice_;
  const int64_t pause_ms_;
  bool is_stopping_ = false, is_over_ = false, is_fixed_ = false, may_repeat_ = false;
  uint64_t redriven_ = 0;
  std::deque<Fate> fates_;  ///< by the number that is the job's value
  std::map<std::pair<client::TopicPartition, int64_t>, size_t> delivered_;
  std::list<ClientProcess> processes_;
};

}  // namespace strandlog::sim
