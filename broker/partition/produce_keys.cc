// Produce: misplaced keys, message IDs and conditions, for topics with an index of keys.
#include <algorithm>

#include "broker/catalog/key_checks.h"
#include "broker/common/memory_budget.h"
#include "broker/keys/key_indexes.h"
#include "broker/keys/key_judge.h"
#include "broker/partition/produce.h"

namespace strandlog::broker {
namespace {

Error misplaced_record(const Replica& replica, const wire::KeyPlacement& placement,
                       const RecordKeys& keys, const RecordKeys::Entry& entry) {
  const std::string partitioner(partitioner_name(placement.partitioner));
  std::string text = std::string(entry.is_id ? "the message ID" : "the key") + " of record " +
                     std::to_string(entry.record) + " belongs in partition " +
                     std::to_string(placement.partition_of(keys.name_of(entry).bytes)) + ", not " +
                     std::to_string(replica.spec.partition) +
                     ", because the topic has key.index=true and key.partitioner=" + partitioner;
  if (entry.is_id) {
    text += "; give the record a key, or send it to that partition";
  } else if (placement.partitioner == wire::Partitioner::kMurmur2) {
    text += "; with librdkafka, set partitioner=murmur2_random";
  }
  return {Code::kCorruptBatch, std::move(text)};
}

}  // namespace

IdProbers Produce::probers_for(const wire::ProduceRequest& request) const {
  IdProbers probers;
  if (keys_ == nullptr || keys_->empty()) return probers;
  size_t frame = 0;
  for (const auto& item : request.items) {
    const size_t end = std::min(frame + item.frames, wire::kMaxBlobFrames);
    if (const CatalogTopic* topic = catalog_.topic(item.where.topic); topic && topic->keys) {
      const auto prober = keys_->prober_for(item.where);
      for (; frame < end; ++frame) probers[frame] = prober;
    }
    frame = end;
  }
  return probers;
}

Result<void> Produce::take_keys(const Replica& replica, const wire::KeyPlacement& placement,
                                Batch& batch) {
  const auto scan = scans_.find(batch.bytes.data());
  if (scan != scans_.end() && scan->second.keys) {
    batch.keys = scan->second.keys;
    if (scan->second.probe) batch.probe = &*scan->second.probe;
  } else {
    unpacked_in_turn_ += batch.bytes.size() * kCompressedScanFactor;
    ASSIGN(RecordKeys keys,
           RecordKeys::of(batch.bytes,
                          std::max(max_unpacked_request_bytes(config_), batch.bytes.size())));
    batch.keys = std::make_shared<const RecordKeys>(std::move(keys));
  }
  if (const auto record = batch.keys->invalid_id())
    return Error{Code::kCorruptBatch, "the message ID of record " + std::to_string(*record) +
                                          " must have 1 to " +
                                          std::to_string(wire::kMaxMessageIdBytes) + " bytes"};
  for (const RecordKeys::Entry& entry : batch.keys->entries()) {
    if (!batch.keys->is_misplaced(entry, placement, replica.spec.partition)) continue;
    keys_->report_misplaced_key(replica);
    return misplaced_record(replica, placement, *batch.keys, entry);
  }
  return {};
}

Result<size_t> Produce::judge_keys(const wire::ProduceRequest::Item& item,
                                   const std::vector<Batch>& batches, size_t first,
                                   Accepted& accepted) {
  const auto fresh = std::span(batches).subspan(first);
  const bool has_ids = std::ranges::any_of(
      fresh, [](const Batch& batch) { return batch.keys && batch.keys->has_ids(); });
  if (fresh.empty() || (!has_ids && !item.needs_index && item.conditions.empty()))
    return batches.size();
  Replica& leader = *accepted.replica;
  const Offset next = leader.stored->next_offset;
  if (const auto producer = store::transactional_producer_of(fresh.front().bytes))
    TRY(keys_->check_transaction_size(leader, *producer));
  ASSIGN(const KeyView view, keys_->view(leader, next));
  std::vector<JudgedBatch> judged;
  for (const Batch& batch : fresh)
    judged.push_back({batch.keys.get(), batch.records, batch.probe,
                      store::transactional_producer_of(batch.bytes)});
  for (const wire::AppendCondition& condition : item.conditions) {
    if (condition.batch >= batches.size())
      return Error{Code::kInvalidArgument, "a condition names a batch that the item does not have"};
    if (condition.batch < first) continue;
    JudgedBatch& batch = judged[condition.batch - first];
    if (batch.producer)
      return Error{Code::kInvalidArgument, "a transaction cannot have conditional appends"};
    TRY(check_conditional(*batch.keys, batch.records));
    batch.condition = condition.last_offset;
  }
  if (!item.conditions.empty()) {
    const CatalogTopic& topic = *catalog_.topic(leader.spec.topic);
    TRY(keys_->check_keeps_keys(topic));
    TRY(check_keys_are_placed(topic));
  }
  const uint64_t reads = keys_->page_reads();
  auto verdict = judge_batches(view, judged, next, duplicates_left_);
  unpacked_in_turn_ +=
      (keys_->page_reads() - reads) * (kUnpackedBytesPerTurn / KeyContext::kPageReadsPerTurn);
  ASSIGN(accepted.refusal, std::move(verdict));
  if (!accepted.refusal) return batches.size();
  duplicates_left_ -= std::min(duplicates_left_, accepted.refusal->duplicates.size());
  accepted.refusal->batch += static_cast<uint32_t>(first);
  // Other clients take an error for that of the whole item.
  return item.term == Term{} ? first : accepted.refusal->batch;
}

void Produce::confirm_refusal(const Waiter& waiter) {
  Replica* leader = locator_.leading(waiter.where).replica;
  const auto waiters = leader != nullptr ? waiters_.find(leader->spec.uid) : waiters_.end();
  if (waiters == waiters_.end() || waiters->second.term != leader->group->term())
    return decide(*waiter.pending, waiter.item,
                  to_wire_error({Code::kStale, "the leadership has changed: retry"}));
  const uint64_t token = replicas_.new_ticket();
  doubted_[token] = {waiter.pending, waiter.item, {}};
  replicas_.read_confirmer().confirm(*leader, token);
}

wire::WireError Produce::publish_refusal(Pending& pending, size_t item) {
  const wire::KeyRefusal& refusal =
      pending.answer.items[item].refusal.emplace(std::move(pending.refusals.at(item)));
  if (refusal.duplicates.empty()) {
    ++metrics_.counters[counter_name("produce_failed_conditions_total")];
    return to_wire_error({Code::kConflict, refusal.last_offset == wire::kAbsentKey
                                               ? "the key has no record"
                                               : "the key's last offset is " +
                                                     std::to_string(refusal.last_offset.value)});
  }
  metrics_.counters[counter_name("produce_duplicate_ids_total")] += refusal.duplicates.size();
  const wire::KeyRefusal::Duplicate& first = refusal.duplicates.front();
  return to_wire_error(
      {Code::kCorruptBatch,
       "the batch was not stored: record " + std::to_string(first.record) + " has the " +
           std::string(wire::kMessageIdHeader) + " of " +
           (first.repeats < 0 ? "the record at offset " + std::to_string(first.offset.value)
                              : "record " + std::to_string(first.repeats))});
}

}  // namespace strandlog::broker
