// DeadLetters: writes the dying records of one queue in one partition to its dead-letter topic.
#pragma once

#include "base/record_batch.h"
#include "broker/queue/queue_log.h"
#include "broker/queue/record_cache.h"

namespace strandlog::broker {

/// One batch at a time takes three steps, so a new leader may repeat a letter but never omits one:
///   1. The records are committed as dying, so that no worker gets them again.
///   2. The dead-letter topic acknowledges the batch.
///   3. The records are marked as done.
class DeadLetters {
 public:
  DeadLetters(QueueContext& context, const store::ReplicaSpec& spec, const std::string& queue,
              Index id, DeliveryWindow& window, RecordCache& cache, QueueLog& log)
      : context_(context),
        spec_(spec),
        queue_(queue),
        id_(id),
        window_(window),
        cache_(cache),
        log_(log) {}

  /// Returns an offset if the cache must read it first.
  std::optional<Offset> advance();
  /// The records of the current batch stay dying.
  void abandon();

 private:
  /// After each batch that was too large, it takes the next form.
  enum class Form { kMany, kOne, kWithoutRecord };

  std::optional<Offset> build();
  void add_letter(BatchBuilder& builder, Offset offset, const RecordChunk* chunk) const;
  Result<void> send();
  void finish(const Result<void>& result);

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  const std::string& queue_;
  const Index id_;
  DeliveryWindow& window_;
  RecordCache& cache_;
  QueueLog& log_;
  Form form_ = Form::kMany;
  std::vector<Offset> offsets_;
  Bytes batch_;
  QueueLog::Barrier barrier_ = 0;
  PendingCall produce_;
  Time try_again_;
  uint64_t failures_ = 0;  ///< in a row
  UsageShare writes_{context_.dead_letter_writes};
};

}  // namespace strandlog::broker
