// Producer: the caller's side of an accumulator behind a lock.
#include "strandlog/producer.h"

#include <algorithm>

#include "base/log.h"
#include "base/record_batch.h"
#include "client/producer/producer_core.h"
#include "client/producer_impl.h"
#include "client/rpc/error.h"
#include "client/rpc/settings.h"
#include "client/runtime/runtime.h"

namespace strandlog::client {
namespace {

// What a message carries with room for what describes it.
constexpr int64_t kMostRequestBytes = 12 << 20;
constexpr int64_t kLongestDeliveryMs = 600'000;  // what is sent again later, logs may not know

Result<void> check_config(const ProducerConfig& config) {
  const bool is_idempotent = config.enable_idempotence && config.acks == Acks::kAll;
  const auto buffer_memory = std::min<uint64_t>(config.buffer_memory, INT64_MAX);
  auto checked = check({
      {"acks", static_cast<int64_t>(config.acks), 0, 2},
      {"batch.size", config.batch_size, 1, UINT32_MAX},
      {"buffer.memory", static_cast<int64_t>(buffer_memory), 1, INT64_MAX},
      {"max.request.size", config.max_request_size, 1, kMostRequestBytes},
      {"max.message.bytes", config.max_message_bytes, 1, kMaxBatchBytes},
      {"linger.ms", config.linger.count(), 0, kLongestMs},
      {"max.block.ms", config.max_block.count(), 0, kLongestMs},
      {"request.timeout.ms", config.request_timeout.count(), 1, kLongestMs},
      {is_idempotent ? "delivery.timeout.ms with enable.idempotence" : "delivery.timeout.ms",
       config.delivery_timeout.count(), 1, is_idempotent ? kLongestDeliveryMs : kLongestMs},
      {"the length of transactional.id", std::ssize(config.transactional_id), 0, 255},
      {"transaction.timeout.ms", config.transaction_timeout.count(), 1, INT32_MAX},
      {"metadata.max.age.ms", config.metadata_max_age.count(), 1, kLongestMs},
  });
  if (!checked.ok()) return checked;
  if (!config.transactional_id.empty() && !is_idempotent) {
    return public_error(strandlog::Code::kInvalidArgument,
                        "transactional.id needs acks=all and enable.idempotence");
  }
  if (config.linger >= config.delivery_timeout) {
    return public_error(strandlog::Code::kInvalidArgument,
                        "linger.ms must be below delivery.timeout.ms = " +
                            std::to_string(config.delivery_timeout.count()) + ", not " +
                            std::to_string(config.linger.count()) +
                            ": a batch would time out before it is sent");
  }
  if (static_cast<uint8_t>(config.compression) < kCodecCount) return {};
  return public_error(
      strandlog::Code::kInvalidArgument,
      "compression.type must be 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd), not " +
          std::to_string(static_cast<int>(config.compression)));
}

constexpr char kRecordNumberSeparator = '\x1f';
constexpr size_t kMaxSharedIdBytes = 240;

Result<void> check_conditional(const ProducerConfig& config, int64_t last_offset,
                               const std::vector<Record>& records) {
  const auto needs = [](const std::string& what) {
    return public_error(strandlog::Code::kInvalidArgument, "a conditional append needs " + what);
  };
  if (config.acks != Acks::kAll || !config.enable_idempotence || !config.transactional_id.empty())
    return needs("acks=all and enable.idempotence, and no transactional.id");
  if (last_offset < kNoRecord) return needs("an offset, or kNoRecord");
  if (records.empty()) return needs("at least one record");
  const Record& last = records.back();
  if (!last.key || last.key->size() > wire::kMaxIndexedKeyBytes)
    return needs("a key of at most " + std::to_string(wire::kMaxIndexedKeyBytes) + " bytes");
  if (records.size() > 1 && last.id && last.id->size() > kMaxSharedIdBytes)
    return needs("an ID of at most 240 bytes if it has several records");
  for (const Record& record : std::span(records).first(records.size() - 1)) {
    if (record.topic != last.topic || record.key != last.key || record.partition != last.partition)
      return needs("the same topic and key in all of its records");
    if (record.id || id_header_of(record)) return needs("its message ID in its last record alone");
  }
  return {};
}

Error in_a_callback(const std::string& what) {
  return public_error(
      strandlog::Code::kInvalidArgument,
      what + " cannot be called from a callback: it would deadlock; call it from another thread");
}

// Random and far above anything that brokers give to idempotent producers.
int64_t new_fence_id(Random& random) {
  return static_cast<int64_t>((random.next() & 0x3fffffffffffffff) | 0x4000000000000000);
}

}  // namespace

Producer::Impl::~Impl() {
  constexpr milliseconds kDestructorPatience{5000};
  const uint64_t failed_before = totals().failed;
  // Each record completes within its delivery timeout. An open transaction is aborted anyway.
  if (config_.transactional_id.empty()) (void)flush(config_.delivery_timeout).ok();
  (void)close(kDestructorPatience);
  const uint64_t failed = totals().failed - failed_before;
  if (failed == 0 || !config_.transactional_id.empty() || runtime().interrupted()) return;
  runtime().run([failed](Core&, Time) {  // that thread has the client's log
    LOG(kWarn, "a producer was destroyed with records that it could not deliver",
        kv("records", failed));
  });
}

void Producer::Impl::start_core() {
  runtime().run([this](Core& core, Time) {
    core_ = std::make_unique<ProducerCore>(core.requests(), core.router(), core.any(), *this,
                                           config_, new_fence_id(runtime().random()));
    core.add(*core_);
    router_ = &core.router();
  });
}

template <class Append>
Result<void> Producer::Impl::enqueue(const Record& record, bool may_wait, Append append) {
  Time now = runtime().now();
  Time deadline = now.plus_ms(may_wait ? config_.max_block.count() : 0);
  while (true) {
    Error refusal;
    uint64_t seen = 0;
    bool closed = false;
    auto verdict = gate_.with([&] {
      closed = closed_;
      seen = settles_;
      if (closed) return Accumulator::Verdict::kRefused;
      if (phase_ != Phase::kPlain && phase_ != Phase::kOpen) {
        refusal = wrong_phase("send()", phase_);
        return Accumulator::Verdict::kRefused;
      }
      return append(now, refusal);
    });
    if (closed) return public_error(strandlog::Code::kClosed, "the producer is closed");
    switch (verdict) {
      case Accumulator::Verdict::kGathered:
        return {};
      case Accumulator::Verdict::kOpenedOrClosed:
        runtime().nudge();
        return {};
      case Accumulator::Verdict::kUnknownPartition:

      case Accumulator::Verdict::kUnknownTopic: {
        auto learned = learn_topic(record, deadline);
        if (!learned.ok()) return learned.error();
        break;
      }
      case Accumulator::Verdict::kFull: {
        auto room = await_room(seen, deadline);
        if (!room.ok()) return room.error();
        break;
      }
      case Accumulator::Verdict::kRefused:
        return refusal;
    }
    now = runtime().now();
  }
}

Result<void> Producer::Impl::send(const Record& record, Callback done, bool may_wait,
                                  const AppendIf* condition) {
  if (runtime().is_forked()) return forked_error();
  may_wait = may_wait && config_.max_block.count() > 0 && !runtime().on_own_thread();
  const int64_t wall_ms = record.timestamp_ms ? 0 : runtime().wall_ms();
  auto sent = enqueue(record, may_wait, [&](Time now, Error& refusal) {
    using enum Accumulator::Verdict;
    if (record.id && (record.id->empty() || record.id->size() > wire::kMaxMessageIdBytes)) {
      refusal = public_error(strandlog::Code::kInvalidArgument, "a message ID has 1 to 256 bytes");
      return kRefused;
    }
    if (record.id && config_.acks == Acks::kNone) {
      refusal =
          public_error(strandlog::Code::kInvalidArgument, "a message ID needs acks=1 or acks=all");
      return kRefused;
    }
    if (!held_.contains(record.topic)) {  // otherwise it would overtake
      const auto appended = accumulator_.append(now, wall_ms, record, done, refusal, condition);
      if (may_wait || (appended != kUnknownTopic && appended != kUnknownPartition)) return appended;
    }
    return hold(now, record, done, refusal, condition);
  });
  if (sent.ok() || sent.error().code == Code::kBusy) return sent;
  // A transaction must not commit without the record.
  gate_.with([&] {
    if (phase_ == Phase::kOpen) phase_ = Phase::kMustAbort;
  });
  return sent;
}

Result<void> Producer::Impl::send_if(int64_t last_offset, std::vector<Record> records,
                                     Callback done, bool may_wait) {
  if (auto checked = check_conditional(config_, last_offset, records); !checked.ok())
    return checked;
  const Record last = std::move(records.back());
  records.pop_back();
  // A replay sends them without their condition. It must skip all of them, or none.
  for (size_t i = 0; last.id && i < records.size(); ++i)
    records[i].id = *last.id + kRecordNumberSeparator + std::to_string(i);
  const AppendIf condition{last_offset, std::move(records)};
  return send(last, std::move(done), may_wait, &condition);
}

Result<void> Producer::Impl::send_stored(Record& batch, std::vector<Callback>& done) {
  return enqueue(batch, true, [&](Time now, Error& refusal) {
    return accumulator_.append_stored(now, batch, done, refusal);
  });
}

Result<void> Producer::Impl::learn_topic(const Record& record, Time deadline) {
  const std::string& topic = record.topic;

  auto route = runtime().lookup(TopicPartition{topic, record.partition.value_or(0)},
                                std::max<int64_t>(left_ms(deadline), 1));
  if (!route.ok()) return route.error();
  runtime().run([&](Core&, Time) {
    if (core_) core_->publish_partitions(topic);
  });
  return {};
}

Result<void> Producer::Impl::await_room(uint64_t seen, Time deadline) {
  runtime().nudge();
  bool room = false;
  auto changed = [&] {
    room = settles_ != seen || closed_;
    return room || runtime().interrupted();
  };
  const bool may_wait = left_ms(deadline) > 0;
  if (may_wait && gate_.wait_ms(left_ms(deadline), changed)) {
    if (room) return {};
    return interrupted_error(Written::kNo);
  }
  std::string text = (may_wait ? "no buffer space became free within max.block.ms = " +
                                     std::to_string(config_.max_block.count())
                               : "the buffer is full") +
                     ": buffer.memory = " + std::to_string(config_.buffer_memory);
  if (config_.max_in_flight_batches > 0) {
    text += ", batches in flight at most " + std::to_string(config_.max_in_flight_batches);
  }
  return public_error(strandlog::Code::kBusy, std::move(text));
}

// What was accepted so far; true when all of it is completed.
bool Producer::Impl::await_completion(Time deadline, bool interruptible) {
  const auto await = [&](const std::function<bool()>& is_done) {
    bool done = false;
    (void)gate_.wait_ms(left_ms(deadline), [&] {
      done = is_done();
      return done || (interruptible && runtime().interrupted());
    });
    return done;
  };
  const uint64_t held = gate_.with([this] { return next_held_; });
  uint64_t below = let_all_leave();
  if (held > 0) {
    if (!await([&] { return !holds_below(held); })) return false;
    below = let_all_leave();
  }
  return await([&] { return accumulator_.completed_below(below); });
}

uint64_t Producer::Impl::let_all_leave() {
  uint64_t below = gate_.with([this] {
    accumulator_.close_open();
    return accumulator_.next_batch_id();
  });
  runtime().nudge();
  return below;
}

Result<void> Producer::Impl::flush(milliseconds patience) {
  if (runtime().is_forked()) return forked_error();
  if (runtime().on_own_thread()) return in_a_callback("flush()");
  if (await_completion(runtime().deadline_after(patience), true)) return {};
  if (runtime().interrupted()) return interrupted_error(Written::kMaybe);
  return public_error(
      strandlog::Code::kTimeout,
      "not all records were acknowledged within " + std::to_string(patience.count()) + " ms",
      Written::kMaybe);
}

Result<Producer::Totals> Producer::Impl::close(milliseconds patience) {
  if (runtime().is_forked()) return forked_error();
  if (runtime().on_own_thread()) return in_a_callback("close()");
  const Time deadline = runtime().deadline_after(patience);
  const Result<void> ended = close_transaction(deadline);
  bool first = gate_.with([this] { return !std::exchange(closed_, true); });
  gate_.notify();
  if (!first) return totals();
  (void)await_completion(deadline, false);
  end();
  if (!ended.ok()) return ended.error();
  return totals();
}

void Producer::Impl::end() {
  runtime().run([this](Core& core, Time) {
    for (const auto& [topic, lookup] : std::exchange(lookups_, {})) router_->cancel(lookup);
    router_ = nullptr;
    core_->abort();
    fail_all_held();
    core.remove(*core_);
    core_.reset();
  });
}

// --------------------------------------------------------------------------------------------

Producer::Producer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Producer::Producer(Producer&&) noexcept = default;
Producer& Producer::operator=(Producer&&) noexcept = default;
Producer::~Producer() = default;

Result<Producer> Client::producer(ProducerConfig config) {
  if (impl_->runtime.is_forked()) return forked_error();
  if (auto checked = check_config(config); !checked.ok()) return checked.error();
  return Producer(impl_->runtime.handle_to(std::make_shared<Producer::Impl>(impl_, config)));
}

Result<void> Producer::send(Record record, Callback done) {
  return impl_->send(record, std::move(done));
}

Result<void> Producer::try_send(Record record, Callback done) {
  return impl_->send(record, std::move(done), false);
}

Result<Ack> Producer::send_sync(Record record) {
  return impl_->await_outcome([&](Callback done) { return impl_->send(record, std::move(done)); });
}

Result<void> Producer::send_if(int64_t last_offset, std::vector<Record> records, Callback done) {
  return impl_->send_if(last_offset, std::move(records), std::move(done), true);
}

Result<void> Producer::try_send_if(int64_t last_offset, std::vector<Record> records,
                                   Callback done) {
  return impl_->send_if(last_offset, std::move(records), std::move(done), false);
}

Result<Ack> Producer::send_if_sync(int64_t last_offset, std::vector<Record> records) {
  return impl_->await_outcome(
      [&](Callback done) { return send_if(last_offset, std::move(records), std::move(done)); });
}

Result<Ack> Producer::Impl::await_outcome(const std::function<Result<void>(Callback)>& send) {
  if (runtime().on_own_thread()) return in_a_callback("send_sync()");
  struct Outcome {
    explicit Outcome(Turns* turns) : gate(turns) {}
    Gate gate;
    std::optional<Result<Ack>> result;
  };
  auto outcome = std::make_shared<Outcome>(runtime().turns());
  auto sent = send([outcome](Result<Ack> result) {
    outcome->gate.with([&] { outcome->result.emplace(std::move(result)); });
    outcome->gate.notify();
  });
  if (!sent.ok()) return sent.error();
  outcome->gate.wait([&] { return outcome->result.has_value() || runtime().interrupted(); });
  return outcome->gate.with([&] {
    return outcome->result ? *outcome->result : Result<Ack>(interrupted_error(Written::kMaybe));
  });
}

Result<void> Producer::flush(milliseconds patience) { return impl_->flush(patience); }
Result<Producer::Totals> Producer::close(milliseconds patience) { return impl_->close(patience); }
Producer::Totals Producer::totals() const { return impl_->totals(); }

std::map<TopicPartition, ProducerStatistics> Producer::statistics() const {
  return impl_->statistics();
}

std::map<TopicPartition, ProducerStatistics> Producer::Impl::statistics() {
  std::map<TopicPartition, ProducerStatistics> all;
  runtime().run([&](Core&, Time) {
    if (core_) all = core_->statistics();
    gate_.with([&] { accumulator_.count_pending(all); });
  });
  return all;
}

}  // namespace strandlog::client
