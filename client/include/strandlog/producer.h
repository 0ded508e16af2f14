// Producer: packs records into batches and sends them, in order per partition.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "strandlog/client.h"

namespace strandlog::client {

enum class Acks : uint8_t {
  kNone = 0,    ///< no answer; may be lost
  kLeader = 1,  ///< durable on the leader
  kAll = 2,     ///< durable on a majority of the replicas
};
enum class Compression : uint8_t { kNone = 0, kGzip = 1, kSnappy = 2, kLz4 = 3, kZstd = 4 };

/// Names and meanings as Kafka's producer has them; defaults differ where stated.
struct ProducerConfig {
  Acks acks = Acks::kAll;
  milliseconds linger{0};        ///< linger.ms; 0: what gathered while the last request was out
  uint32_t batch_size = 131072;  ///< batch.size: bytes of one batch before compression
  Compression compression = Compression::kLz4;  ///< compression.type (Kafka: none)
  uint64_t buffer_memory = 33554432;     ///< buffer.memory: bytes accepted and not yet completed
  uint32_t max_request_size = 1048576;   ///< max.request.size: of one request; at most 12 MiB
  uint32_t max_message_bytes = 1048576;  ///< of one record; at most 65 MiB
  milliseconds request_timeout{5000};    ///< request.timeout.ms
  /// delivery.timeout.ms: from send() to its completion; with enable_idempotence at most 600000,
  /// because logs remember producers for a while longer than that.
  milliseconds delivery_timeout{120000};
  milliseconds max_block{60000};  ///< max.block.ms: send() waiting for buffer space
  /// metadata.max.age.ms: after so long it asks whether a topic has more partitions by now.
  milliseconds metadata_max_age{300000};
  uint32_t max_in_flight_batches = 0;  ///< unacknowledged batches over all partitions; 0: no limit
  /// enable.idempotence: what is sent again after a failure is written once, and acknowledged with
  /// its first offset. With Acks::kAll alone.
  bool enable_idempotence = true;
  /// transactional.id: makes the producer transactional; see init_transactions(). It needs
  /// Acks::kAll and enable_idempotence.
  std::string transactional_id = {};
  /// transaction.timeout.ms: the cluster aborts a transaction that stays open for longer.
  milliseconds transaction_timeout{60000};
};

/// By name: see client.h.
STRANDLOG_API Result<void> set(ProducerConfig& config, const std::string& name,
                               const std::string& value);

struct Header {
  std::string key;
  std::optional<std::string> value = {};
};

struct Record {
  std::string topic;
  std::optional<int32_t> partition = {};  ///< else by key (murmur2), else sticky round robin
  std::optional<std::string> key = {};
  std::optional<std::string> value = {};
  std::vector<Header> headers = {};
  std::optional<int64_t> timestamp_ms = {};  ///< since 1970; else now
  /// A message ID of 1 to 256 bytes, which needs a topic with key.index=true. If a record with this
  /// ID was stored in the partition within message.id.window.ms, this one is not stored again. If
  /// that record has another key, this one fails with kConflict. The ID chooses the partition of a
  /// record without a key, and travels as kMessageIdHeader.
  std::optional<std::string> id = {};
};

constexpr const char* kMessageIdHeader = "strandlog-id";

/// From Consumer::group_metadata().
struct GroupMetadata {
  std::string group;
  std::string member = {};  ///< empty: the consumer has not subscribed
  uint64_t generation = 0;
  std::string offset_metadata = {};  ///< as in ConsumerConfig
};

struct Ack {
  int32_t partition = 0;
  int64_t offset = -1;        ///< -1: not known: with Acks::kNone; seldom also where an answer was
                              ///< lost, and the log knows no more than that it has the record
  bool is_duplicate = false;  ///< `offset` is that of an earlier record with the same ID
};

using Callback = std::function<void(Result<Ack>)>;

/// Any thread. Each accepted send() completes exactly once, by its callback, on the library's
/// thread. A callback must neither throw nor block; it may send(), which then is try_send(),
/// but send_sync(), flush() and close() answer kInvalidArgument in it. Completions of one partition
/// come in the order of their sends.
class STRANDLOG_API Producer {
 public:
  struct Totals {
    uint64_t records = 0;  ///< accepted by send()
    uint64_t acked = 0;
    uint64_t failed = 0;
    /// Records sent again after an answer was missing, without enable_idempotence.
    uint64_t possible_duplicates = 0;
    uint64_t bytes = 0;  ///< of keys and values accepted
    uint64_t requests = 0;
    uint64_t batches = 0;
    uint64_t duplicates = 0;  ///< of `acked`: not stored again, because of their IDs
  };
  Producer(Producer&&) noexcept;
  Producer& operator=(Producer&&) noexcept;
  /// Closes it, and waits for its records until their delivery timeout. After Client::interrupt(),
  /// or to abort a transaction, it waits for 5 s at most. In a callback it does not wait: another
  /// thread closes it, and callbacks of what was sent may still come.
  ~Producer();

