// AppendQueue: admits produce requests and leaders' appends as the journal has room.
#pragma once

#include <vector>

#include "base/metrics.h"
#include "broker/api/scan_queue.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/partition/produce.h"
#include "broker/replication/backlog.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// Work that does not fit the current group commit waits in a Backlog, in order of arrival.
class AppendQueue {
 public:
  AppendQueue(const BrokerConfig& config, const Turn& turn, const BrokerState& broker_state,
              store::Store& store, Replicas& replicas, Metrics& metrics, Produce& produce,
              JobPool* pool)
      : config_(config),
        turn_(turn),
        broker_state_(broker_state),
        store_(store),
        replicas_(replicas),
        metrics_(metrics),
        produce_(produce),
        scans_(config, pool),
        backlog_(config.max_deferred_bytes) {}

  /// Responds with kBusy if the broker is stopping or the backlog is full.
  void add_produce(const ReplyTo& to, wire::ProduceRequest request, Time deadline,
                   const std::vector<Bytes>& frames);
  /// Takes an append from `sender`. Drops it if the backlog is full; the leader sends it again.
  void add_append(const wire::PeerMessage& sender, const wire::RaftMessage& append,
                  const std::vector<Bytes>& frames);
  /// A produce to this partition might get kBusy now, and would not after a wait.
  bool is_backlogged(const wire::TopicPartition& where) const {
    return !backlog_.takes_records(scans_.bytes()) || produce_.is_backlogged(where, produce_bytes_);
  }
  /// Runs waiting work while there is room for it.
  void run();
  /// run() would make progress.
  bool is_ready() const;
  size_t bytes() const { return scans_.bytes() + backlog_.bytes(); }

 private:
  bool has_room_for(const Backlog::Item& next) const;
  bool has_room_for(const wire::RaftMessage& append, const std::vector<Bytes>& frames,
                    bool is_settled) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  Metrics& metrics_;
  Produce& produce_;
  ScanQueue scans_;
  Backlog backlog_;
  size_t produce_bytes_ = 0;  ///< in scans_ and backlog_
};

}  // namespace strandlog::broker
