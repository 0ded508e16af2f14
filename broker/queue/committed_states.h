// CommittedStates: follows the committed schedules of one replica's queues.
#pragma once

#include "broker/queue/delivery_state.h"
#include "broker/queue/queue_context.h"

namespace strandlog::broker {

/// It keeps only the schedule and the spans of each state. At a corrupt entry, it waits for the
/// repair or the next snapshot.
class CommittedStates {
 public:
  struct Queue {
    Index id;  ///< of the subscription
    DeliveryState state;
  };

  explicit CommittedStates(QueueContext& context) : context_(context) {}

  /// True if queues() has every committed entry.
  bool follow(const Replica& replica);
  /// False if the read is another's.
  bool on_read(const store::ReadDone& event);
  const std::map<std::string, Queue>& queues() const { return queues_; }
  Index last_entry() const { return applied_; }

 private:
  void apply(const store::ReadResult& result);

  QueueContext& context_;
  std::map<std::string, Queue> queues_;
  Index applied_, reading_;
  bool lacks_entry_ = false;
  uint64_t ticket_ = 0;
  Time read_again_;
};

}  // namespace strandlog::broker
