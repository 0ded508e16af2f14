// Produce: validates batches, proposes them, and answers when they are as durable as was asked.
#pragma once

#include <boost/container/small_vector.hpp>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <variant>
#include <vector>

#include "base/metrics.h"
#include "base/record_batch.h"
#include "broker/catalog/catalog.h"
#include "broker/common/batch_scan.h"
#include "broker/common/conditions.h"
#include "broker/common/config.h"
#include "broker/common/counters.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/partition/fence.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"
#include "broker/view/producer_ids.h"
#include "store/producers.h"
#include "store/store.h"

namespace strandlog::broker {

class KeyIndexer;
class KeyIndexes;

class Produce {
 public:
  /// `keys` may be null if no topic has an index of keys.
  Produce(const BrokerConfig& config, ProducerIds& producer_ids, const Turn& turn,
          store::Store& store, Replicas& replicas, const Catalog& catalog,
          const PartitionLocator& locator, const PeerHealth& health, Metrics& metrics,
          Conditions& conditions, KeyIndexes* keys = nullptr)
      : config_(config),
        producer_ids_(producer_ids),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        metrics_(metrics),
        conditions_(conditions),
        keys_(keys) {}

  /// Each item succeeds or fails as a whole; a batch that is refused changes nothing.
  void handle(const ReplyTo& to, const wire::ProduceRequest& request, Time deadline,
              const std::vector<Bytes>& frames, BatchScans scans = {});
  /// What a scan of the request's frames needs for topics with an index of keys.
  IdProbers probers_for(const wire::ProduceRequest& request) const;
  /// Refuses the whole request; what follows it in its producer's pipeline is refused as well.
  void refuse(const ReplyTo& to, const wire::ProduceRequest& request,
              const std::vector<Bytes>& frames, wire::WireError error);
  /// Commit or durable index of a replica moved: answers whoever waited for it.
  void advanced(const Replica& replica);
  /// Whether a leader that missed a batch was one.
  void on_read_index(const raft::ReadReady& ready);
  /// A number that no other producer has or had.
  void handle(const ReplyTo& to, const wire::ProducerIdRequest& request);
  /// Ends a transaction in each partition, and responds when the markers are committed.
  void handle(const ReplyTo& to, const wire::WriteMarkersRequest& request, Time deadline);
  /// What was appended and not committed may or may not survive: tells the producers so.
  void lost_leadership(Uid uid);
  /// False once this turn has unpacked so much that further requests must wait: Raft's heartbeats
  /// leave only at the end of a turn. It stays false in the next turn, which serves the requests
  /// that have arrived meanwhile.
  bool has_time_left() const { return !is_yielding_ && unpacked_in_turn_ < kUnpackedBytesPerTurn; }
  /// The partition might refuse records with kBusy once `waiting_bytes` more have been appended.
  bool is_backlogged(const wire::TopicPartition& where, uint64_t waiting_bytes) const;
  /// Ends a turn.
  void expire();
  Time next_deadline() const;
  size_t waiting() const { return by_deadline_.size(); }

 private:
  static constexpr uint64_t kUnpackedBytesPerTurn = 8u << 20;
  /// In one response. Each further item names one.
  static constexpr size_t kMaxBadRecords = 1000, kMaxDuplicates = 32'768;

  struct Pending {
    ReplyTo to;
    wire::ProduceAnswer answer;
    std::vector<bool> decided;  ///< by item
    size_t open = 0;            ///< items not decided yet
    Time arrived, deadline;
    bool answered = false;
    /// By item. One counts only once the log that it was judged against is committed and confirmed.
    std::map<size_t, wire::KeyRefusal> refusals;
  };
  struct Waiter {
    Index index;
    std::shared_ptr<Pending> pending;
    size_t item;
    Sender sender;
    wire::TopicPartition where;  ///< of the item: the answer may have left at its deadline
  };
  /// An item that was asked to be durable here only, and is not committed yet. It may be lost with
  /// the leadership, its answer on the way: then nothing behind it may be accepted.
  struct Uncommitted {
    Index index;
    wire::TopicPartition where;
    Sender sender;
  };
  struct Waiters {
    Term term;  ///< they were appended in
    std::deque<Waiter> committed, durable;
    std::deque<Waiter> replicated;  ///< for min.insync.replicas above a majority
    Index overdue;                  ///< of the last of those that timed out
    std::deque<Uncommitted> uncommitted;
  };

  struct Accepted {
    Replica* replica = nullptr;
    Index last;  ///< of its batches
    int64_t append_time_ms = 0;
    boost::container::small_vector<Offset, 1> offsets;  ///< of the first records of its batches
    bool are_adjacent = true;
    bool waits_for_more = false;  ///< than a majority
    Sender sender;
    std::optional<wire::KeyRefusal> refusal;  ///< `last` is then the end of the log
  };
  struct Batch {
    ByteView bytes;
    uint32_t records = 0;
    std::optional<store::ProducerBatch> producer;
    Bytes rewritten = {};    ///< owns `bytes` if the broker has changed the header
    bool is_checked = true;  ///< false: the log has it already, so its records were not looked at
    std::shared_ptr<const RecordKeys> keys = {};  ///< for a topic with an index
    const IdProbe* probe = nullptr;
  };
  struct BatchRule {
    size_t max_bytes = 0;
    RecordRule records = {};
    bool uses_append_time = false;
    bool compares_crcs = true;
    /// Wire version 1 lets a producer mark its batch as LogAppendTime. Kafka does not.
    bool accepts_append_time_mark = true;
    std::optional<wire::KeyPlacement> placement = {};  ///< of a topic with an index
  };
  /// An item whose batch does not fit what this leader has.
  struct Doubted {
    std::shared_ptr<Pending> pending;
    size_t item;
    wire::WireError error;
  };

