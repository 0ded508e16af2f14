// From a request's frames to journal entries and back to answers; see produce.h.
#include "broker/partition/produce.h"

#include <algorithm>

#include "base/endian.h"
#include "base/mutant.h"
#include "base/record_batch.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/counters.h"
#include "broker/common/memory_budget.h"
#include "broker/common/topic_settings.h"
#include "broker/keys/key_indexes.h"
#include "broker/log/offset_jump.h"
#include "store/terms.h"

namespace strandlog::broker {
namespace {

bool frames_add_up(const wire::ProduceRequest& request, size_t frames) {
  uint64_t declared = 0;
  for (const auto& item : request.items) declared += item.frames;
  return declared == frames;
}

// The latest of its records is from then, as its producer says.
int64_t claimed_ms(ByteView batch) {
  return static_cast<int64_t>(load_be<uint64_t>(batch.data() + 35));
}

Error out_of_step(const store::ProducerBatch& batch, Code code, const std::string& what) {
  return Error{code, "batch " + std::to_string(batch.first) + " of epoch " +
                         std::to_string(batch.epoch) + " of producer " +
                         std::to_string(batch.producer) + " " + what};
}

bool is_out_of_step(Code code) {
  return code == Code::kOutOfSequence || code == Code::kFenced || code == Code::kUnknownProducer;
}

/// Whether clients may still be sending to a former leader.
bool is_new_leader(const Replica& replica, Time now) {
  constexpr int64_t kStaleMetadataMs = 600'000;  // twice the clients' default metadata.max.age.ms
  return replica.group->term() != Term{1} && now < replica.elected_at.plus_ms(kStaleMetadataMs);
}

// A forced recovery may have dropped acknowledged batches, which their producer never sends again.
bool precedes_forced_recovery(const store::ReplicaState& log, int64_t producer) {
  return log.producers.has_batch_of(producer) &&
         log.next_offset > log.producers.last_offset_of(producer).plus(kLossMarkerOffsets);
}

// The client has no earlier batch that this one could overtake.
Result<void> check_is_oldest(const Replica& replica, const store::ProducerBatch& batch,
                             wire::EarlierBatches earlier, Time now) {
  using enum wire::EarlierBatches;
  if (earlier == kNoneAnywhere || (earlier == kNoneHere && !is_new_leader(replica, now))) return {};
  return out_of_step(batch, Code::kBusy, "may have overtaken an earlier batch: retry");
}

// librdkafka can send a batch to the new leader just before it requeues the one that the former
// leader failed. Before version 2.3, it takes OUT_OF_ORDER_SEQUENCE_NUMBER for that batch as fatal.
Error gap_error(const Replica& replica, const store::ProducerBatch& batch,
                wire::EarlierBatches earlier, Time now) {
  using enum wire::EarlierBatches;
  const store::ReplicaState& log = *replica.stored;
  if ((earlier == kPending || earlier == kNoneHere) && is_new_leader(replica, now) &&
      store::term_of(log.terms, log.producers.last_index_of(batch.producer)) !=
          replica.group->term())
    return out_of_step(batch, Code::kBusy, "may have overtaken an earlier batch: retry");
  return out_of_step(batch, Code::kOutOfSequence,
                     "is out of sequence: earlier batches are missing");
}

}  // namespace

// Unpacking may run on the event loop, so one request may ask for only so much of it.
Result<int64_t> Produce::check_records(const BatchHeader& header, ByteView batch,
                                       const RecordRule& rule) {
  const uint64_t batch_limit = max_unpacked_request_bytes(config_);
  const Codec codec = header.codec().value();
  const auto found = scans_.find(batch.data());
  const BatchScan* scan =
      found != scans_.end() && found->second.follows(rule) ? &found->second : nullptr;
  if (codec == Codec::kNone) {
    if (scan != nullptr) return scan->findings.max_timestamp_ms;
    TRY(validate_records(header, batch, batch_limit, rule, &findings_));
    return findings_.max_timestamp_ms;
  }
  TRY(check_kafka_framing(codec, batch.subspan(kBatchHeaderBytes)));
  // Some Kafka clients leave the highest timestamp at -1.
  if (!config_.validates_compressed && !rule.needs_keys && rule.earliest_ms == INT64_MIN &&
      header.max_timestamp_ms >= header.base_timestamp_ms &&
      header.max_timestamp_ms <= rule.latest_ms)
    return header.max_timestamp_ms;
  // The setting applies to each batch. The share of a small memory.budget applies to them all.
  const uint64_t limit =
      batch_limit -
      (batch_limit < config_.max_unpacked_bytes ? std::min(unpacked_, batch_limit) : 0);
  const bool is_spent = unpacked_ >= batch_limit;
  if (!is_spent && scan != nullptr && scan->unpacked_bytes <= limit) {
    unpacked_ += scan->unpacked_bytes;
    return scan->findings.max_timestamp_ms;
  }
  if (!is_spent) {
    const auto size = validate_records(header, batch, limit, rule, &findings_);
    const uint64_t cost = size.ok() ? *size : limit;
    unpacked_ += cost;
    unpacked_in_turn_ += cost;
    if (size.ok()) return findings_.max_timestamp_ms;
    if (size.error().code != Code::kTooLarge) return size.error();
  }
  if (is_spent || limit < batch_limit) {
    return Error{unpacked_before_item_ > 0 ? Code::kBusy : Code::kTooLarge,
                 "the request's earlier batches have unpacked to max.unpacked.bytes = " +
                     std::to_string(batch_limit) + ": send the rest in another request"};
  }
  return Error{Code::kTooLarge,
               "a batch unpacks to more than max.unpacked.bytes = " + std::to_string(batch_limit)};
}

// A frame is one or more whole batches, back to back.
Result<void> Produce::split(const Replica& replica, ByteView frame, const BatchRule& rule,
                            std::vector<Batch>& out) {
  if (frame.empty()) return Error{Code::kCorruptBatch, "an empty frame contains no batch"};
  while (!frame.empty()) {
    if (frame.size() < kBatchHeaderBytes) {
      return Error{
          Code::kCorruptBatch,
          std::to_string(frame.size()) + " bytes are too few for a batch: the header alone has 61"};
    }
    // Base offset and length, 8 and 4 bytes, come first and are not counted in the length.
    size_t whole = size_t{load_be<uint32_t>(frame.data() + 8)} + 12;
    auto producer = store::producer_batch_of(frame);
    // The broker may have rewritten the first attempt, or its producer may have encoded it again.
    if (producer && (!rule.compares_crcs || rule.uses_append_time)) producer->crc = 0;
    // The topic's settings may have changed since the first attempt, which must not fail the retry.
    const bool is_stored = producer && replica.stored->producers.judge(*producer).written &&
                           !is_mutant(Mutant::kProducersOnLeaderOnly);
    const size_t max_bytes = is_stored ? kMaxBatchBytes : rule.max_bytes;
    if (whole > max_bytes) {
      return Error{Code::kTooLarge,
                   "a batch of " + std::to_string(whole) +
                       " bytes exceeds max.message.bytes = " + std::to_string(max_bytes)};
    }
    if (whole > frame.size()) {
      return Error{Code::kCorruptBatch, "a batch declares " + std::to_string(whole) +
                                            " bytes, but only " + std::to_string(frame.size()) +
                                            " are present"};
    }
    ASSIGN(BatchHeader valid, validate_batch(frame.first(whole), max_bytes));
    Batch batch{frame.first(whole), static_cast<uint32_t>(valid.record_count), producer};
    batch.is_checked = !is_stored;
    if (!is_stored) TRY(prepare(replica, valid, rule, batch));
    bool is_next = out.empty() || out.back().producer.has_value() == batch.producer.has_value();
    if (is_next && batch.producer && !out.empty()) {
      is_next = out.back().producer->is_followed_by(*batch.producer);
    }
    if (!is_next) {
      return Error{Code::kCorruptBatch,
                   "the item's batches are not consecutive batches of one producer"};
    }
    out.push_back(std::move(batch));
    frame = frame.subspan(whole);
  }
  return {};
}

Result<std::vector<Produce::Batch>> Produce::batches_of(const Replica& replica,
                                                        const wire::ProduceRequest::Item& item,
                                                        const std::vector<Bytes>& frames,
                                                        size_t first) {
  unpacked_before_item_ = unpacked_;
  BatchRule rule{.max_bytes = config_.max_message_bytes,
                 .compares_crcs = !item.may_encode_again,
                 .accepts_append_time_mark = !item.may_encode_again};
  if (const CatalogTopic* topic = catalog_.topic(replica.spec.topic)) {
    TRY(check_not_linked(catalog_, *topic));
    const SettingMap settings = catalog_.settings_of(*topic, config_.id);
    rule.max_bytes = max_message_bytes_of(settings).value_or(config_.max_message_bytes);
    rule.records = record_rule_of(settings, turn_.wall_ms, item.may_encode_again);
    rule.uses_append_time = uses_log_append_time(settings);
    if (topic->keys) rule.placement = key_placement_of(*topic);
  }
  rule.max_bytes = std::min<size_t>(rule.max_bytes, kMaxBatchBytes);
  std::vector<Batch> batches;
  for (size_t i = first; i < first + item.frames; ++i)
    TRY(split(replica, frames[i], rule, batches));
  if (batches.empty()) return Error{Code::kCorruptBatch, "the item contains no batch"};
  return batches;
}

// Lookups by time rely on the highest timestamp in the header.
Result<void> Produce::prepare(const Replica& replica, const BatchHeader& header,
                              const BatchRule& rule, Batch& batch) {
  if (!rule.uses_append_time && !rule.accepts_append_time_mark &&
      (header.attributes & BatchHeader::kLogAppendTime) != 0)
    return Error{Code::kCorruptBatch, "only the broker can mark a batch as LogAppendTime"};
  ASSIGN(int64_t timestamp_ms, check_records(header, batch.bytes, rule.records));
  if (rule.placement) TRY(take_keys(replica, *rule.placement, batch));
  if (rule.uses_append_time) {
    timestamp_ms = std::max(turn_.append_ms(), replica.stored->last_append_time_ms);
  } else if (timestamp_ms == header.max_timestamp_ms) {
    return {};
  }
  batch.rewritten =
      Bytes::take(with_max_timestamp(batch.bytes, timestamp_ms, rule.uses_append_time));
  batch.bytes = batch.rewritten;
  if (batch.producer) batch.producer->crc = 0;
  return {};
}

// Kafka accepts any sequence number from an unknown producer. That lets a batch overtake another:
//   1. The producer sends batch 0 to the old leader, and batch 1 to the new one.
//   2. The new leader stores batch 1.
//   3. Batch 0 is retried, and can never be stored.
// Where that is possible, the batch gets a retriable error. Clients retry their oldest batch first.
Result<void> Produce::admit_unknown(const Replica& replica, const store::ProducerBatch& batch,
                                    wire::EarlierBatches earlier) const {
  using enum wire::EarlierBatches;
  const store::ReplicaState& log = *replica.stored;
  if (earlier == kRequired || log.producers.has_batch_of(batch.producer)) {
    return out_of_step(batch, Code::kUnknownProducer,
                       "follows batches that this partition no longer tracks");
  }
  return check_is_oldest(replica, batch, earlier, turn_.now);
}

// True when the log has the batch already: its first attempt was written. An error when what comes
// before it is missing.
Result<bool> Produce::is_written(const wire::ProduceRequest::Item& item, const Batch& batch,
                                 Accepted& accepted) const {
  using Verdict = store::ProducerTable::Verdict;
  if (!batch.producer) return false;
  const Replica& replica = *accepted.replica;
  const store::ReplicaState& log = *replica.stored;
  auto judged = log.producers.judge(*batch.producer);
  if (is_mutant(Mutant::kProducersOnLeaderOnly) && judged.written &&
      judged.written->index < log.terms.back().first) {
    return false;
  }
  if (judged.is_assumed && item.earlier != wire::EarlierBatches::kRequired)
    judged.verdict = Verdict::kUnknown;
  switch (judged.verdict) {
    case Verdict::kFirst:
    case Verdict::kNext:
      return false;
    case Verdict::kWritten:
      break;
    case Verdict::kGap:
      if (is_mutant(Mutant::kGapAccepted)) return false;
      // A transaction must fail, and the native producer begins a new epoch by itself.
      if (item.serial != 0 || item.earlier == wire::EarlierBatches::kRequired ||
          !precedes_forced_recovery(log, batch.producer->producer))
        return gap_error(replica, *batch.producer, item.earlier, turn_.now);
      TRY(check_is_oldest(replica, *batch.producer, item.earlier, turn_.now));
      return false;
    case Verdict::kFenced:
      return out_of_step(*batch.producer, Code::kFenced,
                         "is fenced: the producer has since written with a newer epoch");
    case Verdict::kAnother:
      return out_of_step(
          *batch.producer, Code::kFenced,
          "differs from the stored batch: another producer is using the same producer ID");
    case Verdict::kUnknown:
      TRY(admit_unknown(replica, *batch.producer, item.earlier));
      return false;
  }
  ++metrics_.counters[counter_name("produce_batches_repeated_total")];
  accepted.offsets.push_back(judged.written->offset);
  accepted.last = std::max(accepted.last, judged.written->index);
  return true;
}

Result<void> Produce::append_item(const wire::ProduceRequest::Item& item,
                                  const std::vector<Batch>& batches, Accepted& accepted) {
  Replica& replica = *accepted.replica;
  TRY(Replicas::check_second_voter(replica));  // also for a retry of what only this one has
  TRY(check_transaction(replica, item, batches));
  size_t written = 0;  // they follow one another: behind the first new one all are
  for (; written < batches.size(); ++written) {
    ASSIGN(bool is_there, is_written(item, batches[written], accepted));
    if (!is_there) break;
  }
  uint64_t bytes = 0;
  for (size_t i = written; i < batches.size(); ++i) {
    if (!batches[i].is_checked)
      return Error{Code::kCorruptBatch, "the item has a stored batch after a new one"};
    bytes += batches[i].bytes.size() + kEntryHeaderBytes;
  }
  if (bytes > 0) {
    if (turn_.clock.is_worth_waiting_for()) {
      return Error{Code::kBusy,
                   "this broker is comparing its clock with the other brokers': retry"};
    }
    if (accepted.waits_for_more) TRY(check_in_service(replica));
    TRY(store_.room_for(bytes));
    TRY(health_.majority_has_room(replica, bytes));
    TRY(replicas_.room_for_more(replica));
    TRY(jump_to_min_offset(catalog_, replicas_, replica));
  }
  ASSIGN(const size_t end, judge_keys(item, batches, written, accepted));
  KeyIndexer* indexer = written < end && batches[written].keys ? keys_->follow(replica) : nullptr;
  bool is_begun = false;
  for (size_t i = written; i < end; ++i) {
    const Batch& batch = batches[i];
    bool is_believed = is_mutant(Mutant::kRetentionByRecordTime);
    auto header = replicas_.propose(replica, EntryKind::kData, batch.records, batch.bytes,
                                    is_believed ? claimed_ms(batch.bytes) : turn_.append_ms());
    if (!header.ok() && !is_begun) return header.error();
    if (!header.ok()) {  // damage was found just now; the batches before may have left already
      return Error{Code::kStale,
                   "the replica went out of service during the append: the records may or may not "
                   "be stored"};
    }
    is_begun = true;
    accepted.offsets.push_back(header->base_offset);
    accepted.last = header->index;
    accepted.append_time_ms = header->append_time_ms;
    records_total_ += batch.records;
    bytes_total_ += batch.bytes.size() + kEntryHeaderBytes;
    if (indexer != nullptr)
      indexer->on_append({header->base_offset, header->next_offset(), header->append_time_ms,
                          store::transactional_producer_of(batch.bytes), batch.keys});
  }
  if (accepted.refusal) accepted.last = replica.stored->last;
  for (size_t i = 1; i < end; ++i) {
    accepted.are_adjacent &=
        accepted.offsets[i] == accepted.offsets[i - 1].plus(batches[i - 1].records);
  }
  batches_total_ += end;
  return {};
}

bool Produce::is_backlogged(const wire::TopicPartition& where, uint64_t waiting_bytes) const {
  const Replica* replica = locator_.leading(where).replica;
  return replica && !replicas_.room_for_more(*replica, waiting_bytes).ok();
}

// Nobody sends again what nobody answers: such a producer is not fenced.
Sender Produce::sender_of(const wire::ProduceRequest& request,
                          const wire::ProduceRequest::Item& item, const std::vector<Bytes>& frames,
                          size_t first) {
  if (request.acks == 0 || item.frames == 0 || item.attempt == wire::kNoAttempt) return {};
  // Each epoch of a transactional producer counts its attempts from 0.
  const auto batch = request.transactional_id.empty() || frames[first].size() < kBatchHeaderBytes
                         ? std::nullopt
                         : store::producer_batch_of(frames[first]);
  const int64_t epoch_bits = batch ? int64_t{batch->epoch} << 47 : 0;
  return {producer_of(frames[first]) ^ epoch_bits, item.attempt};
}

// Finds the leader's replica and appends the item, or says why not; a refusal closes the fence,
// unless it is a single batch's own fault: its producer goes on without it. Of one that is too long
// the halves come yet.
std::variant<Produce::Accepted, wire::WireError> Produce::accept(
    const wire::ProduceRequest::Item& item, const Sender& sender, bool waits_for_all,
    const std::vector<Bytes>& frames, size_t first) {
  if (!fence_.admits(item.where, sender, turn_.now)) {
    std::string text =
        "attempt " + std::to_string(sender.attempt) +
        " of this producer has ended: the producer must resend from its first unacknowledged batch";
    return wire::WireError{Code::kBusy, std::move(text), {}, {}};
  }
  auto located = locator_.leading(item.where);
  if (!located.replica) {
    fence_.close(item.where, sender, turn_.now);
    return located.error;
  }
  if (located.replica->spec.topic_name == wire::kGroupsTopic) {
    return wire::WireError{Code::kDenied, "only brokers can write to this topic", {}, {}};
  }
  if (item.term != Term{} && item.term != located.replica->group->term()) {
    fence_.close(item.where, sender, turn_.now);
    return wire::WireError{
        Code::kBusy, "the partition has a leader of another term: retry", {}, {}};
  }
  Accepted accepted;
  accepted.replica = located.replica;
  accepted.sender = sender;
  accepted.waits_for_more = waits_for_all && needed_replicas(*located.replica) > 0;
  auto batches = batches_of(*located.replica, item, frames, first);
  auto appended =
      batches.ok() ? append_item(item, *batches, accepted) : Result<void>(batches.error());
  if (!appended.ok()) {
    const Code code = appended.error().code;
    bool own_fault = !is_retriable(code) && code != Code::kTooLarge && item.frames == 1;
    if (!own_fault) fence_.close(item.where, sender, turn_.now);
    return wire::WireError{appended.error().code, appended.error().text, {}, {}};
  }
  if (accepted.refusal) fence_.close(item.where, sender, turn_.now);
  return accepted;
}

void Produce::handle(const ReplyTo& to, const wire::ProduceRequest& request, Time deadline,
                     const std::vector<Bytes>& frames, BatchScans scans) {
  scans_ = std::move(scans);
  ++requests_total_;
  auto pending = std::make_shared<Pending>();
  pending->to = to;
  pending->arrived = turn_.now;
  pending->deadline = deadline;
  pending->open = request.items.size();
  pending->answer.items.reserve(request.items.size());
  pending->answered = request.acks == 0;  // nobody waits for it
  // With a frame missing or added, batches would be taken for those of a neighbouring item.
  const bool is_consistent = frames_add_up(request, frames.size());
  unpacked_ = 0;
  findings_ = {.max_bad = kMaxBadRecords};
  duplicates_left_ = kMaxDuplicates;
  size_t frame = 0;
  for (const auto& item : request.items) {
    size_t index = pending->answer.items.size();
    pending->answer.items.push_back({item.where, std::nullopt, {}, 0});
    pending->decided.push_back(false);
    size_t first = frame;
    if (!is_consistent) {
      std::string text = "the items' frame counts do not add up to the request's " +
                         std::to_string(frames.size()) + " blob frames; nothing was appended";
      decide(*pending, index, wire::WireError{Code::kInvalidArgument, std::move(text), {}, {}});
      continue;
    }
    frame += item.frames;
    auto outcome =
        accept(item, sender_of(request, item, frames, first), request.acks > 1, frames, first);
    if (auto* error = std::get_if<wire::WireError>(&outcome)) {
      findings_.max_bad = std::max<size_t>(findings_.max_bad - findings_.bad.size(), 1);
      pending->answer.items[index].bad_records = std::exchange(findings_.bad, {});
      if (const Replica* leader =
              item.term != Term{} ? locator_.leading(item.where).replica : nullptr;
          leader != nullptr && leader->group->term() != item.term)
        pending->answer.items[index].term = leader->group->term();
      refuse(pending, index, std::move(*error));
      continue;
    }
    auto& accepted = std::get<Accepted>(outcome);
    if (!accepted.offsets.empty())
      pending->answer.items[index].base_offset = accepted.offsets.front();
    pending->answer.items[index].append_time_ms = accepted.append_time_ms;
    if (!accepted.are_adjacent || accepted.refusal)
      pending->answer.items[index].offsets.assign(accepted.offsets.begin(), accepted.offsets.end());
    if (request.acks == 0) continue;
    Waiters& waiters = waiters_[accepted.replica->spec.uid];
    waiters.term = accepted.replica->group->term();
    // A verdict relies on earlier entries, which may not be committed yet.
    const bool needs_commit = request.acks > 1 || accepted.refusal || !item.conditions.empty();
    if (accepted.refusal) pending->refusals[index] = std::move(*accepted.refusal);
    if (!needs_commit) waiters.uncommitted.push_back({accepted.last, item.where, accepted.sender});
    if (accepted.waits_for_more) {
      wait_for(waiters.replicated, {accepted.last, pending, index, accepted.sender, item.where});
      replicating_.insert(accepted.replica->spec.uid);
      continue;
    }
    auto& queue = needs_commit ? waiters.committed : waiters.durable;
    wait_for(queue, {accepted.last, pending, index, accepted.sender, item.where});
    // A new leader's high watermark may lag its commit index, and readers must get a duplicate too.
    if (accepted.last <= accepted.replica->commit && accepted.replica->group->committed_in_term())
      release(queue, accepted.last);
  }
  if (pending->answered) return;
  if (pending->open == 0) {
    decide(*pending, 0, std::nullopt);  // a request without items
  } else {
    by_deadline_.emplace(pending->deadline, pending);
  }
}

// In the order of the log: what was written before comes first.
void Produce::wait_for(std::deque<Waiter>& waiters, Waiter waiter) {
  auto behind = std::upper_bound(waiters.begin(), waiters.end(), waiter.index,
                                 [](Index i, const Waiter& other) { return i < other.index; });
  // An insertion into an empty deque would allocate a block before its first one.
  if (behind == waiters.end()) return waiters.push_back(std::move(waiter));
  waiters.insert(behind, std::move(waiter));
}

// That a batch is missing means something only of a log that has all that is committed: a leader
// that was deposed, or is not sure of its log yet, would make its producer send again what is
// written.
void Produce::refuse(const std::shared_ptr<Pending>& pending, size_t item, wire::WireError error) {
  auto located = locator_.leading(pending->answer.items[item].where);
  if (pending->answered || !is_out_of_step(error.code) || !located.replica) {
    return decide(*pending, item, std::move(error));
  }
  const uint64_t token = replicas_.new_ticket();
  doubted_[token] = {pending, item, std::move(error)};
  replicas_.read_index(*located.replica, token);
}

void Produce::on_read_index(const raft::ReadReady& ready) {
  auto found = doubted_.find(ready.token);
  if (found == doubted_.end()) return;
  Doubted doubted = std::move(found->second);
  doubted_.erase(found);
  if (doubted.pending->answered || doubted.pending->decided[doubted.item]) return;
  if (!ready.index) {
    doubted.error = {
        Code::kStale, "leadership moved before a majority confirmed it: retry", {}, {}};
  } else if (doubted.pending->refusals.contains(doubted.item)) {
    doubted.error = publish_refusal(*doubted.pending, doubted.item);
  }
  decide(*doubted.pending, doubted.item, std::move(doubted.error));
}

void Produce::handle(const ReplyTo& to, const wire::ProducerIdRequest&) {
  const auto id = producer_ids_.allocate();
  if (!id.ok()) return to.fail(id.error().code, id.error().text);
  to.answer(wire::ProducerIdAnswer{*id});
}

void Produce::refuse(const ReplyTo& to, const wire::ProduceRequest& request,
                     const std::vector<Bytes>& frames, wire::WireError error) {
  size_t frame = 0;
  for (const auto& item : request.items) {
    if (item.frames == 0 || frame + item.frames > frames.size()) break;
    fence_.close(item.where, sender_of(request, item, frames, frame), turn_.now);
    frame += item.frames;
  }
  if (request.acks != 0) to.fail(std::move(error));
}

void Produce::decide(Pending& pending, size_t item, std::optional<wire::WireError> error) {
  if (pending.answered) return;
  if (item < pending.answer.items.size()) {
    pending.answer.items[item].error = std::move(error);
    pending.decided[item] = true;
  }
  if (pending.open > 0) --pending.open;
  if (pending.open > 0) return;
  pending.answered = true;
  duration_us_.add(static_cast<uint64_t>(turn_.now.us - pending.arrived.us));
  pending.to.answer(std::move(pending.answer));
}

void Produce::release(std::deque<Waiter>& waiters, Index up_to) {
  while (!waiters.empty() && waiters.front().index <= up_to) {
    Waiter waiter = std::move(waiters.front());
    waiters.pop_front();
    if (waiter.pending->refusals.contains(waiter.item)) {
      confirm_refusal(waiter);
    } else {
      decide(*waiter.pending, waiter.item, std::nullopt);
    }
  }
}

void Produce::advanced(const Replica& replica) {
  auto found = waiters_.find(replica.spec.uid);
  if (found == waiters_.end()) return;
  // A message of a later term may truncate, append and commit in one step: what is committed at
  // these indexes then is somebody else's.
  if (!replica.leads() || replica.group->term() != found->second.term) {
    lost_leadership(replica.spec.uid);
    return;
  }
  auto& uncommitted = found->second.uncommitted;
  while (!uncommitted.empty() && uncommitted.front().index <= replica.commit)
    uncommitted.pop_front();
  if (replica.group->committed_in_term()) release(found->second.committed, replica.commit);
  if (replica.group) release(found->second.durable, replica.group->durable());
}

void Produce::fail_all(std::deque<Waiter>& waiters, const wire::WireError& error) {
  for (Waiter& waiter : std::exchange(waiters, {})) {
    fence_.close(waiter.where, waiter.sender, turn_.now);
    decide(*waiter.pending, waiter.item, error);
  }
}

void Produce::lost_leadership(Uid uid) {
  auto found = waiters_.find(uid);
  if (found == waiters_.end()) return;
  // The last commit may have come together with the loss. An entry of that term is the leader's
  // own.
  if (const Replica* replica = replicas_.find(uid);
      replica != nullptr && replica->group != nullptr) {
    const Index commit = replica->commit;
    const auto& terms = replica->stored->terms;
    const auto own = std::ranges::find(terms, found->second.term, &store::TermStart::term);
    if (own != terms.end() && own->first <= commit) {
      const Index last = std::next(own) == terms.end()
                             ? commit
                             : std::min(commit, std::next(own)->first.previous());
      // If it leads again, readers must get what it has acknowledged.
      const Offset end = store_.next_offset_at(uid, last).value_or(replica->stored->next_offset);
      if (end <= replica->high_watermark) {
        release(found->second.committed, last);
        release(found->second.durable, last);
        std::erase_if(found->second.uncommitted,
                      [last](const Uncommitted& one) { return one.index <= last; });
      }
    }
  }
  wire::WireError error{Code::kStale,
                        "leadership moved after the append: the records may or may not be stored",
                        {},
                        {}};
  fail_all(found->second.committed, error);
  fail_all(found->second.replicated, error);
  fail_all(found->second.durable, error);
  for (const Uncommitted& one : found->second.uncommitted)
    fence_.close(one.where, one.sender, turn_.now);
  waiters_.erase(found);
}

void Produce::expire() {
  is_yielding_ = std::exchange(unpacked_in_turn_, 0) >= kUnpackedBytesPerTurn;
  while (!by_deadline_.empty()) {
    auto first = by_deadline_.begin();
    auto pending = first->second.lock();
    if (pending && !pending->answered && first->first > turn_.now) break;
    by_deadline_.erase(first);
    if (!pending || pending->answered) continue;
    for (size_t i = 0; i < pending->decided.size(); ++i) {
      if (pending->decided[i]) continue;
      std::string text =
          "too few replicas acknowledged the records in time; they may still be stored";
      decide(*pending, i, wire::WireError{Code::kTimeout, std::move(text), {}, {}});
    }
  }
  release_replicated();
}

Time Produce::next_deadline() const {
  if (is_yielding_) return turn_.now;
  return by_deadline_.empty() ? Time{INT64_MAX} : by_deadline_.begin()->first;
}

}  // namespace strandlog::broker
