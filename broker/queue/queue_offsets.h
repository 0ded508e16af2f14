// QueueOffsets: the requests that describe a queue's progress, list its jobs, or change them.
#pragma once

#include <list>

#include "broker/queue/delivery_parts.h"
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
    uint64_t opening = 0;
    QueueLog::Barrier barrier = 0;  ///< 0: its action has not ended
    bool is_done = false;
    bool is_acting = false;
    size_t range = 0;                ///< the item's next one, whose beginning rises
    std::optional<Offset> job = {};  ///< that the window must reach
    Offset last_of_key = {};
    DeliveryWindow::JobSearch search = {};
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
  Result<QueueReader*> open(Pending& pending, size_t item, const QueuePartitions::Led& led);
  Result<void> export_state(Pending& pending, size_t item, Uid uid, const DeliveryState& state);
  /// These take one step. True if the action has ended.
  Result<bool> act(Pending& pending, size_t item, Replica& replica, QueueReader& reader);
  bool change_dead(Pending& pending, size_t item, Offset log_start, DeliveryWindow& window);
  static bool change_job(Pending& pending, size_t item, Offset offset, DeliveryWindow& window);
  Result<bool> change_jobs_of_key(Pending& pending, size_t item, Replica& replica,
                                  DeliveryWindow& window);
  static Result<void> list_expired(Pending& pending, size_t item, Offset log_start,
                                   const DeliveryState& state);
  void begin(Pending& pending, size_t item);
  /// True if it has responded.
  bool advance(Pending& pending, bool retries);

  QueueContext& context_;
  QueuePartitions& partitions_;
  std::list<Pending> pending_;
  DeliveryParts parts_{context_.turn.now, context_.config.queues.part_bytes};
};

}  // namespace strandlog::broker