  /// Accepts one record; waits up to max_block for buffer space (kBusy after it) and for what is
  /// known of a new topic. After any error no callback follows: kTooLarge, kNotFound,
  /// kInvalidArgument and kClosed come at once, kUnreachable when no broker can be asked.
  Result<void> send(Record record, Callback done = {});
  /// For event loops: it never waits, and returns kBusy while the buffer is full. A record for a
  /// topic that is not known yet waits in the buffer, so kNotFound then comes by the callback.
  /// With a max_block of 0, send() does the same.
  Result<void> try_send(Record record, Callback done = {});
  /// As send(), and waits for the outcome.
  Result<Ack> send_sync(Record record);

  // Conditional appends need a topic with key.index=true, Acks::kAll and enable_idempotence, and no
  // transactional_id.

  /// Stores all of the records or none: only if their key's last offset is `last_offset`, which may
  /// be kNoRecord. They must have the same topic and key. The Ack is that of the last one, and only
  /// that one may have an ID. If it is a duplicate, none is stored, whatever the condition says.
  /// kConditionFailed carries the key's last offset, and affects no other record.
  Result<void> send_if(int64_t last_offset, std::vector<Record> records, Callback done = {});
  /// The same, but like try_send().
  Result<void> try_send_if(int64_t last_offset, std::vector<Record> records, Callback done = {});
  /// As send_if(), and waits for the outcome.
  Result<Ack> send_if_sync(int64_t last_offset, std::vector<Record> records);

  /// Waits until everything accepted so far is completed, or kTimeout.
  Result<void> flush(milliseconds patience);
  /// Flushes, then fails what is left with kClosed (written: maybe). Every callback has run when it
  /// returns. Later sends answer kClosed; a later close() just returns the totals.
  Result<Totals> close(milliseconds patience);
  Totals totals() const;
  /// Of the partitions that it has sent to. An aborted transaction and close() reset them.
  std::map<TopicPartition, ProducerStatistics> statistics() const;

  // Transactions. One thread at a time may make these calls, and none of them in a callback. Each
  // waits up to max_block. send() is allowed only between begin and commit or abort. close() aborts
  // an open transaction, or finishes a commit whose outcome is open, and reports it if it cannot.

  /// Call it once. It fences every earlier producer with this transactional_id, and waits until
  /// that producer's last transaction has ended.
  Result<void> init_transactions();
  Result<void> begin_transaction();
  /// The group's offsets, of the next records to read, are committed together with the transaction.
  /// kFenced: the consumer no longer owns all of these partitions. After any error, abort.
  Result<void> send_offsets(const std::map<TopicPartition, int64_t>& offsets,
                            const GroupMetadata& group);
  /// Flushes and commits. After an error with Retry::kSafe the outcome is open: call it again.
  /// After any other error, abort. Consumers see the records a moment after it returns.
  Result<void> commit_transaction();
  /// Records that are not acknowledged yet fail with kClosed. kFenced: another producer has taken
  /// over the transactional_id, and this one must be closed.
  Result<void> abort_transaction();

 private:
  friend class Client;
  friend class RecordCopier;
  class Impl;
  explicit Producer(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

/// Kafka's default partitioner hash (murmur2, seed 0x9747b28c), as a signed 32-bit number.
STRANDLOG_API int32_t murmur2(const void* data, size_t bytes);

}  // namespace strandlog::client
