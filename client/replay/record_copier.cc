#include "client/replay/record_copier.h"

#include <algorithm>

#include "base/record_batch.h"
#include "client/consumer/whole_batch.h"
#include "client/rpc/error.h"

namespace strandlog::client {

Result<void> RecordCopier::open() {
  for (uint32_t i = 0; i < planner_.source().partitions; ++i)
    sources_.push_back({this, static_cast<int32_t>(i)});
  has_distinct_source_ = planner_.source().has_key_index && planner_.target().value().has_key_index;
  ProducerConfig config;
  // It takes the largest record that any topic allows, and leaves the decision to the leader.
  config.buffer_memory = config.max_message_bytes = kMaxBatchBytes;
  if (planner_.plan().is_exactly_once) config.transactional_id = replay_id(spec_.name);
  ASSIGN(producer_, context_.client.producer(config));
  if (config.transactional_id.empty()) return {};
  if (const auto fenced = producer_->init_transactions(); !fenced.ok()) {
    Error error = explained(fenced.error());
    if (error.code == Code::kDenied)
      error.text +=
          "; a named replay copies in transactions, unless the exactly_once option is false";
    return error;
  }
  return producer_->begin_transaction();
}

Result<void> RecordCopier::send(ConsumedRecord& record) {
  if (has_refusal_) return first_refusal();
  const int64_t records = records_in(record);
  Record copy{spec_.into,
              {},
              std::move(record.key),
              std::move(record.value),
              std::move(record.headers),
              record.timestamp_ms};
  if (keeps_partitions()) {
    copy.partition = record.where.partition;
  } else if (copy.key && spec_.partitioner && !planner_.target().value().has_key_index) {
    copy.partition = spec_.partitioner(*copy.key, planner_.target().value().partitions);
  }
  if (spec_.mark_origin)
    copy.headers.push_back(
        {kOriginHeader, partition_text(record.where) + "/" + std::to_string(record.offset)});
  const Source* source = &sources_[static_cast<size_t>(record.where.partition)];
  const auto callback = [source](int64_t offset) -> Callback {
    return [source, offset](const Result<Ack>& ack) {
      if (ack.ok()) return source->copier->check_duplicate(source->partition, offset, *ack);
      source->copier->refuse(source->partition, offset, ack.error(), true);
    };
  };
  Result<void> sent;
  if (is_whole_batch(record)) {
    std::vector<Callback> callbacks;
    callbacks.reserve(static_cast<size_t>(records));
    for (int64_t i = 0; i < records; ++i) callbacks.push_back(callback(record.offset + i));
    sent = send_whole_batch(*producer_, copy, callbacks);
  } else {
    sent = producer_->send(std::move(copy), callback(record.offset));
  }
  if (sent.ok()) return {};
  refuse(record.where.partition, record.offset, sent.error(), false);
  return first_refusal();
}

// An indexed source has already dropped its duplicates. Two of its records with one ID are
// different ones, whose producer has used the ID again after its window.
void RecordCopier::check_duplicate(int32_t partition, int64_t offset, const Ack& ack) {
  if (!has_distinct_source_) return;
  if (!ack.is_duplicate) {
    if (ack.offset >= 0) first_copies_.try_emplace(ack.partition, ack.offset);
    return;
  }
  const auto first = first_copies_.find(ack.partition);
  if (first == first_copies_.end() || ack.offset < first->second) return;
  refuse(partition, offset,
         public_error(strandlog::Code::kConflict,
                      "the source has an earlier record with the same message ID, so the target "
                      "has dropped this one; to keep both, replay into a topic without key.index, "
                      "and turn that on afterwards"),
         true);
}

void RecordCopier::refuse(int32_t partition, int64_t offset, const Error& error, bool was_sent) {
  const std::lock_guard lock(mutex_);
  is_refused_by_leader_ |= was_sent;
  if (!refusal_) {
    refusal_ = explained(error);
    refusal_->text = partition_text(TopicPartition{spec_.topic, partition}) + " at " +
                     std::to_string(offset) + ": " + refusal_->text;
  }
  int64_t& first = refused_.try_emplace(partition, offset).first->second;
  first = std::min(first, offset);
  has_refusal_ = true;
}

Result<void> RecordCopier::first_refusal() const {
  const std::lock_guard lock(mutex_);
  return refusal_ ? Result<void>(*refusal_) : Result<void>();
}

std::map<int32_t, int64_t> RecordCopier::refused() const {
  const std::lock_guard lock(mutex_);
  return refused_;
}

Error RecordCopier::explained(Error error) const {
  if (error.code != Code::kFenced || !planner_.plan().is_exactly_once) return error;
  error.code = Code::kConflict;
  error.text = "another run of replay \"" + spec_.name +
               "\" has taken over, or the transaction has timed out: " + error.text;
  return error;
}

Result<void> RecordCopier::flush() {
  auto flushed = producer_->flush(ProducerConfig{}.delivery_timeout);
  TRY(first_refusal());
  return flushed;
}

Result<void> RecordCopier::commit(const Offsets& offsets) {
  auto done = producer_->send_offsets(
      offsets, {.group = replay_id(spec_.name), .offset_metadata = planner_.owner().encode()});
  if (done.ok()) done = producer_->commit_transaction();
  if (done.ok()) return producer_->begin_transaction();
  TRY(first_refusal());
  return explained(done.error());
}

Result<void> RecordCopier::close() {
  constexpr milliseconds kLastPatience{1000};  // after an interrupt
  if (!producer_) return {};
  // As little as possible shall arrive after a refused record, because the next run repeats it.
  const bool waits = [this] {
    const std::lock_guard lock(mutex_);
    return !is_refused_by_leader_;
  }();
  const bool is_transactional = planner_.plan().is_exactly_once;
  if (waits && !is_transactional) (void)flush().ok();
  const auto closed = producer_->close(waits || is_transactional ? kLastPatience : milliseconds{0});
  TRY(first_refusal());
  return closed.ok() ? Result<void>() : closed.error();
}

}  // namespace strandlog::client
