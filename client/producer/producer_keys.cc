// ProducerCore: conditions and message IDs. A refused batch gives its sequence numbers back.
#include <algorithm>
#include <limits>

#include "client/producer/producer_core.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

Error condition_failed(int64_t expected, Offset last) {
  const bool is_absent = last == wire::kAbsentKey;
  Error error =
      public_error(strandlog::Code::kConditionFailed,
                   (is_absent ? "the key has no record"
                              : "the key's last offset is " + std::to_string(last.value)) +
                       ", but the append expects " +
                       (expected == kNoRecord ? "none" : std::to_string(expected)));
  error.last_offset = is_absent ? kNoRecord : static_cast<int64_t>(last.value);
  return error;
}

ProducerStamp stamp_of(ByteView batch) {
  const BatchHeader header = decode_batch_header(batch).value();
  return {header.producer_id, header.producer_epoch, header.base_sequence,
          static_cast<uint16_t>(header.attributes & BatchHeader::kTransactional)};
}

}  // namespace

void ProducerCore::refuse_unindexed(Queue& queue) {
  const TopicRoute* route = router_.topic(queue.where.topic);
  if (route == nullptr || route->key_partitioner) return;
  for (Batch& batch : queue.batches) {
    if (!batch.needs_index || batch.state != State::kUnsent) continue;
    const Time opened = batch.expires.plus_ms(-config_.delivery_timeout.count());
    const std::optional<Error> error = router_.why_not_indexed(queue.where.topic, opened);
    if (!error) break;
    batch.state = State::kRefused;
    batch.error = *error;
    if (batch.maybe_written) batch.error.written = Written::kMaybe;
  }
  advance(queue);
}

void ProducerCore::follow_term(Queue& queue, const TopicRoute& route) {
  const auto number = static_cast<size_t>(queue.where.partition);
  if (!route.key_partitioner || number >= route.partitions.size()) return;
  const Term term = std::max(route.partitions[number].term, Term{1});
  if (std::exchange(queue.routed_term, term) != term) queue.term = term;
}

void ProducerCore::restamp(Batch& batch) {
  if (!batch.new_sequence) return;
  ProducerStamp stamp = stamp_of(batch.packed);
  stamp.base_sequence = *batch.new_sequence;
  batch.new_sequence.reset();
  batch.packed = Bytes::take(restamped(batch.packed, stamp));
}

// The leader has this producer's earlier batches, and none from the refused one on. No earlier
// attempt can be stored any more: this leader's fence stops it, and others have another term.
void ProducerCore::on_refusal(Queue& queue, const SentItem& item,
                              const wire::ProduceAnswer::Item& answer) {
  const wire::KeyRefusal& refusal = answer.refusal.value();
  const Error shown = public_error(answer.error.value(), queue.leader);
  if (!item.names_term || refusal.batch >= item.batches.size()) {
    queue.term = std::max(queue.term, Term{1});
    return failed(queue, item, shown, false, false);
  }
  SentItem stored = item;
  stored.batches.resize(refusal.batch);
  written(queue, stored, &answer);
  queue.stopped = true;
  queue.retry_at = now_;
  Batch* batch = find(queue, item.batches[refusal.batch].id);
  if (batch == nullptr) return;
  int32_t sequence = stamp_of(batch->packed).base_sequence;
  if (refusal.duplicates.empty()) {
    batch->state = State::kRefused;
    batch->error = condition_failed(batch->condition.value_or(kNoRecord), refusal.last_offset);
  } else if (const auto removed = remove_duplicates(*batch, refusal); !removed.ok()) {
    batch->state = State::kRefused;
    batch->error = public_error(removed.error());
  }
  if (!is_numbered()) return;
  for (Batch& later : queue.batches) {
    if (later.id < batch->id || later.state == State::kDone || later.state == State::kRefused)
      continue;
    later.new_sequence = std::exchange(sequence, sequence_after(sequence, later.records));
    later.maybe_written = false;
  }
  queue.next_sequence = sequence;
}

strandlog::Result<void> ProducerCore::remove_duplicates(Batch& batch,
                                                        const wire::KeyRefusal& refusal) const {
  std::vector<uint8_t> scratch;
  ASSIGN(const auto records,
         read_records(batch.packed, std::numeric_limits<int32_t>::max(), scratch));
  std::vector<Place> places;
  BatchBuilder rest;
  auto duplicate = refusal.duplicates.begin();
  for (const RecordView& record : records) {
    if (duplicate == refusal.duplicates.end() || duplicate->record != places.size()) {
      places.push_back({rest.record_count()});
      TRY(rest.add(record));
      continue;
    }
    if (duplicate->repeats >= std::ssize(places)) break;
    places.push_back(duplicate->repeats < 0
                         ? Place{-1, static_cast<int64_t>(duplicate->offset.value)}
                         : places[static_cast<size_t>(duplicate->repeats)]);
    places.back().is_duplicate = true;
    places.back().has_other_key |= duplicate->has_other_key;
    ++duplicate;
  }
  if (duplicate != refusal.duplicates.end())
    return strandlog::Error{strandlog::Code::kInternal, "the duplicates do not fit their batch"};
  if (batch.condition) {  // its ID stands for all of its records
    if (!places.back().is_duplicate)
      return strandlog::Error{strandlog::Code::kConflict,
                              "a copy has stored a part of this append"};
    std::ranges::fill(places, Place(places.back()));
    rest.clear();
  }
  if (rest.empty()) {
    batch.state = State::kDone;
  } else {
    ASSIGN(batch.packed, packed(rest, stamp_of(batch.packed)));
  }
  batch.records = static_cast<uint32_t>(rest.record_count());
  for (Place& place : batch.places) {
    if (place.record < 0) continue;
    const Place before = place;
    place = places[static_cast<size_t>(place.record)];
    place.is_duplicate |= before.is_duplicate;
    place.has_other_key |= before.has_other_key;
  }
  if (batch.places.empty()) batch.places = std::move(places);
  return {};
}

}  // namespace strandlog::client
