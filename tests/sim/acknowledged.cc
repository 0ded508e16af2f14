// Offsets by batch, and ends by process.
#include "tests/sim/acknowledged.h"

#include "base/record_batch.h"
#include "tests/sim/violations.h"
#include "wire/packing/packed_frames.h"

namespace strandlog::sim {
namespace {

constexpr uint8_t kByAll = 2;

std::string place_of(const wire::TopicPartition& where) {
  return where.topic.text() + "/" + std::to_string(where.partition);
}

// The client puts every batch into a frame of its own.
store::ProducerBatch batch_in(ByteView frame) {
  const auto header = decode_batch_header(frame);
  if (!header.ok()) return {};
  const store::ProducerBatch unnumbered{.records = static_cast<uint32_t>(header->record_count)};
  return store::producer_batch_of(frame).value_or(unnumbered);
}

}  // namespace

std::vector<Bytes> frames_of(const Sighting& sighting, const wire::Request& request) {
  const std::vector<Bytes>& blobs = sighting.message.blobs;
  return request.has_packed_frames ? wire::unpack_frames(blobs).value() : blobs;
}

void Acknowledged::saw_request(const Sighting& sighting, const wire::Request& request) {
  const Key key{sighting.connection, request.id};
  const auto* fetch = std::get_if<wire::FetchRequest>(&request.body);
  if (fetch && !fetch->of_copy) fetched_at_[key] = ++now_;
  const auto* produce = std::get_if<wire::ProduceRequest>(&request.body);
  if (!produce || produce->acks != kByAll) return;
  const std::vector<Bytes> frames = frames_of(sighting, request);
  size_t next = 0;
  for (const auto& item : produce->items) {
    Batches& batches = produces_[key].emplace_back();
    while (batches.size() < item.frames && next < frames.size()) {
      batches.push_back(batch_in(frames[next++]));
    }
  }
}

void Acknowledged::saw_answer(const Sighting& sighting, const wire::Answer& answer) {
  const Key key{sighting.connection, answer.id};
  if (const auto* produce = std::get_if<wire::ProduceAnswer>(&answer.body)) {
    const auto asked = produces_.extract(key);
    if (!asked || asked.mapped().size() != produce->items.size()) return;
    for (size_t i = 0; i < produce->items.size(); ++i) {
      if (!produce->items[i].error) take(sighting, asked.mapped()[i], produce->items[i]);
    }
  } else if (const auto* fetch = std::get_if<wire::FetchAnswer>(&answer.body)) {
    const auto asked = fetched_at_.extract(key);
    for (const auto& item : fetch->items) {
      if (asked && !item.error) check(sighting, asked.mapped(), item);
    }
  }
}

void Acknowledged::take(const Sighting& sighting, const Batches& batches,
                        const wire::ProduceAnswer::Item& item) {
  Offset next = item.base_offset;
  for (size_t i = 0; i < batches.size(); ++i) {
    const store::ProducerBatch& batch = batches[i];
    const Offset offset = i < item.offsets.size() ? item.offsets[i] : next;
    if (offset == wire::kOffsetForgotten) continue;
    next = offset.plus(batch.records);
    auto& ends = ends_[{item.where, sighting.process}];
    if (ends.empty() || ends.rbegin()->second < next) ends[++now_] = next;
    if (batch.producer < 0) continue;
    const auto [first, is_new] =
        offsets_.try_emplace({item.where, batch.producer, batch.epoch, batch.first}, offset);
    repeats_ += is_new ? 0 : 1;
    if (first->second == offset) continue;
    violated("I17: " + sighting.from + " gives offset " + std::to_string(offset.value) + " of " +
             place_of(item.where) + " to sequence " + std::to_string(batch.first) +
             " of producer " + std::to_string(batch.producer) + ", which was given " +
             std::to_string(first->second.value));
  }
}

void Acknowledged::check(const Sighting& sighting, uint64_t asked_at,
                         const wire::FetchAnswer::Item& item) {
  const auto ends = ends_.find({item.where, sighting.process});
  if (ends == ends_.end()) return;
  const auto later = ends->second.upper_bound(asked_at);
  if (later == ends->second.begin()) return;
  ++fetches_;
  const Offset end = std::prev(later)->second;
  if (item.high_watermark >= end) return;
  violated("I9: " + sighting.from + " lets " + place_of(item.where) + " be read up to " +
           std::to_string(item.high_watermark.value) + ", after it acknowledged up to " +
           std::to_string(end.value));
}

void Acknowledged::violated(std::string what) {
  if (violations_.size() < kMostViolations) violations_.push_back(std::move(what));
}

}  // namespace strandlog::sim
