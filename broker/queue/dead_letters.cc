#include "broker/queue/dead_letters.h"

#include <array>

#include "base/mutant.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr size_t kDeadLetterBatchBytes = 256u << 10;
constexpr size_t kMaxCopiedHeaders = 10'000;
constexpr uint64_t kMaxDeadLetterWrites = 32;
constexpr int64_t kWriteAgainMs = 500;
// An election is not worth an event.
constexpr uint64_t kFirstReportedFailure = 6, kFailuresPerReport = 600;

const char* cause_of_death(DeliveryRange::Status status) {
  if (status == DeliveryRange::Status::kRejected) return "a consumer rejected the record";
  if (status == DeliveryRange::Status::kExhausted)
    return "the record reached the delivery count limit";
  if (status == DeliveryRange::Status::kUnreadablePriority)
    return "the header strandlog-priority is not 0, 1, 2 or 3";
  return "the header strandlog-not-before has neither milliseconds since 1970 nor an ISO 8601 time "
         "with a zone; a delay is not such a time";
}
}  // namespace

std::optional<Offset> DeadLetters::advance() {
  if (produce_ && *produce_) {
    const auto error = only_item<wire::ProduceAnswer>(**produce_).error;
    finish(error ? Result<void>(Error{error->code, error->text}) : Result<void>());
  }
  if (offsets_.empty()) return build();
  if (produce_ || !log_.has_passed(barrier_)) return std::nullopt;
  if (const auto sent = send(); !sent.ok()) finish(sent);
  return std::nullopt;
}

std::optional<Offset> DeadLetters::build() {
  if (window_.slots().dying().empty() || context_.turn.now < try_again_ ||
      context_.dead_letter_writes >= kMaxDeadLetterWrites)
    return std::nullopt;
  const bool copies = window_.rule().copies_dead_letters && form_ != Form::kWithoutRecord;
  BatchBuilder builder;
  for (const Offset offset : window_.slots().dying()) {
    const RecordChunk* chunk = copies ? cache_.find(offset) : nullptr;
    if (copies && chunk == nullptr) break;
    add_letter(builder, offset, chunk);
    offsets_.push_back(offset);
    if (form_ != Form::kMany || builder.estimated_bytes() >= kDeadLetterBatchBytes) break;
  }
  if (offsets_.empty()) return *window_.slots().dying().begin();
  // The source may have accepted the record only because it was compressed.
  batch_ = Bytes::take(builder.build(form_ == Form::kOne ? Codec::kZstd : Codec::kNone).value());
  barrier_ = log_.barrier();
  writes_.set(1);
  return std::nullopt;
}

void DeadLetters::add_letter(BatchBuilder& builder, Offset offset, const RecordChunk* chunk) const {
  RecordView letter;
  letter.timestamp_ms = context_.turn.wall_ms;
  Bytes batch;
  std::vector<uint8_t> unpacked;
  if (const RecordChunk::Record* record = chunk ? chunk->find(offset) : nullptr) {
    batch = chunk->pack({&record, 1});
    const auto copy = [&](const RecordView& original) {
      if (original.offset != offset) return true;
      letter.key = original.key;
      letter.value = original.value;
      decode_headers(original, kMaxCopiedHeaders, letter.headers);
      return false;
    };
    const size_t limit = std::max(context_.config.max_unpacked_bytes, batch.size());
    (void)visit_records(batch, limit, unpacked, copy).ok();  // otherwise it has only the headers
  }
  std::erase_if(letter.headers, [](const HeaderView& header) {
    return header.key.starts_with(wire::kDeadLetterHeaders) || header.key == wire::kOnlyQueueHeader;
  });
  for (HeaderView& header : letter.headers) {
    if (header.key == wire::kMessageIdHeader) header.key = wire::kOriginalIdHeader;
  }
  const DeliveryRange& range = *window_.state().find(offset);
  const std::array<std::pair<std::string_view, std::string>, 8> added = {
      {{"__dlq.errors.topic", spec_.topic_name},
       {"__dlq.errors.partition", std::to_string(spec_.partition)},
       {"__dlq.errors.offset", std::to_string(offset.value)},
       {"__dlq.errors.group", queue_},
       {"__dlq.errors.group.id",
        queue_id_of(context_.broker_state.cluster, context_.catalog, queue_)},
       {"__dlq.errors.delivery.count", std::to_string(range.deliveries)},
       {"__dlq.errors.message", cause_of_death(range.status)},
       {"__dlq.errors.revivable", subscription_name(spec_.topic, id_)}}};
  for (const auto& [name, value] : added) letter.headers.push_back({name, view_of(value)});
  CHECK(builder.add(letter).ok());
}

Result<void> DeadLetters::send() {
  const CatalogTopic* topic = context_.catalog.topic_named(window_.rule().dead_letter_topic);
  if (topic == nullptr) return Error{Code::kNotFound, "the topic does not exist"};
  if (topic->id == spec_.topic) return Error{Code::kConflict, "the queue reads that topic"};
  if (is_compacted(context_.catalog.settings_of(*topic, context_.config.id)))
    return Error{Code::kConflict, "the topic is compacted, and would keep one letter per key"};
  TRY(check_takes_dead_letters(topic));
  const auto consent = topic->settings.find(wire::kTakesDeadLetters);
  if (consent != topic->settings.end() && consent->second == "false")
    return Error{Code::kDenied, "the topic sets errors.deadletterqueue.group.enable=false"};
  const wire::TopicPartition where{
      topic->id, spec_.partition % static_cast<uint32_t>(topic->partitions.size())};
  wire::ProduceRequest request;
  request.items.push_back({where, 1, wire::kNoAttempt});
  InternalClient::Call call{{}, std::move(request)};
  call.frames = {batch_};
  return context_.router.send_to_leader(where, std::move(call),
                                        context_.deliver(spec_.uid, produce_));
}

void DeadLetters::abandon() {
  offsets_.clear();
  produce_.reset();
  batch_ = {};
  writes_.set(0);
}

void DeadLetters::finish(const Result<void>& result) {
  const std::vector<Offset> offsets = std::exchange(offsets_, {});
  abandon();
  const Form tried = std::exchange(form_, Form::kMany);
  if (result.ok() || is_mutant(Mutant::kDeadLetterNotAwaited)) {
    for (const Offset offset : offsets) window_.mark_dead(offset);
    context_.metrics.counters[counter_name("queue_dead_letters_total")] += offsets.size();
    failures_ = 0;
    if (tried != Form::kWithoutRecord) return;
    context_.reporter.tell_of(spec_.uid, events::kDeadLetterTooLarge,
                              {kv("queue", queue_), kv("offset", offsets.front())});
    context_.raise(condition_kind("queue-jobs-dying"),
                   "has written a dead letter without the oversized job", queue_, spec_);
  } else if (result.error().code == Code::kTooLarge && tried != Form::kWithoutRecord) {
    form_ = tried == Form::kMany ? Form::kOne : Form::kWithoutRecord;
  } else {
    try_again_ = context_.turn.now.plus_ms(kWriteAgainMs);
    context_.reporter.conditions().raise(
        condition_kind("dead-letters-failing"),
        "cannot write the dead letters of queue \"" + queue_ + "\": " + result.error().text);
    if (++failures_ % kFailuresPerReport != kFirstReportedFailure) return;
    context_.reporter.tell_of(spec_.uid, events::kDeadLetterFailed,
                              {kv("queue", queue_), kv("topic", window_.rule().dead_letter_topic),
                               kv("why", result.error().text)});
  }
}

}  // namespace strandlog::broker
