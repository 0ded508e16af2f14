// Queues: serves the queues of the partitions that this broker leads.
#pragma once

#include <memory>

#include "broker/common/fetch_scope.h"
#include "broker/common/job_pool.h"
#include "broker/log/entry_sizes.h"
#include "broker/log/partition_log.h"
#include "broker/view/service.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

class KeyIndexes;

/// docs/design/queues.md describes its parts.
class Queues : public Service {
 public:
  /// Without a `pool`, it decompresses on the event loop.
  static std::unique_ptr<Queues> create(const ShardContext& context, PartitionLog& log,
                                        EntrySizes& sizes, KeyIndexes& keys, JobPool* pool);

  /// A waiting request ends without records once `may_take` is false.
  virtual void handle(const ReplyTo& to, wire::QueueFetchRequest request, uint32_t deadline_ms,
                      std::function<bool()> may_take, FetchScope scope) = 0;
  virtual bool has_session(uint64_t session, const FetchScope& scope) const = 0;
  virtual void handle(const ReplyTo& to, wire::QueueOffsetsRequest request,
                      uint32_t deadline_ms) = 0;
  /// Checks the windows that have changed since the last call. It reads all their pages.
  virtual std::optional<std::string> find_broken_invariant() = 0;
};

}  // namespace strandlog::broker
