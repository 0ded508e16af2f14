// ProducerCore: sends batches, in order per partition, until each is acknowledged or given up.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/producer/accumulator.h"
#include "client/rpc/any_broker.h"
#include "client/rpc/request_table.h"
#include "client/rpc/router.h"
#include "client/rpc/throttles.h"

namespace strandlog::client {

struct ProducerPace {
  size_t requests_per_leader = 4;  ///< in flight; what arrives meanwhile is packed together
  /// Of one partition. With more than 1 the order is also the broker's to keep: one that refuses an
  /// item (busy, say) refuses the rest of that attempt (broker/partition/fence.h).
  size_t requests_per_partition = 4;
};

/// One ordered queue per partition. Several requests per leader are under way at a time; a link
/// and a broker keep their order. After a failure the partition is stopped, waits until all of its
/// requests are answered or past their deadline, and is sent again from the first batch without an
/// acknowledgement. Callbacks run inside turn() and abort().
///
/// An idempotent producer has a number from the cluster and numbers its batches per partition, so
/// that the brokers find what is there already. Where something is missing before its first batch
/// (it was given up, say), it goes on in a new epoch: nothing of the one before counts any more.
class ProducerCore {
 public:
  /// `fence_id` tells the others apart; see broker/partition/fence.h.
  ProducerCore(RequestTable& requests, Router& router, AnyBroker& any, BatchSource& source,
               const ProducerConfig& config, int64_t fence_id, ProducerPace pace = {});
  ~ProducerCore();
  ProducerCore(const ProducerCore&) = delete;
  ProducerCore& operator=(const ProducerCore&) = delete;

  void turn(Time now);
  /// Needs turn() by then even if nothing arrives.
  Time next_deadline() const;
  /// Completes everything with kClosed; takes nothing any more.
  void abort();
  Time turn_time() const { return now_; }
  /// Tells the source what the router knows of the topic.
  void publish_partitions(const std::string& topic);
  std::map<TopicPartition, ProducerStatistics> statistics() const;

  /// For a transactional producer, before its first batch. It then keeps this ID and epoch.
  void set_identity(int64_t producer, int16_t epoch) {
    id_ = producer;
    transactional_epoch_ = epoch;
  }
  /// Only while no batch is waiting.
  void begin_transaction(uint64_t number) { transaction_ = number; }
  /// Why the first failed batch has failed.
  const std::optional<Error>& first_failure() const { return first_failure_; }
  void note_failure(const Error& error) {
    if (!first_failure_) first_failure_ = error;
  }

 private:
  enum class State { kUnsent, kSent, kDone, kRefused };
  /// One gathered batch has this many ids here: halves of halves need some of their own.
  static constexpr uint64_t kIdsOfBatch = 1u << 20;
  /// What has become of a record, in a batch that had duplicates.
  struct Place {
    int32_t record = -1;  ///< its position in `packed`, or that of the one that it repeats
    int64_t offset = -1;  ///< without such a position: of the stored record with its ID
    bool is_duplicate = false;
    bool has_other_key = false;  ///< the record with its ID has another key, so it has failed
  };
  struct Batch {
    uint64_t id = 0;  ///< the first of its `ids`
    uint64_t ids = kIdsOfBatch;
    bool settles = true;  ///< the gathered batch ends with this one
    Bytes packed;
    uint32_t records = 0;
    uint64_t memory_bytes = 0;
    std::vector<Callback> callbacks;
    Time expires;
    std::optional<Partitioning> hashed_for;
    State state = State::kUnsent;
    bool maybe_written = false;  ///< sent before, without a clear "not written"
    int64_t offset = -1;         ///< kDone
    Error error;                 ///< kRefused
    bool needs_index = false;
    std::optional<int64_t> condition;
    std::vector<Place> places;            ///< as gathered; empty while `packed` has them all
    std::optional<int32_t> new_sequence;  ///< `packed` gets it before it is sent again
  };
  struct Queue {
    Slot slot = 0;
    TopicPartition where;
    std::deque<Batch> batches;  ///< the first is not completed
    size_t requests = 0;        ///< under way with batches of this queue
    uint32_t attempt = 0;       ///< how often it began anew after a failure
    bool stopped = false;
    uint64_t alone_until = 0;  ///< batches with a lower id travel one to a request
    Time retry_at;
    Time refresh_at;  ///< without a usable leader: ask for metadata again
    LeaderBackoff backoff;
    Backoff refresh_backoff;
    int64_t id = -1;  ///< its producer's, as of its first epoch; -1: none yet
    int16_t epoch = 0;
    int32_t next_sequence = 0;
    bool begins_epoch = false;  ///< once nothing is under way any more
    Error last_error;           ///< the first of attempt …
    std::optional<uint32_t> told_attempt;
    std::string leader;              ///< it was last sent to
    uint64_t acked = 0, failed = 0;  ///< records
    Term term;         ///< that its items name; 0 unless the topic has an index of keys
    Term routed_term;  ///< the last one that the router has told
  };
  struct SentBatch {
    uint64_t id = 0;
    uint32_t records = 0;
  };
  struct SentItem {
    Slot slot = 0;
    TopicId topic;  ///< of that name when it was sent: another one may have it by now
    std::vector<SentBatch> batches;
    bool names_term = false;
  };
  struct Sent {
    std::string address;
    std::vector<SentItem> items;
  };

