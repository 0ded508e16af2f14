// ProducerCore: what an answer, its absence and time do to a partition's queue.
#include <algorithm>

#include "base/log.h"
#include "client/producer/producer_core.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

bool is_out_of_step(strandlog::Code code) {
  return code == strandlog::Code::kOutOfSequence || code == strandlog::Code::kFenced ||
         code == strandlog::Code::kUnknownProducer;
}

}  // namespace

ProducerCore::Batch* ProducerCore::find(Queue& queue, uint64_t id) {
  auto found =
      std::lower_bound(queue.batches.begin(), queue.batches.end(), id,
                       [](const Batch& batch, uint64_t wanted) { return batch.id < wanted; });
  return found != queue.batches.end() && found->id == id ? &*found : nullptr;
}

void ProducerCore::on_reply(uint64_t key, Reply reply) {
  Sent sent = std::move(sent_[key]);
  sent_.erase(key);
  request_ids_.erase(key);
  --in_flight_[sent.address];
  throttles_.note(now_, sent.address, reply.answer.throttle_ms);
  const auto* answer = std::get_if<wire::ProduceAnswer>(&reply.answer.body);
  Error whole = public_error(strandlog::Code::kInternal,
                             sent.address + ": the response does not match the request");
  bool clearly_not = false;
  if (reply.failure) {
    whole = std::move(*reply.failure);
    clearly_not = whole.written == Written::kNo;
  } else if (reply.answer.error) {
    whole = public_error(*reply.answer.error, sent.address);
    clearly_not = certainly_not_written(reply.answer.error->code);
  }
  bool usable = !reply.failure && !reply.answer.error;
  for (const SentItem& item : sent.items) {
    on_item(item, usable ? answer : nullptr, whole, clearly_not);
  }
}

void ProducerCore::on_item(const SentItem& item, const wire::ProduceAnswer* answer,
                           const Error& whole, bool clearly_not) {
  Queue& queue = queues_[item.slot];
  --queue.requests;
  const wire::TopicPartition where{item.topic, static_cast<uint32_t>(queue.where.partition)};
  const wire::ProduceAnswer::Item* mine = nullptr;
  if (answer != nullptr) {
    for (const auto& one : answer->items) {
      if (one.where == where) mine = &one;
    }
  }
  if (mine == nullptr) {
    failed(queue, item, whole, !clearly_not, false);
  } else if (!mine->error) {
    written(queue, item, mine);
  } else if (mine->refusal) {
    on_refusal(queue, item, *mine);
  } else if (mine->term != Term{}) {
    queue.term = mine->term;
    failed(queue, item, public_error(*mine->error, queue.leader), false, true);
  } else {
    on_item_error(queue, item, *mine->error);
  }
  advance(queue);
}

void ProducerCore::on_item_error(Queue& queue, const SentItem& item, const wire::WireError& error) {
  bool maybe = !certainly_not_written(error.code);
  Error shown = public_error(error, queue.leader);
  bool hinted = false;
  if (error.code == strandlog::Code::kNotLeader) {
    router_.learn(queue.where.topic, static_cast<uint32_t>(queue.where.partition), error);
    std::string next =
        router_.leader_of(queue.where.topic, static_cast<uint32_t>(queue.where.partition));
    hinted = !next.empty() && next != queue.leader;
  }
  if (is_numbered() && is_out_of_step(error.code)) return out_of_step(queue, item, error);
  // Not found: a broker may lag behind the catalog; metadata decides whether the topic is gone.
  // It also decides whether the topic has an index of keys.
  const bool may_lag =
      error.code == strandlog::Code::kNotFound ||
      (error.code == strandlog::Code::kUnsupported &&
       std::ranges::any_of(queue.batches, [](const Batch& batch) { return batch.needs_index; }));
  const bool final = !maybe && !is_retriable(error.code) && !may_lag;
  if (final) {
    refused(queue, item, std::move(shown));
  } else {
    failed(queue, item, std::move(shown), maybe, hinted);
  }
}

