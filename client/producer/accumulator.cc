// Accumulator: partitioning, batching and the bounds of a producer.
#include "client/producer/accumulator.h"

#include <algorithm>

#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr size_t kSpareBuilders = 64;

RecordView view_record(const Record& record, int64_t wall_ms) {
  RecordView view;
  view.timestamp_ms = record.timestamp_ms.value_or(wall_ms);
  if (record.key) view.key = view_of(*record.key);
  if (record.value) view.value = view_of(*record.value);
  view.headers.reserve(record.headers.size());
  for (const Header& header : record.headers) {
    HeaderView shown{header.key, std::nullopt};
    if (header.value) shown.value = view_of(*header.value);
    view.headers.push_back(shown);
  }
  if (record.id) view.headers.push_back({wire::kMessageIdHeader, view_of(*record.id)});
  return view;
}

std::span<const Record> earlier_records(const AppendIf* condition) {
  return condition != nullptr ? condition->earlier : std::span<const Record>();
}

/// At least the size of their batch.
size_t bytes_alone(const Record& record, const AppendIf* condition) {
  constexpr size_t kLongerDeltas = 16;
  size_t bytes = BatchBuilder().estimated_bytes_with(view_record(record, 0));
  for (const Record& one : earlier_records(condition))
    bytes += bytes_alone(one, nullptr) - kBatchHeaderBytes + kLongerDeltas;
  return bytes;
}

size_t reserved_bytes(const Record& record, const AppendIf* condition) {
  return bytes_alone(record, condition) + record.headers.size() * sizeof(Header) +
         (1 + earlier_records(condition).size()) *
             (sizeof record + record.topic.size() + sizeof(Callback));
}

}  // namespace

std::optional<std::string_view> id_header_of(const Record& record) {
  for (auto header = record.headers.rbegin(); header != record.headers.rend(); ++header) {
    if (header->key == wire::kMessageIdHeader) return header->value;
  }
  return std::nullopt;
}

Accumulator::Accumulator(const ProducerConfig& config, uint32_t spread)
    : config_(config), spread_(spread) {}

size_t Accumulator::batch_limit() const {
  return std::min(config_.batch_size, config_.max_message_bytes);
}

void Accumulator::set_partitions(const std::string& name, Partitioning partitioning,
                                 std::set<uint32_t> unavailable) {
  Topic& topic = topics_[name];
  const uint32_t count = partitioning.partitions;
  if ((!topic.id.is_nil() && topic.id != partitioning.topic) || count < topic.partitions.size()) {
    close_open();  // a batch must not mix keys that were hashed for two topics
    topic = {};
  }
  topic.id = partitioning.topic;
  topic.key_partitioner = partitioning.key_partitioner;
  if (unavailable.size() >= count) unavailable.clear();
  topic.unavailable = std::move(unavailable);
  if (topic.partitions.empty() && count > 0) topic.sticky = spread_ % count;
  for (auto number = static_cast<uint32_t>(topic.partitions.size()); number < count; ++number) {
    auto [partition, added] = partitions_.try_emplace({name, static_cast<int32_t>(number)});
    if (added) {
      partition->second.slot = next_slot_++;
      partition->second.where = &partition->first;
    }
    topic.partitions.push_back(&partition->second);
  }
}

void Accumulator::forget_topic(const std::string& name) {
  if (topics_.erase(name) > 0) close_open();
}

std::optional<std::string_view> Accumulator::placing_name(const Topic& topic,
                                                          const Record& record) {
  if (record.key) return *record.key;
  if (record.id) return *record.id;
  return topic.key_partitioner ? id_header_of(record) : std::nullopt;
}

Accumulator::Partition* Accumulator::choose(Topic& topic, const Record& record, Error& refusal) {
  auto count = static_cast<uint32_t>(topic.partitions.size());
  if (record.partition) {
    auto number = static_cast<uint32_t>(*record.partition);
    if (*record.partition >= 0 && number < count) return topic.partitions[number];
    refusal =
        public_error(strandlog::Code::kNotFound,
                     "topic \"" + record.topic + "\" has partitions 0 to " +
                         std::to_string(count - 1) + ", not " + std::to_string(*record.partition));
    return nullptr;
  }
  const wire::KeyPlacement placement{topic.key_partitioner.value_or(wire::Partitioner::kMurmur2),
                                     count};
  return topic.partitions[placement.partition_of(placing_name(topic, record).value())];
}

