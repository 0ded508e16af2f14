// KafkaWorkload: Kafka producers and a classic group in a simulated cluster, and their checks.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/kafka_link.h"

namespace strandlog::sim {

/// The producers are idempotent and keep five batches in flight. Their records go into the
/// cluster's History, so the invariants of native records hold for them too. Checks I27 to I30.
class KafkaWorkload {
 public:
  /// Starts the clients. `topic` must exist until finish() has returned.
  KafkaWorkload(SimCluster& cluster, uint64_t seed, std::string topic, uint32_t partitions);

  /// Nothing new is produced. What is in flight is still retried.
  void stop_producing() { is_producing_ = false; }
  /// I24: in a healed cluster every record is acknowledged and the group commits again within 60 s.
  /// Then all clients end.
  void finish();
  /// Acknowledged records, generations that were assigned, and commits that had a response.
  uint64_t checked() const { return checked_; }

 private:
  struct Batch {
    Sent* sent;
    int32_t sequence;
  };
  struct Member {
    KafkaLink link;
    Dice dice;
    bool commits;
    std::string id = {};
    int32_t generation = -1;
  };

  std::string any_broker(Dice& dice) const;
  Task<bool> produce(uint32_t client, Dice dice);
  Task<bool> find_leader(KafkaLink& link, Dice& dice, int32_t partition);
  /// Removes the batches that are acknowledged. False: the producer needs a new ID.
  Task<bool> send_window(KafkaLink& link, Dice& dice, int64_t producer, std::deque<Batch>& window);
  Task<bool> take_part(bool commits, Dice dice);
  Task<kafka::ErrorCode> join_and_sync(Member& member);
  Task<kafka::ErrorCode> stay(Member& member);
  Task<kafka::ErrorCode> commit(Member& member, int32_t generation, int64_t offset);
  Task<bool> check_committed(Member& member);

  SimCluster& cluster_;
  const std::string topic_;
  const uint32_t partitions_;
  Coroutines coroutines_{cluster_.schedule()};
  bool is_producing_ = true;
  size_t open_records_ = 0;
  uint64_t checked_ = 0;
  uint64_t assignments_made_ = 0;
  std::map<int32_t, std::string> assignments_;  ///< by generation, as members have received them
  int64_t acknowledged_offset_ = -1;
  std::list<Task<bool>> clients_;
};

}  // namespace strandlog::sim
