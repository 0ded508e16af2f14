// ProducerCore: how an idempotent producer numbers its batches.
#include <algorithm>
#include <limits>

#include "base/record_batch.h"
#include "client/producer/producer_core.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {
constexpr int64_t kAskAgainMs = 500;
}  // namespace

void ProducerCore::ask_for_number(Time now) {
  if (asks_number_ != 0 || now < asks_again_) return;
  asks_again_ = now.plus_ms(kAskAgainMs);
  asks_number_ =
      any_.ask(now, wire::ProducerIdRequest{}, now.plus_ms(config_.delivery_timeout.count()),
               [this](AnyReply reply) { on_number(std::move(reply)); });
}

// Batches that were packed before have waited for it.
void ProducerCore::on_number(AnyReply reply) {
  asks_number_ = 0;
  const auto* answer = std::get_if<wire::ProducerIdAnswer>(&reply.answer.body);
  if (reply.failure || !answer) {
    Error error = reply.failure ? std::move(*reply.failure)
                                : public_error(strandlog::Code::kInternal,
                                               "the response does not match the request");
    for (Slot slot : active_) queues_.at(slot).last_error = error;
    if (error.code != Code::kDenied) return;
    for (const Slot slot : std::set(active_)) fail_gone(queues_.at(slot), error);
    return;
  }
  id_ = answer->id;
  for (auto& [slot, queue] : queues_) {
    if (queue.id < 0) stamp_again(queue);
  }
}

ProducerStamp ProducerCore::next_stamp(Queue& queue, uint32_t records) const {
  if (!is_numbered()) return {id_, -1, -1};
  if (queue.id < 0) queue.id = id_;
  const ProducerStamp stamp{queue.id, transactional_epoch_.value_or(queue.epoch),
                            queue.next_sequence,
                            transactional_epoch_ ? BatchHeader::kTransactional : uint16_t{0}};
  queue.next_sequence = sequence_after(queue.next_sequence, records);
  return stamp;
}

int32_t ProducerCore::sequence_after(int32_t first, uint32_t records) {
  return static_cast<int32_t>((static_cast<uint32_t>(first) + records) & 0x7fffffff);
}

void ProducerCore::stamp_again(Queue& queue) {
  queue.next_sequence = 0;
  for (Batch& batch : queue.batches) {
    if (batch.state == State::kDone || batch.state == State::kRefused) continue;
    batch.packed = Bytes::take(restamped(batch.packed, next_stamp(queue, batch.records)));
    batch.new_sequence.reset();
    batch.maybe_written = false;
  }
}

// What waits here is certainly not written in the epoch that ends, and can never be again.
void ProducerCore::begin_epoch(Queue& queue) {
  queue.begins_epoch = false;
  if (queue.epoch == std::numeric_limits<int16_t>::max()) {
    queue.id = id_ = -1;  // no epoch is left: the cluster gives another number
    queue.epoch = -1;
  }
  ++queue.epoch;
  stamp_again(queue);
}

// What comes behind the first batch follows from it.
void ProducerCore::out_of_step(Queue& queue, const SentItem& item, const wire::WireError& error) {
  const Error shown = public_error(error, queue.leader);
  if (!queue.batches.empty() && item.batches.front().id == queue.batches.front().id) {
    // Only the coordinator gives a transactional producer another epoch: its transaction fails.
    queue.begins_epoch = !transactional_epoch_;
    bool is_missing = error.code == strandlog::Code::kOutOfSequence;
    for (Batch& batch : queue.batches) {  // the broker has forgotten whether these are there
      if (batch.state == State::kDone) continue;
      if (!transactional_epoch_ && (is_missing || !batch.maybe_written)) continue;
      batch.state = State::kRefused;
      batch.error = shown;
      batch.error.written = Written::kMaybe;
    }
  }
  failed(queue, item, shown, false, true);
}

}  // namespace strandlog::client
