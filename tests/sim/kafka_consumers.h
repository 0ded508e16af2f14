// KafkaConsumers: Kafka fetches and a group of the consumer protocol (KIP-848), and their checks.
#pragma once

#include <array>
#include <list>
#include <set>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/kafka_link.h"

namespace strandlog::sim {

/// What the reader gets goes into the cluster's History, so I4, I6 and I8 hold for it. The members
/// check I38.
class KafkaConsumers {
 public:
  /// Starts the clients. `topic` must exist until finish() has returned.
  KafkaConsumers(SimCluster& cluster, uint64_t seed, std::string topic, uint32_t partitions);

  /// I24: in a healed cluster the reader gets a response and every partition gets an owner within
  /// 120 s. Then all clients end.
  void finish();
  /// Fetched records, and assignments that were taken up.
  uint64_t checked() const { return checked_; }

 private:
  struct Member {
    std::string id;
    int32_t epoch = 0;
    std::set<int32_t> partitions = {};
    /// It stops reading then, well before its session can have expired.
    Time reads_until = {};
  };

  /// Points the link at the partition's leader, and learns the topic's ID.
  Task<bool> find_leader(KafkaLink& link, Dice& dice, int32_t partition);
  Task<bool> read(Dice dice);
  /// Returns the next offset to fetch.
  int64_t take(const kafka::Records& records, const Place& where, size_t run, int64_t offset);
  Task<bool> take_part(size_t slot, Dice dice);
  /// False: the member must find its coordinator again.
  Task<bool> heartbeat(KafkaLink& link, Member& member);
  void take_up(Member& member, const kafka::ConsumerGroupHeartbeatResponse::Assignment& assignment);
  size_t owned_partitions() const;

  SimCluster& cluster_;
  const std::string topic_;
  const uint32_t partitions_;
  kafka::Uuid topic_id_{};
  Coroutines coroutines_{cluster_.schedule()};
  std::array<Member, 3> members_;
  bool members_come_and_go_ = true;
  uint64_t members_made_ = 0;
  uint64_t responses_ = 0;
  uint64_t checked_ = 0;
  std::list<Task<bool>> clients_;
};

}  // namespace strandlog::sim
