// RecordCache: reads the records that one queue needs of a partition, and keeps them for a while.
#pragma once

#include <atomic>
#include <map>

#include "broker/queue/delivery_window.h"
#include "broker/queue/queue_context.h"
#include "broker/queue/record_chunk.h"

namespace strandlog::broker {

/// It reads with a fetch, which handles compaction, transactions and corruption. One read runs at a
/// time. It keeps about 8 MiB, and all caches together about a quarter of the fetches' memory.
class RecordCache {
 public:
  struct Wanted {
    Offset from;
    uint32_t bytes = 0;
    bool is_urgent = false;  ///< otherwise it only reads ahead
    bool is_remote = false;
  };

  RecordCache(QueueContext& context, const store::ReplicaSpec& spec, const std::string& queue)
      : context_(context), spec_(spec), queue_(queue) {}

  /// The chunk that covers the offset, or null. Valid until the next call of another method.
  const RecordChunk* find(Offset offset);
  /// The beginning of the next chunk, or the highest offset.
  Offset next_after(Offset offset) const;
  /// Does nothing if it cannot start now.
  void read(const Wanted& wanted, bool reads_committed);
  /// Takes a finished read, and evicts what the window needs least. True if one has finished.
  bool poll(const DeliveryWindow& window);
  bool is_reading() const { return job_ != nullptr; }
  /// The last read from the archive has returned nothing, so others should not wait for the next.
  bool awaits_archive() const { return awaits_archive_; }
  bool may_read_remote() const { return context_.turn.now >= read_remote_again_; }
  void clear();

 private:
  struct Job {
    RecordChunk::Input input;
    std::optional<RecordChunk> chunk;
    std::atomic<bool> is_done = false;
    bool is_remote = false;
  };
  struct Cached {
    RecordChunk chunk;
    Time used;
  };
  using Chunks = std::map<Offset, Cached>;
  void decode(InternalClient::Response response);
  void insert(RecordChunk chunk, const DeliveryWindow& window);
  Chunks::iterator evict(Chunks::iterator at);

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  const std::string& queue_;
  Chunks chunks_;  ///< by their ends; they do not overlap
  PendingCall fetch_;
  std::shared_ptr<Job> job_;
  Time read_again_, read_remote_again_;
  bool awaits_archive_ = false;
  UsageShare bytes_{context_.cached_bytes}, reads_{context_.reads};
};

}  // namespace strandlog::broker
