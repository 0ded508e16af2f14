#include "broker/queue/queue_offsets.h"

namespace strandlog::broker {

void QueueOffsets::handle(const ReplyTo& to, wire::QueueOffsetsRequest request,
                          uint32_t deadline_ms) {
  if (request.items.size() > wire::kMaxQueueItems)
    return to.fail(Code::kTooLarge, "a request can name at most 4096 partitions of a queue");
  if (request.resets && !to.principal.is_via_broker)
    return to.fail(Code::kDenied, "only a queue's coordinator can reset its offsets");
  size_t items = 0;
  for (const Pending& other : pending_) items += other.steps.size();
  if (pending_.size() >= 1000 || items >= 20'000)
    return to.fail(Code::kBusy, "too many requests are already describing queues: retry");
  Pending pending{to, context_.turn.now.plus_ms(deadline_ms), std::move(request)};
  for (const auto& item : pending.request.items) pending.answer.items.push_back({item.where});
  pending.steps.resize(pending.request.items.size());
  if (!advance(pending, true)) pending_.push_back(std::move(pending));
}

void QueueOffsets::advance(bool retries) {
  pending_.remove_if([&](Pending& pending) { return advance(pending, retries); });
}

void QueueOffsets::begin(Pending& pending, size_t item) {
  const wire::QueueOffsetsRequest& request = pending.request;
  auto& result = pending.answer.items[item];
  const auto led = partitions_.open(result.where, result.error);
  if (led.queues == nullptr) return;
  auto reader = led.queues->open(*led.replica, request.queue, request.catalog_index);
  if (reader.ok() && request.resets) {
    const Offset start = request.items[item].start;
    if (start > led.replica->high_watermark) {
      reader = Error{Code::kOutOfRange, "the offset is after the log end offset"};
    } else {
      reader = &led.queues->reset(*led.replica, request.queue, start);
    }
  }
  if (!reader.ok()) {
    if (reader.error().code != Code::kBusy) result.error = queue_error(reader.error());
    return;
  }
  context_.changed.insert(led.replica->spec.uid);
  const auto counts = (*reader)->counts();
  if (!counts && !request.resets) return;
  result.start = (*reader)->window().state().start();
  result.counts = counts.value_or(QueueCounts{});
  pending.steps[item] = {led.replica->spec.uid, led.queues->term(), led.queues->log().barrier()};
}

bool QueueOffsets::advance(Pending& pending, bool retries) {
  bool is_done = true;
  for (size_t i = 0; i < pending.steps.size(); ++i) {
    Step& step = pending.steps[i];
    auto& error = pending.answer.items[i].error;
    if (step.is_done || error) continue;
    if (step.barrier == 0) {
      if (retries) begin(pending, i);
    } else if (const auto led = partitions_.find(step.uid);
               led.queues && led.queues->term() == step.term) {
      step.is_done = led.queues->log().has_passed(step.barrier);
    } else {
      error = queue_error({Code::kStale, "the partition's leader has changed: retry"});
    }
    if (step.is_done || error) continue;
    if (pending.deadline <= context_.turn.now) {
      error = queue_error({Code::kTimeout, "the queue's state was not confirmed in time: retry"});
    } else {
      is_done = false;
    }
  }
  if (is_done) pending.to.answer(std::move(pending.answer));
  return is_done;
}

}  // namespace strandlog::broker