void ProducerCore::written(Queue& queue, const SentItem& item,
                           const wire::ProduceAnswer::Item* answer) {
  Offset next = answer ? answer->base_offset : wire::kOffsetForgotten;
  for (size_t i = 0; i < item.batches.size(); ++i) {
    if (answer && i < answer->offsets.size()) next = answer->offsets[i];
    bool is_known = next != wire::kOffsetForgotten;
    Batch* batch = find(queue, item.batches[i].id);
    if (batch != nullptr) {  // else it was given up meanwhile
      batch->state = State::kDone;
      batch->offset = is_known ? static_cast<int64_t>(next.value) : -1;
      batch->packed = {};
    }
    if (is_known) next = next.plus(item.batches[i].records);
  }
  queue.backoff.reset();
}

// Records are packed as the producer likes, not as the topic does.
bool ProducerCore::may_be_split(const Batch& batch, const Error& error) {
  return error.code == Code::kTooLarge && batch.records > 1 && batch.ids > 1 && !batch.condition &&
         batch.places.empty();
}

// An item is refused as a whole. With several batches in it the guilty one is found by sending
// each alone.
void ProducerCore::refused(Queue& queue, const SentItem& item, Error error) {
  if (item.batches.size() > 1) {
    queue.alone_until = std::max(queue.alone_until, item.batches.back().id + 1);
    failed(queue, item, std::move(error), false, true);
    return;
  }
  Batch* batch = find(queue, item.batches.front().id);
  if (batch == nullptr) return;
  const uint64_t end = batch->id + batch->ids;
  if (may_be_split(*batch, error) && split(queue, *batch).ok()) {
    queue.alone_until = std::max(queue.alone_until, end);
    queue.backoff.reset();  // nothing to wait for, and there may be many halves
    return failed(queue, item, std::move(error), false, true);
  }
  router_.doubt(queue.where.topic);  // its rules for keys may have changed
  batch->state = State::kRefused;
  error.written = batch->maybe_written ? Written::kMaybe : Written::kNo;
  batch->error = std::move(error);
}

void ProducerCore::failed(Queue& queue, const SentItem& item, Error error, bool maybe,
                          bool at_once) {
  for (const SentBatch& one : item.batches) {
    Batch* batch = find(queue, one.id);
    if (batch != nullptr) batch->maybe_written |= maybe;
  }
  // What comes behind the first is refused because of that.
  if (queue.told_attempt != queue.attempt) queue.last_error = std::move(error);
  queue.told_attempt = queue.attempt;
  if (!at_once) router_.want(queue.where.topic);
  bool first = !queue.stopped;
  queue.stopped = true;
  if (!first) return;
  LOG(kDebug, "retrying a produce", kv("topic", queue.where.topic),
      kv("partition", queue.where.partition), kv("why", queue.last_error.text));
  queue.retry_at = now_.plus_ms(queue.backoff.next_ms(at_once));
}

void ProducerCore::fail_gone(Queue& queue, Error error) {
  queue.refresh_at = {};
  if (queue.requests > 0) return;
  source_.forget_topic(queue.where.topic);
  published_.erase(queue.where.topic);
  for (Batch& batch : queue.batches) {
    if (batch.state == State::kDone) continue;
    batch.state = State::kRefused;
    error.written = batch.maybe_written ? Written::kMaybe : Written::kNo;
    batch.error = error;
  }
  advance(queue);
}

// Batches expire in their order, so only the first ones can be over.
void ProducerCore::expire(Time now, Queue& queue) {
  while (!queue.batches.empty() && queue.batches.front().expires <= now) {
    Batch& batch = queue.batches.front();
    bool maybe = batch.maybe_written || (batch.state == State::kSent && queue.requests > 0);
    std::string text = "not acknowledged within delivery.timeout.ms = " +
                       std::to_string(config_.delivery_timeout.count()) +
                       router_.explain_leader(queue.where);
    if (!queue.last_error.text.empty()) text += "; last error: " + queue.last_error.text;
    batch.state = State::kRefused;
    batch.error =
        public_error(strandlog::Code::kTimeout, text, maybe ? Written::kMaybe : Written::kNo);
    advance(queue);
  }
}