  bool is_numbered() const { return config_.enable_idempotence && config_.acks == Acks::kAll; }
  void ask_for_number(Time now);
  void on_number(AnyReply reply);
  ProducerStamp next_stamp(Queue& queue, uint32_t records) const;
  static int32_t sequence_after(int32_t first, uint32_t records);
  void stamp_again(Queue& queue);
  void begin_epoch(Queue& queue);
  void out_of_step(Queue& queue, const SentItem& item, const wire::WireError& error);
  void leave_silent(Time now);
  void collect(Time now);
  bool may_take_open(Time now, const GatheredBatch& gathered);
  void enqueue(GatheredBatch gathered);
  strandlog::Result<Bytes> packed(const BatchBuilder& builder, const ProducerStamp& stamp) const;
  void follow_topic(const std::string& topic);
  void refuse_misplaced(Queue& queue);
  std::map<std::string, std::vector<Slot>> sendable(Time now);
  std::string usable_leader(Time now, Queue& queue);
  void send_all(Time now, const std::string& address, std::vector<Slot> slots);
  bool pack(Slot slot, Outgoing& outgoing, wire::ProduceRequest& request, SentItem& item,
            size_t& bytes);
  bool submit(Time now, Outgoing outgoing, wire::ProduceRequest request, Sent sent);
  void count_sending(const Sent& sent);
  void on_reply(uint64_t key, Reply reply);
  void on_item(const SentItem& item, const wire::ProduceAnswer* answer, const Error& whole,
               bool clearly_not);
  void on_item_error(Queue& queue, const SentItem& item, const wire::WireError& error);
  void written(Queue& queue, const SentItem& item, const wire::ProduceAnswer::Item* answer);
  void refused(Queue& queue, const SentItem& item, Error error);
  // producer_keys.cc
  /// Fails the batches that need an index which the topic does not have.
  void refuse_unindexed(Queue& queue);
  static void follow_term(Queue& queue, const TopicRoute& route);
  void on_refusal(Queue& queue, const SentItem& item, const wire::ProduceAnswer::Item& answer);
  strandlog::Result<void> remove_duplicates(Batch& batch, const wire::KeyRefusal& refusal) const;
  static void restamp(Batch& batch);
  static bool may_be_split(const Batch& batch, const Error& error);
  strandlog::Result<void> split(Queue& queue, Batch& first);
  void failed(Queue& queue, const SentItem& item, Error error, bool maybe, bool at_once);
  void fail_gone(Queue& queue, Error error);
  void restart(Time now, Queue& queue);
  void stop(Time now, Queue& queue);
  void expire(Time now, Queue& queue);
  void advance(Queue& queue);
  void complete(Queue& queue, Batch& batch);
  void collect_everything();
  Batch* find(Queue& queue, uint64_t id);
  bool has_unsent(const Queue& queue) const;

  RequestTable& requests_;
  Router& router_;
  AnyBroker& any_;
  BatchSource& source_;
  ProducerConfig config_;
  int64_t id_;                ///< -1: the cluster has not given it yet
  uint64_t asks_number_ = 0;  ///< inquiry under way
  std::optional<int16_t> transactional_epoch_;
  uint64_t transaction_ = 0;
  std::optional<Error> first_failure_;
  Time asks_again_;
  ProducerPace pace_;
  Time now_;
  Throttles throttles_;
  bool closed_ = false;
  struct Published {
    Partitioning partitioning;
    Time until;
  };
  std::map<std::string, Published> published_;  ///< by topic
  std::map<Slot, Queue> queues_;
  std::set<Slot> active_;                    ///< with batches
  std::map<std::string, size_t> in_flight_;  ///< requests per leader address
  uint64_t next_key_ = 1;
  std::map<uint64_t, Sent> sent_;
  std::map<uint64_t, uint64_t> request_ids_;  ///< key → request
  Time next_linger_ = kNoDeadline;
  Slot rotation_ = 0;
  Settled settled_;
};

}  // namespace strandlog::client
