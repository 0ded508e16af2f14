// KeyIndexes: the indexes of keys of this broker's replicas (ADR 80).
#pragma once

#include "broker/common/batch_scan.h"
#include "broker/keys/key_view.h"
#include "broker/replication/replica_sweep.h"
#include "broker/space/space_account.h"

namespace strandlog::broker {

/// A replica of a topic without key.index=true has no entry here.
class KeyIndexes {
 public:
  /// Finds the saved indexes. Waits for the disk.
  KeyIndexes(KeyContext& context, SpaceAccount& space);

  bool empty() const { return partitions_.empty(); }
  /// It rises with the work that views do on the event loop.
  uint64_t page_reads() const { return context_.page_reads; }
  /// For a leader, of the records below `end`. kUnsupported if its topic has no index, and kBusy
  /// while the index is incomplete.
  Result<KeyView> view(Replica& leader, Offset end);
  /// Null unless the replica's index can be used now.
  KeyIndexer* follow(Replica& replica);
  /// It searches the index as it is now.
  std::shared_ptr<const IdProber> prober_for(const wire::TopicPartition& where);
  /// kInvalidArgument if retention can delete a key's last record, and the topic does not allow it.
  Result<void> check_keeps_keys(const CatalogTopic& topic) const;
  /// kInvalidArgument if view() would be busy until the producer's own transaction has ended.
  Result<void> check_transaction_size(Replica& leader, int64_t producer);
  void report_misplaced_key(const Replica& leader);
  /// At most so many of the replicas whose index is far behind.
  std::vector<Uid> indexing(size_t most) const;

  void on_event(const ReplicaEvent& event);
  void tick();
  void resume();
  Time next_deadline() const;

 private:
  struct Partition {
    std::unique_ptr<KeyIndexer> indexer;
    std::optional<Time> wakes_at = {};
    std::optional<Time> incomplete_since = {};  ///< as a leader
    Time next_misplaced_event = {};
  };

  void advance(Uid uid);
  void wake(Uid uid, Partition& partition, Time at);
  /// Raises conditions, and notes the verdict on its keys. True if it must do so again.
  bool watch_leader(Replica& leader, Partition& partition, KeyIndexer* indexer);
  TrimGate::KeyNeeds needs_of(const Replica& replica);
  void shrink_tails();
  void send_reports();
  void clean_up();

  KeyContext& context_;
  SpaceAccount& space_;
  std::map<Uid, Partition> partitions_;
  std::set<std::pair<Time, Uid>> timers_;
  std::set<Uid> indexing_;
  std::map<wire::TopicPartition, wire::ReportKeyChecks::Item> reports_;
  bool is_reporting_ = false;
  ReplicaSweep sweep_;
  Time next_clean_up_, next_flush_;
};

}  // namespace strandlog::broker
