// QueueWorkload: an ordered queue in a simulated cluster, and its checks.
#pragma once

#include <list>

#include "strandlog/queue.h"
#include "tests/sim/client_process.h"

namespace strandlog::sim {

/// One producer writes jobs in transactions, and aborts some. They go to a topic that is trimmed
/// behind the queue, a compacted one, and one with a short retention. Three workers accept,
/// release, reject, renew and abandon them.
///
/// I41: no fetch returns a job whose accept or reject was confirmed before the fetch began.
/// I42: every committed job that its topic keeps is accepted or has a dead letter. No aborted job
///      is delivered, and none after as many failures as the limit.
/// I43: the jobs of a key are delivered one at a time, in order.
class QueueWorkload {
 public:
  /// Needs a healthy cluster. The producer rests for about `pause_ms` between transactions.
  QueueWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication, int64_t pause_ms);
  ~QueueWorkload();

  /// I24: in a healed cluster the queue becomes empty. Then it checks I42.
  void finish();
  uint64_t confirmed() const { return confirmed_; }
  uint64_t dead_letters() const { return dead_letters_; }

 private:
  struct Fate {
    bool is_aborted = false;
    bool is_poison = false;
    bool must_end = false;
    bool was_accepted = false;  ///< whether that was confirmed or not
    bool has_letter = false;
    int32_t releases = 0;  ///< that were confirmed
    std::optional<Time> confirmed = {};
  };

  ClientProcess& start(void (QueueWorkload::*program)(ClientProcess&));
  void produce(ClientProcess& process);
  bool transact(client::Producer& producer);
  void trim(ClientProcess& process);
  void work(ClientProcess& process);
  void handle(client::QueueConsumer& queue, const std::vector<client::Job>& jobs);
  void check(const client::Job& job, Time asked);
  void read_letters(ClientProcess& process);
  Fate& fate_of(const client::ConsumedRecord& record) {
    return fates_.at(std::stoul(*record.value));
  }

  SimCluster& cluster_;
  Dice dice_;
  const int64_t pause_ms_;
  const bool has_kafka_rules_;  ///< every delivery counts, and a late accept does not
  bool is_stopping_ = false, is_over_ = false;
  uint64_t confirmed_ = 0, dead_letters_ = 0;
  std::deque<Fate> fates_;  ///< by the number that is the job's value
  /// For each key, when each offset was first received.
  std::map<std::pair<client::TopicPartition, std::string>, std::map<int64_t, Time>> received_;
  std::list<ClientProcess> processes_;
};

}  // namespace strandlog::sim