// Completions of a partition come in the order of its sends: from the front, while it is decided.
void ProducerCore::advance(Queue& queue) {
  while (!queue.batches.empty()) {
    Batch& front = queue.batches.front();
    bool decided = front.state == State::kDone || front.state == State::kRefused;
    if (!decided) break;
    Batch batch = std::move(front);
    queue.batches.pop_front();
    complete(queue, batch);
  }
  if (queue.batches.empty()) active_.erase(queue.slot);
}

void ProducerCore::complete(Queue& queue, Batch& batch) {
  bool good = batch.state == State::kDone;
  const uint64_t gathered = batch.places.empty() ? batch.records : batch.places.size();
  // A duplicate of a stored record has succeeded, whatever has become of the others.
  const auto is_acked = [&](const Place& place) {
    return (good || place.record < 0) && !place.has_other_key;
  };
  const auto error_of = [&](const Place& place) {
    if (!place.has_other_key) return batch.error;
    return public_error(strandlog::Code::kConflict,
                        "a record with another key has this message ID; give each record its own "
                        "ID, and repeat the key in a retry");
  };
  uint64_t acked = good && batch.places.empty() ? gathered : 0;
  for (const Place& place : batch.places) {
    acked += is_acked(place) ? 1 : 0;
    if (place.has_other_key && !first_failure_) first_failure_ = error_of(place);
    settled_.duplicates += is_acked(place) && place.is_duplicate ? 1 : 0;
  }
  settled_.acked += acked;
  settled_.failed += gathered - acked;
  queue.acked += acked;
  queue.failed += gathered - acked;
  if (!good)
    LOG(kDebug, "records failed", kv("topic", queue.where.topic),
        kv("partition", queue.where.partition), kv("records", batch.records),
        kv("why", batch.error.text));
  if (!good && !first_failure_) first_failure_ = batch.error;
  if (batch.settles) settled_.batches.push_back(batch.id / kIdsOfBatch);
  settled_.memory_bytes += batch.memory_bytes;
  for (size_t i = 0; i < batch.callbacks.size(); ++i) {
    if (!batch.callbacks[i]) continue;
    Place place = batch.places.empty() ? Place{static_cast<int32_t>(i)} : batch.places[i];
    if (is_acked(place)) {
      if (place.record >= 0 && batch.offset >= 0) place.offset = batch.offset + place.record;
      batch.callbacks[i](Ack{queue.where.partition, place.offset, place.is_duplicate});
    } else {
      batch.callbacks[i](error_of(place));
    }
  }
}

void ProducerCore::abort() {
  if (closed_) return;
  collect_everything();
  for (const auto& [key, id] : request_ids_) requests_.cancel(id);
  request_ids_.clear();
  sent_.clear();
  for (auto& [slot, queue] : queues_) {
    for (Batch& batch : queue.batches) {
      if (batch.state == State::kDone || batch.state == State::kRefused) continue;
      batch.state = State::kRefused;
      std::string text = "the producer was closed before this record was acknowledged";
      if (!queue.last_error.text.empty()) text += "; last error: " + queue.last_error.text;
      batch.error = public_error(strandlog::Code::kClosed, text, Written::kMaybe);
    }
    advance(queue);
  }
  closed_ = true;
  source_.settle(std::exchange(settled_, {}));
}

std::map<TopicPartition, ProducerStatistics> ProducerCore::statistics() const {
  std::map<TopicPartition, ProducerStatistics> all;
  for (const auto& [slot, queue] : queues_) {
    uint64_t pending = 0;
    for (const Batch& batch : queue.batches) pending += batch.records;
    all[queue.where] = {
        router_.leader_of(queue.where.topic, static_cast<uint32_t>(queue.where.partition)),
        pending,
        queue.acked,
        queue.failed,
        queue.attempt,
        queue.last_error.text};
  }
  return all;
}

}  // namespace strandlog::client