// The next partition after a batch's worth of bytes (KIP-794), not after each small batch that left
// early: those would keep all leaders flushing at once (ADR 34). A trickle moves on with time.
Accumulator::Partition* Accumulator::stick(Topic& topic, Time now, size_t bytes) const {
  constexpr int64_t kStickyMs = 100;
  const bool has_had_enough =
      topic.sticky_bytes + bytes > batch_limit() || now >= topic.sticky_since.plus_ms(kStickyMs);
  bool moves = topic.sticky_bytes > 0 && has_had_enough && !topic.partitions[topic.sticky]->open;
  for (; moves || topic.unavailable.contains(topic.sticky); moves = false) {
    topic.sticky = (topic.sticky + 1) % static_cast<uint32_t>(topic.partitions.size());
    topic.sticky_bytes = 0;
  }
  if (topic.sticky_bytes == 0) topic.sticky_since = now;
  return topic.partitions[topic.sticky];
}

Accumulator::Verdict Accumulator::append(Time now, int64_t wall_ms, const Record& record,
                                         Callback& done, Error& refusal,
                                         const AppendIf* condition) {
  return place(now, record, view_record(record, wall_ms), done, refusal, false, condition);
}

Accumulator::Verdict Accumulator::append_stored(Time now, Record& batch,
                                                std::vector<Callback>& done, Error& refusal) {
  CHECK(batch.partition && batch.value);
  const auto topic = topics_.find(batch.topic);
  if (topic == topics_.end() || topic->second.partitions.empty()) return Verdict::kUnknownTopic;
  Partition* partition = choose(topic->second, batch, refusal);
  if (partition == nullptr) return Verdict::kUnknownPartition;
  const size_t bytes = batch.value->size() + done.size() * sizeof(Callback);
  constexpr uint64_t kMaxStoredBytes = 16u << 20;  // these are compressed, so it keeps leaders busy
  if (!has_room(bytes) || memory_used_ > kMaxStoredBytes) {
    close_open();
    return Verdict::kFull;
  }
  if (partition->open) close_batch(*partition);
  open_batch(now, *partition);
  totals_.records += done.size();
  totals_.bytes += batch.value->size();
  memory_used_ += partition->open->memory_bytes = bytes;
  partition->open->stored = std::move(*batch.value);
  partition->open->callbacks = std::move(done);
  close_batch(*partition);
  return Verdict::kOpenedOrClosed;
}

bool Accumulator::is_too_large(size_t bytes, Error& refusal) const {
  if (bytes <= config_.max_message_bytes && bytes <= config_.buffer_memory) return false;
  refusal = public_error(
      strandlog::Code::kTooLarge,
      "a record of " + std::to_string(bytes) + " bytes (with batch overhead) exceeds " +
          (bytes > config_.max_message_bytes
               ? "max.message.bytes = " + std::to_string(config_.max_message_bytes)
               : "buffer.memory = " + std::to_string(config_.buffer_memory)));
  return true;
}

