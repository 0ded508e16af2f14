// IdentityWorkload: a queue that replaces jobs by key and has priorities, and its checks.
#pragma once

#include <list>

#include "strandlog/queue.h"
#include "tests/sim/client_process.h"

namespace strandlog::sim {

/// One producer writes jobs and tombstones for a few keys, with all priorities, and some of them in
/// transactions that it may abort. An operator cancels jobs and makes them due. Two workers accept,
/// release and postpone them.
///
/// I75: no fetch returns a job whose replacement or cancellation was acknowledged before the fetch
///      began. The last job of each key runs, whatever its priority, and only that one still waits.
class IdentityWorkload {
 public:
  /// Needs a healthy cluster. The producer rests for about `pause_ms` between its batches.
  IdentityWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication, int64_t pause_ms);
  ~IdentityWorkload();

  /// In a healed cluster: waits until only distant jobs are left.
  void finish();
  uint64_t accepted() const { return accepted_; }

 private:
  struct Fate {
    std::string key;
    bool is_distant = false, is_aborted = false;
    bool was_accepted = false;                               ///< confirmed or not
    bool may_be_cancelled = false, may_be_made_due = false;  ///< an operator has tried
    bool is_made_due = false;
    std::optional<client::JobPosition> position = {};
    std::optional<Time> cancelled = {};
  };

  void produce(ClientProcess& process);
  /// Returns the numbers of its records.
  std::vector<size_t> send_some(ClientProcess& process, client::Producer& producer);
  void note_stored(const std::vector<size_t>& numbers);
  void operate(ClientProcess& process);
  void work(ClientProcess& process);
  void check(const client::Job& job, Time asked);
  /// What is still wrong with the queue, or nothing.
  std::string find_unfinished(client::Client& client);

  SimCluster& cluster_;
  Dice dice_;
  const int64_t pause_ms_;
  bool is_stopping_ = false, is_over_ = false;
  uint64_t accepted_ = 0;
  std::deque<Fate> fates_;  ///< by the number that is the job's value
  /// For each key, when each of its offsets was acknowledged.
  std::map<std::string, std::map<int64_t, Time>> stored_;
  std::list<ClientProcess> processes_;
};

}  // namespace strandlog::sim
