// One window of batches per producer; see producers.h.
#include "store/producers.h"

#include <algorithm>

#include "base/endian.h"
#include "base/mutant.h"
#include "base/record_batch.h"
#include "store/codec.h"

namespace strandlog::store {
namespace {

// record_batch.h, BatchHeader
constexpr size_t kMagicAt = 16;
constexpr size_t kCrcAt = 17;
constexpr size_t kProducerAt = 43;
constexpr size_t kEpochAt = 51;
constexpr size_t kSequenceAt = 53;
constexpr size_t kCountAt = 57;

constexpr int64_t kSweepMs = 60'000;
constexpr uint32_t kHalf = 1u << 30;  // of all sequence numbers: what is further ahead is behind

// From one sequence number to another, going up.
uint32_t distance(int32_t from, int32_t to) {
  return static_cast<uint32_t>(to - from) & 0x7fffffff;
}

}  // namespace

std::optional<ProducerBatch> producer_batch_of(ByteView batch) {
  const uint8_t* p = batch.data();
  ProducerBatch out{static_cast<int64_t>(load_be<uint64_t>(p + kProducerAt)),
                    static_cast<int16_t>(load_be<uint16_t>(p + kEpochAt)),
                    static_cast<int32_t>(load_be<uint32_t>(p + kSequenceAt)),
                    load_be<uint32_t>(p + kCountAt), load_be<uint32_t>(p + kCrcAt)};
  bool is_numbered = out.producer >= 0 && out.epoch >= 0 && out.first >= 0;
  if (p[kMagicAt] != BatchHeader::kMagic || !is_numbered) return std::nullopt;
  return out;
}

ProducerTable::Judgement ProducerTable::judge(const ProducerBatch& batch) const {
  auto found = producers_.find(batch.producer);
  if (found == producers_.end()) {
    return {batch.first == 0 ? Verdict::kFirst : Verdict::kUnknown, {}};
  }
  const Producer& known = found->second;
  if (batch.epoch < known.epoch && !is_mutant(Mutant::kEpochsUnchecked)) {
    return {Verdict::kFenced, {}};
  }
  if (batch.epoch > known.epoch) return {batch.first == 0 ? Verdict::kNext : Verdict::kGap, {}};
  if (known.batches.empty()) return {Verdict::kUnknown, {}};
  const Batch& last = known.batches.back();
  const ProducerBatch newest{batch.producer, batch.epoch, last.first, last.records};
  const uint32_t behind = distance(batch.first, newest.next());
  if (behind == 0) return {Verdict::kNext, {}};
  if (behind > kHalf) return {Verdict::kGap, {}};
  auto written = std::find_if(known.batches.rbegin(), known.batches.rend(), [&](const Batch& one) {
    return one.first == batch.first && one.records == batch.records;
  });
  if (written != known.batches.rend()) {
    const bool is_same = written->crc == batch.crc || written->crc == 0 || batch.crc == 0;
    return is_same ? Judgement{Verdict::kWritten, *written} : Judgement{Verdict::kAnother, {}};
  }
  const Batch& oldest = known.batches.front();
  if (distance(batch.next(), oldest.first) > kHalf) return {Verdict::kUnknown, {}};
  return {Verdict::kWritten, Batch{oldest.index, kForgotten, batch.first, batch.records},
          distance(batch.first, oldest.first) > known.earlier_records};
}

std::map<int64_t, ProducerTable::Summary> ProducerTable::summaries() const {
  std::map<int64_t, Summary> all;
  for (const auto& [id, producer] : producers_) {
    Summary& summary = all[id] = {producer.epoch, -1, producer.written_ms};
    if (producer.batches.empty()) continue;
    const Batch& last = producer.batches.back();
    summary.last_sequence = ProducerBatch{id, producer.epoch, last.first, last.records - 1}.next();
  }
  return all;
}

// One more than the window: when all that was on its way is cut off again, what was acknowledged
// before it still tells where the sequence goes on.
void ProducerTable::add(const EntryHeader& header, ByteView body) {
  transactions_.add(header, body);
  if (body.size() < kBatchHeaderBytes) return;
  auto batch = producer_batch_of(body);
  if (!batch || batch->records != header.record_count) return;
  Producer& producer = producers_[batch->producer];
  if (producer.epoch != batch->epoch) keep(producer, 0);
  if (producer.batches.size() > kWindow) keep(producer, kWindow);
  producer.epoch = batch->epoch;
  producer.written_ms = header.append_time_ms;
  producer.written = header.index;
  producer.batches.push_back(
      {header.index, header.base_offset, batch->first, batch->records, batch->crc});
  ++batches_;
  if (header.append_time_ms / kSweepMs != swept_ms_ / kSweepMs) forget_idle(header);
  // More than has to go, so that the next ones find room without a search.
  if (producers_.size() > kMostProducers) forget_oldest(kMostProducers * 9 / 10, kMostBatches);
  if (batches_ > kMostBatches) forget_oldest(kMostProducers, kMostBatches * 9 / 10);
}

void ProducerTable::keep(Producer& producer, size_t last) {
  std::vector<Batch>& all = producer.batches;
  if (all.size() <= last) return;
  batches_ -= all.size() - last;
  for (size_t i = 0; i < all.size() - last; ++i) {
    const bool is_continued =
        i + 1 < all.size() && distance(all[i].first, all[i + 1].first) == all[i].records;
    producer.earlier_records = is_continued ? producer.earlier_records + all[i].records : 0;
  }
  all.erase(all.begin(), all.end() - static_cast<ptrdiff_t>(last));
}

void ProducerTable::forget_idle(const EntryHeader& now) {
  swept_ms_ = now.append_time_ms;
  for (auto next = producers_.begin(); next != producers_.end();) {
    auto at = next++;
    const int64_t idle_ms = now.append_time_ms - at->second.written_ms;
    if (idle_ms > kIdleMs) keep(at->second, 1);
    const uint64_t entries = now.index.value - at->second.written.value;
    if (idle_ms <= kForgottenMs || entries < kForgottenEntries) continue;
    // An unknown transactional producer would have to abort. The number of these has a limit.
    if (transactions_.last_ended(at->first) != nullptr) continue;
    keep(at->second, 0);
    producers_.erase(at);
  }
}

void ProducerTable::forget_oldest(size_t producers, size_t batches) {
  std::vector<std::pair<Index, int64_t>> by_age;
  for (const auto& [id, producer] : producers_) by_age.emplace_back(producer.written, id);
  std::sort(by_age.begin(), by_age.end());
  for (const auto& [written, id] : by_age) {
    if (producers_.size() <= producers && batches_ <= batches) return;
    Producer& oldest = producers_.at(id);
    const bool is_one_too_many = producers_.size() > producers;
    keep(oldest, is_one_too_many ? 0 : 1);
    if (is_one_too_many) producers_.erase(id);
  }
}

// Who loses its first batch with the rest has written nothing, or nothing since its epoch before.
// Of another, something may be there that is forgotten here.
void ProducerTable::cut(Index last) {
  transactions_.cut(last);
  for (auto next = producers_.begin(); next != producers_.end();) {
    auto at = next++;
    std::vector<Batch>& all = at->second.batches;
    bool is_blank = false;
    for (; !all.empty() && all.back().index > last; --batches_) {
      is_blank = all.back().first == 0;
      all.pop_back();
    }
    at->second.written = std::min(at->second.written, last);
    if (all.empty()) at->second.earlier_records = 0;
    if (!all.empty() || !is_blank) continue;
    if (at->second.epoch-- == 0) producers_.erase(at);
  }
}

ProducerTable ProducerTable::up_to(Index last) const {
  ProducerTable out = *this;
  out.cut(last);
  return out;
}

// Batches follow one another closely: what lies between them takes a byte each.
std::vector<uint8_t> ProducerTable::encode() const {
  FieldWriter w;
  w.varint(producers_.size());
  for (const auto& [id, producer] : producers_) {
    w.number<int64_t>(id).number<int16_t>(producer.epoch).number<int64_t>(producer.written_ms);
    w.varint(producer.written.value);
    w.varint(producer.batches.size());
    Batch before;
    for (const Batch& batch : producer.batches) {
      w.varint(batch.index.value - before.index.value);
      w.varint(batch.offset.value - before.offset.value - before.records);
      w.varint((distance(before.first, batch.first) - before.records) & 0x7fffffff);
      w.varint(batch.records);
      before = batch;
    }
  }
  if (!transactions_.empty()) transactions_.encode(w);
  return w.take();
}

Result<ProducerTable> ProducerTable::decode(ByteView bytes) {
  FieldReader r(bytes);
  ProducerTable table;
  const uint64_t count = r.varint();
  for (uint64_t i = 0; i < count && r.ok(); ++i) {
    Producer& producer = table.producers_[r.number<int64_t>()];
    producer.epoch = r.number<int16_t>();
    producer.written_ms = r.number<int64_t>();
    producer.written = Index{r.varint()};
    const uint64_t batches = r.varint();
    Batch before;
    for (uint64_t n = 0; n < batches && r.ok(); ++n) {
      Batch batch;
      batch.index = before.index.plus(r.varint());
      batch.offset = before.offset.plus(before.records + r.varint());
      const uint64_t first = static_cast<uint32_t>(before.first) + before.records + r.varint();
      batch.first = static_cast<int32_t>(first & 0x7fffffff);
      batch.records = static_cast<uint32_t>(r.varint());
      producer.batches.push_back(batch);
      before = batch;
    }
    table.batches_ += producer.batches.size();
  }
  if (r.ok() && r.left() > 0) table.transactions_ = TransactionTable::decode(r);
  if (!r.finished()) return Error{Code::kCorruption, "malformed table of producers"};
  return table;
}

}  // namespace strandlog::store