void Accumulator::count_accepted(const Record& record, const AppendIf* condition) {
  for (const Record& one : earlier_records(condition)) count_accepted(one);
  ++totals_.records;
  totals_.bytes +=
      (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
}

Accumulator::Verdict Accumulator::reserve(const Record& record, Error& refusal,
                                          const AppendIf* condition) {
  if (is_too_large(bytes_alone(record, condition), refusal)) return Verdict::kRefused;
  if (!has_room(reserved_bytes(record, condition))) {
    close_open();
    return Verdict::kFull;
  }
  memory_used_ += reserved_bytes(record, condition);
  count_accepted(record, condition);
  return Verdict::kGathered;
}

Accumulator::Verdict Accumulator::append_reserved(Time since, const Record& record, Callback& done,
                                                  Error& refusal, const AppendIf* condition) {
  const Verdict verdict =
      place(since, record, view_record(record, 0), done, refusal, true, condition);
  if (verdict == Verdict::kGathered || verdict == Verdict::kOpenedOrClosed)
    memory_used_ -= reserved_bytes(record, condition);
  return verdict;
}

void Accumulator::fail_reserved(const Record& record, const AppendIf* condition) {
  memory_used_ -= reserved_bytes(record, condition);
  totals_.failed += 1 + earlier_records(condition).size();
}

Accumulator::Verdict Accumulator::place(Time now, const Record& record, const RecordView& view,
                                        Callback& done, Error& refusal, bool is_reserved,
                                        const AppendIf* condition) {
  auto topic = topics_.find(record.topic);
  if (topic == topics_.end() || topic->second.partitions.empty()) return Verdict::kUnknownTopic;
  if (condition != nullptr)
    return add_conditional(now, topic->second, record, view, *condition, done, refusal,
                           is_reserved);

  size_t alone = BatchBuilder().estimated_bytes_with(view);
  if (is_too_large(alone, refusal)) return Verdict::kRefused;
  const bool is_sticky = !record.partition && !placing_name(topic->second, record);
  Partition* partition =
      is_sticky ? stick(topic->second, now, alone) : choose(topic->second, record, refusal);
  if (partition == nullptr) {
    return *record.partition < 0 ? Verdict::kRefused : Verdict::kUnknownPartition;
  }
  bool closed = false;
  while (partition->open && partition->open->builder.estimated_bytes_with(view) > batch_limit()) {
    close_batch(*partition);
    closed = true;
    if (is_sticky) partition = stick(topic->second, now, alone);
  }
  Verdict verdict = add(now, *partition, record, view, done, refusal, is_reserved);
  if (is_sticky && verdict != Verdict::kFull) topic->second.sticky_bytes += alone;
  return closed && verdict == Verdict::kGathered ? Verdict::kOpenedOrClosed : verdict;
}

Accumulator::Verdict Accumulator::add(Time now, Partition& partition, const Record& record,
                                      const RecordView& view, Callback& done, Error& refusal,
                                      bool is_reserved) {
  bool look = false;
  BatchBuilder* builder = partition.open ? &partition.open->builder : nullptr;
  size_t before = builder != nullptr ? builder->estimated_bytes() : 0;
  size_t grown = (builder != nullptr ? builder->estimated_bytes_with(view)
                                     : BatchBuilder().estimated_bytes_with(view)) -
                 before;
  if (done) {
    const size_t without = builder != nullptr ? static_cast<size_t>(builder->record_count()) -
                                                    partition.open->callbacks.size()
                                              : 0;
    grown += (without + 1) * sizeof(Callback);
  }
  const bool too_many = builder == nullptr && has_too_many_batches();
  if (!is_reserved && (too_many || !has_room(grown))) {
    close_open();  // nothing may wait for linger while a sender waits for room
    return Verdict::kFull;
  }
  if (builder == nullptr) {
    open_batch(now, partition);
    look = true;
  }
  GatheredBatch& batch = *partition.open;
  if (auto added = batch.builder.add(view); !added.ok()) {
    refusal = public_error(added.error());
    return Verdict::kRefused;
  }
  batch.needs_index |= record.id.has_value();
  if ((record.key || record.id) && !record.partition && !batch.hashed_for) {
    const Topic& topic = topics_.at(record.topic);
    batch.hashed_for = {static_cast<uint32_t>(topic.partitions.size()), topic.id};
  }
  if (done) {
    batch.callbacks.resize(static_cast<size_t>(batch.builder.record_count() - 1));
    batch.callbacks.push_back(std::move(done));
  }
  batch.memory_bytes += grown;
  memory_used_ += grown;
  if (!is_reserved) count_accepted(record);

  if (batch.builder.estimated_bytes() + kMinRecordBytes > batch_limit()) {
    close_batch(partition);
    look = true;
  }
  return look ? Verdict::kOpenedOrClosed : Verdict::kGathered;
}

// It is a batch of its own, so that its refusal concerns no other record.
Accumulator::Verdict Accumulator::add_conditional(Time now, Topic& topic, const Record& record,
                                                  const RecordView& view, const AppendIf& condition,
                                                  Callback& done, Error& refusal,
                                                  bool is_reserved) {
  if (is_too_large(bytes_alone(record, &condition), refusal)) return Verdict::kRefused;
  Partition* partition = choose(topic, record, refusal);
  if (partition == nullptr)
    return record.partition < 0 ? Verdict::kRefused : Verdict::kUnknownPartition;
  const size_t bytes = reserved_bytes(record, &condition);
  if (!is_reserved && (has_too_many_batches() || !has_room(bytes))) {
    close_open();
    return Verdict::kFull;
  }
  if (partition->open) close_batch(*partition);
  open_batch(now, *partition);
  GatheredBatch& batch = *partition->open;
  for (const Record& one : condition.earlier)
    CHECK(batch.builder.add(view_record(one, view.timestamp_ms)).ok());
  CHECK(batch.builder.add(view).ok());
  batch.callbacks.resize(condition.earlier.size());
  batch.callbacks.push_back(std::move(done));
  batch.hashed_for = {static_cast<uint32_t>(topic.partitions.size()), topic.id};
  batch.needs_index = true;
  batch.condition = condition.last_offset;
  memory_used_ += batch.memory_bytes = bytes;
  if (!is_reserved) count_accepted(record, &condition);
  close_batch(*partition);
  return Verdict::kOpenedOrClosed;
}

void Accumulator::open_batch(Time now, Partition& partition) {
  partition.open = std::make_unique<GatheredBatch>();
  partition.open->id = next_id_++;
  partition.open->slot = partition.slot;
  partition.open->where = *partition.where;

  partition.open->opened = now;
  if (!spare_builders_.empty()) {
    partition.open->builder = std::move(spare_builders_.back());
    spare_builders_.pop_back();
  }
  unfinished_.insert(partition.open->id);
  with_open_[partition.slot] = &partition;
}

void Accumulator::close_batch(Partition& partition) {
  closed_.push_back(std::move(*partition.open));
  partition.open.reset();
  with_open_.erase(partition.slot);
}

void Accumulator::close_open() {
  while (!with_open_.empty()) close_batch(*with_open_.begin()->second);
}

void Accumulator::collect(const MayTakeOpen& may_take, std::vector<GatheredBatch>& out) {
  // Closed ones first: an open batch of the same partition is younger.
  for (GatheredBatch& batch : closed_) out.push_back(std::move(batch));
  closed_.clear();
  std::vector<Partition*> taken;
  for (auto& [slot, partition] : with_open_) {
    if (may_take(*partition->open)) taken.push_back(partition);
  }
  for (Partition* partition : taken) {
    close_batch(*partition);
    out.push_back(std::move(closed_.back()));
    closed_.pop_back();
  }
}

void Accumulator::settle(Settled settled) {
  for (uint64_t id : settled.batches) unfinished_.erase(id);
  memory_used_ -= settled.memory_bytes;
  totals_.acked += settled.acked;
  totals_.failed += settled.failed;
  totals_.possible_duplicates += settled.possible_duplicates;
  totals_.duplicates += settled.duplicates;
  totals_.requests += settled.requests;
  totals_.batches += settled.sent_batches;
  // A builder keeps up to twice the bytes of its largest batch.
  const size_t most = std::min<uint64_t>(kSpareBuilders, config_.buffer_memory / 8 / batch_limit());
  for (BatchBuilder& builder : settled.builders) {
    if (spare_builders_.size() >= most) break;
    spare_builders_.push_back(std::move(builder));
  }
}

void Accumulator::count_pending(std::map<TopicPartition, ProducerStatistics>& all) const {
  const auto count = [&](const GatheredBatch& batch) {
    all[batch.where].pending += static_cast<uint64_t>(batch.builder.record_count());
  };
  std::ranges::for_each(closed_, count);
  for (const auto& [slot, partition] : with_open_) count(*partition->open);
}

}  // namespace strandlog::client
