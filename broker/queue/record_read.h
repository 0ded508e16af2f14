// RecordRead: one read of a queue's records, from the fetch to the decoded chunk.
#pragma once

#include <atomic>

#include "broker/queue/queue_context.h"
#include "broker/queue/record_chunk.h"

namespace strandlog::broker {

/// It reads with a fetch, which handles compaction, transactions and corruption. Compressed batches
/// are decoded on the pool. The partition is marked as changed when poll() may have news.
class RecordRead {
 public:
  struct Request {
    Offset from;
    uint32_t bytes = 0;
    bool reads_committed = false;
    bool is_exact = false;    ///< it reads only what it returns, and keeps its whole first batch
    uint32_t wait_ms = 0;     ///< for a download
    bool may_follow = false;  ///< this broker need not lead
    uint64_t unpacked_bytes = 0;  ///< if it is above the broker's limit
  };

  /// It counts in `reads` while it exists.
  RecordRead(QueueContext& context, const store::ReplicaSpec& spec, const std::string& queue,
             const Request& request, uint64_t& reads);

  Offset from() const { return job_->input.from; }
  /// True when it has ended.
  bool poll();
  /// Requires that it has ended. Nothing if it has read no offset.
  std::optional<RecordChunk> take();

 private:
  struct Job {
    RecordChunk::Input input;
    std::optional<RecordChunk> chunk;
    std::atomic<bool> is_done = false;
  };
  void decode(InternalClient::Response response);

  QueueContext& context_;
  const Uid uid_;
  PendingCall fetch_;
  const std::shared_ptr<Job> job_ = std::make_shared<Job>();
  UsageShare count_;
};

}  // namespace strandlog::broker
