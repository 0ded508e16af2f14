// QueueOffsets: the requests that describe a queue's progress, list its jobs, or change them.
#pragma once

#include <list>

#include "broker/queue/queue_partition.h"

namespace strandlog::broker {

/// At most 1000 requests wait, with about 20,000 partitions in all.
class QueueOffsets {
 public:
  QueueOffsets(QueueContext& context, QueuePartitions& partitions)
      : context_(context), partitions_(partitions) {}

  void handle(const ReplyTo& to, wire::QueueOffsetsRequest request, uint32_t deadline_ms);
  /// Call it when partitions have changed, and once per tick with `retries`.
  void advance(bool retries);

 private:
  struct Step {
    Uid uid;
    Term term;
    QueueLog::Barrier barrier = 0;  ///< 0: it has not begun
    bool is_done = false;
  };
  struct Pending {
    ReplyTo to;
    Time deadline;
    wire::QueueOffsetsRequest request;
    wire::QueueOffsetsAnswer answer = {};
    std::vector<Step> steps = {};
    size_t expired_left = wire::kMaxJobRanges;  ///< ranges that the response can still take
    size_t exported_bytes = 0;
  };
  Result<void> check(const ReplyTo& to, const wire::QueueOffsetsRequest& request) const;
  void act(Pending& pending, size_t item, const Replica& replica, QueueReader& reader) const;
  void begin(Pending& pending, size_t item);
  /// True if it has responded.
  bool advance(Pending& pending, bool retries);

  QueueContext& context_;
  QueuePartitions& partitions_;
  std::list<Pending> pending_;
};

}  // namespace strandlog::broker
