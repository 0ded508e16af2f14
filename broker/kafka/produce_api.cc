// Produce and InitProducerId.
#include "base/crc32c.h"
#include "base/endian.h"
#include "base/record_batch.h"
#include "broker/common/topic_settings.h"
#include "broker/kafka/apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/topics.h"

namespace strandlog::broker {
namespace {

using kafka::ErrorCode;

using ProduceTarget = Target<kafka::ProduceRequest::Partition, kafka::ProduceResponse::Partition>;

constexpr int16_t kFirstVersionWithBatches = 3;
constexpr int16_t kFirstVersionThatAddsPartitions = 12;
constexpr size_t kMaxRefusedBatches = 4096;  // per connection

ErrorCode check_produce(const kafka::ProduceRequest& request, int16_t version) {
  if (version < kFirstVersionWithBatches) return ErrorCode::kUnsupportedVersion;
  if (request.acks < -1 || request.acks > 1) return ErrorCode::kInvalidRequiredAcks;
  return ErrorCode::kNone;
}

Bytes batches_in(const ProduceTarget& target) {
  const auto& pieces = target.asked->records.pieces;
  return pieces.empty() ? Bytes() : pieces.front();
}

/// What Kafka refuses, though a native client may send it.
KafkaError check_records_for_kafka(const kafka::ProduceRequest& request, ByteView records) {
  constexpr size_t kLengthAt = 8, kLengthEnd = 12;
  if (records.size() < kBatchHeaderBytes) return {};
  const size_t first_bytes = size_t{load_be<uint32_t>(records.data() + kLengthAt)} + kLengthEnd;
  const auto header = decode_batch_header(records.first(std::min(first_bytes, records.size())));
  if (!header.ok()) return {};
  if (first_bytes < records.size())
    return {ErrorCode::kInvalidRecord, "a partition's records must be exactly one batch"};
  if ((header->attributes & BatchHeader::kTransactional) != 0 && !request.transactional_id)
    return {ErrorCode::kTransactionalIdAuthorizationFailed, "the request has no transactional ID"};
  return {};
}

/// The journal is sized for native requests, which are smaller than a Kafka request may be.
std::vector<std::span<ProduceTarget>> in_appends(std::span<ProduceTarget> rest) {
  std::vector<std::span<ProduceTarget>> appends;
  while (!rest.empty()) {
    size_t count = 1;
    for (size_t bytes = batches_in(rest[0]).size();
         count < std::min(rest.size(), wire::kMaxBlobFrames); ++count) {
      bytes += batches_in(rest[count]).size();
      if (bytes > kLargeBatchBytes) break;
    }
    appends.push_back(rest.first(count));
    rest = rest.subspan(count);
  }
  return appends;
}

bool comes_before(const store::ProducerBatch& a, const store::ProducerBatch& b) {
  return a.producer == b.producer && a.epoch == b.epoch && a.first < b.first;
}

std::optional<store::ProducerBatch> producer_batch_in(const ProduceTarget& target) {
  const Bytes bytes = batches_in(target);
  return bytes.size() >= kBatchHeaderBytes ? store::producer_batch_of(bytes) : std::nullopt;
}

/// In transaction version 2, each transaction begins at sequence number 0.
bool has_epoch_per_transaction(const KafkaCall& call, const kafka::ProduceRequest& request) {
  return request.transactional_id && call.client.version >= kFirstVersionThatAddsPartitions;
}

/// A batch that precedes the refused one takes its place as the oldest unacknowledged batch.
wire::EarlierBatches note_earlier_batches(const KafkaCall& call, const ProduceTarget& target) {
  using enum wire::EarlierBatches;
  const auto refused = call.refused.find(target.where);
  const auto batch = refused == call.refused.end() ? std::nullopt : producer_batch_in(target);
  if (batch) {
    store::ProducerBatch& oldest = refused->second.batch;
    if (comes_before(oldest, *batch)) return kPending;
    if (comes_before(*batch, oldest)) {
      oldest = *batch;
    } else if (batch->producer == oldest.producer && batch->epoch == oldest.epoch) {
      return kNoneAnywhere;
    }
  }
  return call.is_pipelined ? kPending : kNoneHere;
}

// With acks=0 the listener still needs the outcome, to close the connection after an error.
Task<Outcome<wire::ProduceAnswer>> start_append(const KafkaCall& call,
                                                const kafka::ProduceRequest& request,
                                                std::span<ProduceTarget> targets, Time deadline) {
  wire::ProduceRequest native;
  native.acks = request.acks == -1 ? 2 : 1;
  native.transactional_id = request.transactional_id.value_or("");
  native.adds_partitions = call.client.version >= kFirstVersionThatAddsPartitions;
  std::vector<Bytes> frames;
  frames.reserve(targets.size());
  native.items.reserve(targets.size());
  for (const ProduceTarget& target : targets) {
    native.items.push_back(
        {.where = target.where, .attempt = wire::kNoAttempt, .may_encode_again = true});
    if (!has_epoch_per_transaction(call, request))
      native.items.back().earlier = note_earlier_batches(call, target);
    frames.push_back(batches_in(target));
  }
  return call.backend.call<wire::ProduceAnswer>(std::move(native), deadline, std::move(frames));
}

bool is_backlogged(const Backend& backend, const std::vector<ProduceTarget>& targets) {
  return std::ranges::any_of(
      targets, [&](const ProduceTarget& target) { return backend.is_backlogged(target.where); });
}

ErrorCode invalid_batch_error(ByteView batch) {
  const auto header = decode_batch_header(batch);
  if (!header.ok()) return ErrorCode::kInvalidRecord;
  if (header->crc != crc32c(batch.subspan(kBatchCrcBegin))) return ErrorCode::kCorruptMessage;
  return (header->attributes & BatchHeader::kLogAppendTime) != 0 ? ErrorCode::kInvalidTimestamp
                                                                 : ErrorCode::kInvalidRecord;
}

ErrorCode produce_error(Code code, ByteView batch) {
  if (code == Code::kCorruptBatch) return invalid_batch_error(batch);
  return kafka_errors_of(code).produce;
}

// The batches that were in flight behind a refused one are out of sequence. Some clients take that
// error as fatal, so those batches get the retriable error of the refused one.
void set_produce_error(RefusedBatches& refused, const ProduceTarget& target,
                       const wire::WireError& error) {
  target.answered->error = produce_error(error.code, batches_in(target));
  target.answered->message = error.text;
  const auto batch = producer_batch_in(target);
  if (!batch) return;
  const auto earlier = refused.find(target.where);
  const bool is_behind = earlier != refused.end() && comes_before(earlier->second.batch, *batch);
  if (error.code == Code::kOutOfSequence || error.code == Code::kUnknownProducer) {
    if (is_behind) {
      target.answered->error = earlier->second.error;
    } else if (earlier != refused.end() && earlier->second.batch.producer == batch->producer &&
               earlier->second.batch.epoch == batch->epoch) {
      refused.erase(earlier);  // its retry has failed for good
    }
  } else if (!is_behind && (is_retriable(error.code) || error.code == Code::kNotFound ||
                            error.code == Code::kFaulty)) {
    if (refused.size() >= kMaxRefusedBatches) refused.erase(refused.begin());
    refused[target.where] = {*batch, target.answered->error};
  } else if (!is_behind) {
    refused.erase(target.where);
  }
}

// As in Kafka, one bad timestamp decides the error of the whole batch.
void set_record_errors(const ProduceTarget& target, const std::vector<BadRecord>& records) {
  for (const auto& [index, has_bad_timestamp] : records) {
    if (has_bad_timestamp) target.answered->error = ErrorCode::kInvalidTimestamp;
    target.answered->record_errors.push_back(
        {index, has_bad_timestamp ? "the timestamp is outside the topic's bounds"
                                  : "a record of a compacted topic needs a key"});
  }
}

// After UNKNOWN_PRODUCER_ID, Java's producer starts a new epoch only if it gets a log start offset.
// A lower bound serves for that.
void set_log_start(const Catalog& catalog, const ProduceTarget& target) {
  if (const CatalogTopic* topic = catalog.topic(target.where.topic)) {
    target.answered->log_start_offset =
        kafka_offset(topic->partitions.at(target.where.partition).deleted_below);
  }
}

void set_appended(const KafkaCall& call, const ProduceTarget& target,
                  const wire::ProduceAnswer::Item& item) {
  if (const auto refused = call.refused.find(target.where); refused != call.refused.end()) {
    const auto batch = store::producer_batch_of(batches_in(target));
    if (!batch || !comes_before(*batch, refused->second.batch)) call.refused.erase(refused);
  }
  target.answered->base_offset = kafka_offset(item.base_offset);
  const CatalogTopic* topic = call.backend.catalog().topic(target.where.topic);
  if (topic && item.append_time_ms != 0 && uses_log_append_time(call.backend.settings_of(*topic))) {
    target.answered->log_append_time_ms = item.append_time_ms;
  }
}

}  // namespace

Task<kafka::ProduceResponse> serve(const KafkaCall& call, kafka::ProduceRequest request) {
  kafka::ProduceResponse response;
  auto targets = resolve_partitions(call.backend.catalog(), request, response);
  const ErrorCode refusal = check_produce(request, call.client.version);
  if (refusal != ErrorCode::kNone) {
    for (const ProduceTarget& target : targets) target.answered->error = refusal;
    co_return response;
  }
  std::erase_if(targets, [&](const ProduceTarget& target) {
    const size_t bytes = batches_in(target).size();
    if (bytes <= kMaxBatchBytes) {
      const KafkaError error = check_records_for_kafka(request, batches_in(target));
      if (error.is_error()) error.copy_to(*target.answered);
      return error.is_error();
    }
    set_produce_error(call.refused, target,
                      {Code::kTooLarge,
                       "a batch of " + std::to_string(bytes) + " bytes exceeds max.message.bytes",
                       {},
                       {}});
    return true;
  });
  // Kafka slows producers down instead of refusing them, and many clients give up after a few
  // errors.
  const Time deadline = call.backend.deadline_after(request.timeout_ms);
  for (bool may_wait = true; may_wait && is_backlogged(call.backend, targets);) {
    call.is_held_back = true;
    may_wait = co_await call.backend.pause(deadline);
  }
  call.is_held_back = false;
  // Every append starts before the next wait, so that the next request's appends come after them.
  const auto chunks = in_appends(targets);
  std::vector<Task<Outcome<wire::ProduceAnswer>>> appends;
  appends.reserve(chunks.size());
  for (const auto& chunk : chunks) appends.push_back(start_append(call, request, chunk, deadline));
  for (size_t c = 0; c < chunks.size(); ++c) {
    const auto outcome = co_await appends[c];
    for (size_t i = 0; i < chunks[c].size(); ++i) {
      const ProduceTarget& target = chunks[c][i];
      if (const wire::WireError* error = error_at(outcome, i)) {
        set_produce_error(call.refused, target, *error);
        if (!outcome.error) set_record_errors(target, outcome.answer.items[i].bad_records);
        set_log_start(call.backend.catalog(), target);
      } else {
        set_appended(call, target, outcome.answer.items[i]);
      }
    }
  }
  co_return response;
}

// Like Kafka, it gives a producer without a transactional ID a new ID instead of a new epoch.
Task<kafka::InitProducerIdResponse> serve(const KafkaCall& call,
                                          kafka::InitProducerIdRequest request) {
  kafka::InitProducerIdResponse response;
  if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    response.error = ErrorCode::kInvalidRequest;
    co_return response;
  }
  if (request.transactional_id) {
    auto initializing = init_transactions(call, std::move(request));
    co_return co_await initializing;
  }
  auto task = call.backend.call<wire::ProducerIdAnswer>(wire::ProducerIdRequest{},
                                                        call.backend.deadline_after(0));
  const auto outcome = co_await task;
  if (outcome.error) {
    response.error = ErrorCode::kCoordinatorLoadInProgress;
    co_return response;
  }
  response.producer_id = outcome.answer.id;
  response.producer_epoch = 0;
  co_return response;
}

}  // namespace strandlog::broker