  static Sender sender_of(const wire::ProduceRequest& request,
                          const wire::ProduceRequest::Item& item, const std::vector<Bytes>& frames,
                          size_t first);
  std::variant<Accepted, wire::WireError> accept(const wire::ProduceRequest::Item& item,
                                                 const Sender& sender, bool waits_for_all,
                                                 const std::vector<Bytes>& frames, size_t first);
  Result<void> split(const Replica& replica, ByteView frame, const BatchRule& rule,
                     std::vector<Batch>& out);
  /// Returns the highest timestamp of the records.
  Result<int64_t> check_records(const BatchHeader& header, ByteView batch, const RecordRule& rule);
  Result<std::vector<Batch>> batches_of(const Replica& replica,
                                        const wire::ProduceRequest::Item& item,
                                        const std::vector<Bytes>& frames, size_t first);
  /// Checks a batch that is not stored yet against its topic, and corrects its timestamp.
  Result<void> prepare(const Replica& replica, const BatchHeader& header, const BatchRule& rule,
                       Batch& batch);
  Result<bool> is_written(const wire::ProduceRequest::Item& item, const Batch& batch,
                          Accepted& accepted) const;
  /// For a batch that continues no sequence of the partition's table.
  Result<void> admit_unknown(const Replica& replica, const store::ProducerBatch& batch,
                             wire::EarlierBatches earlier) const;
  Result<void> append_item(const wire::ProduceRequest::Item& item,
                           const std::vector<Batch>& batches, Accepted& accepted);
  // produce_transactions.cc
  Result<void> check_transaction(const Replica& replica, const wire::ProduceRequest::Item& item,
                                 const std::vector<Batch>& batches) const;
  /// The index whose commit ends the transaction there.
  Result<Index> append_marker(Replica& replica, const wire::WriteMarkersRequest& request);
  // produce_keys.cc
  /// Sets the batch's keys, and checks that they belong in the partition.
  Result<void> take_keys(const Replica& replica, const wire::KeyPlacement& placement, Batch& batch);
  /// For the batches from `first` on, which are new. Returns the end of those that may be stored.
  Result<size_t> judge_keys(const wire::ProduceRequest::Item& item,
                            const std::vector<Batch>& batches, size_t first, Accepted& accepted);
  /// Its entries are committed, so only the leader's term remains to be confirmed.
  void confirm_refusal(const Waiter& waiter);
  /// Returns the error that goes with it.
  wire::WireError publish_refusal(Pending& pending, size_t item);
  // produce_in_sync.cc
  /// min.insync.replicas, up to the number of replicas; 0 if a majority satisfies it.
  size_t needed_replicas(const Replica& leader) const;
  Result<void> check_in_service(const Replica& leader) const;
  /// The last index that enough replicas have flushed.
  Index replicated_index(const Replica& leader) const;
  void release_replicated();

  void wait_for(std::deque<Waiter>& waiters, Waiter waiter);
  void refuse(const std::shared_ptr<Pending>& pending, size_t item, wire::WireError error);
  void decide(Pending& pending, size_t item, std::optional<wire::WireError> error);
  void release(std::deque<Waiter>& waiters, Index up_to);
  void fail_all(std::deque<Waiter>& waiters, const wire::WireError& error);

  const BrokerConfig& config_;
  ProducerIds& producer_ids_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  Metrics& metrics_;
  Conditions& conditions_;
  KeyIndexes* keys_;
  uint64_t& requests_total_ = metrics_.counters[counter_name("produce_requests_total")];
  uint64_t& records_total_ = metrics_.counters[counter_name("produce_records_total")];
  uint64_t& batches_total_ = metrics_.counters[counter_name("produce_batches_total")];
  uint64_t& bytes_total_ = metrics_.counters[counter_name("produce_bytes_total")];
  Histogram& duration_us_ = metrics_.histograms[kProduceHistogram];
  Fence fence_;
  std::unordered_map<Uid, Waiters> waiters_;  // order never escapes
  std::set<Uid> replicating_;                 ///< those that may have `replicated` waiters
  std::map<uint64_t, Doubted> doubted_;  ///< by the token of a read that confirms the leadership
  /// Bytes unpacked for the request being handled, and for its items before the present one.
  uint64_t unpacked_ = 0, unpacked_before_item_ = 0;
  BatchScans scans_;            ///< of the request being handled
  RecordFindings findings_;     ///< of the item being handled
  size_t duplicates_left_ = 0;  ///< for the response to the request being handled
  uint64_t unpacked_in_turn_ = 0;
  bool is_yielding_ = false;  ///< the last turn reached kUnpackedBytesPerTurn
  std::multimap<Time, std::weak_ptr<Pending>> by_deadline_;
};

}  // namespace strandlog::broker
