#include "client/keys/key_queries.h"

#include <algorithm>

#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr size_t kMaxOpenLookups = 65'536;
constexpr size_t kLookupsPerRequest = 256, kLookupRequestsPerLeader = 4;
constexpr int64_t kRouteLookupsMs = 100;

Result<std::vector<ConsumedRecord>> records_of(const TopicPartition& where,
                                               const wire::ReadKeysAnswer::Item& item,
                                               ByteView frame) {
  std::vector<uint8_t> scratch;
  const auto views = read_records(frame, frame.size(), scratch);
  if (!views.ok() || views->size() != item.records.size())
    return public_error(strandlog::Code::kCorruptBatch, "the records of a key are malformed");
  const auto copy = [](const std::optional<ByteView>& bytes) {
    return bytes ? std::optional(std::string(text_of(*bytes))) : std::nullopt;
  };
  std::vector<ConsumedRecord> records;
  for (const RecordView& view : *views) {
    const auto& [offset, append_time_ms] = item.records[records.size()];
    ConsumedRecord& record = records.emplace_back(ConsumedRecord{where,
                                                                 static_cast<int64_t>(offset.value),
                                                                 view.timestamp_ms,
                                                                 copy(view.key),
                                                                 copy(view.value),
                                                                 {}});
    for (const HeaderView& header : view.headers)
      record.headers.push_back({std::string(header.key), copy(header.value)});
    if (append_time_ms != 0) record.append_time_ms = append_time_ms;
  }
  return records;
}

}  // namespace

KeyQueries::KeyQueries(Runtime& runtime, milliseconds request_timeout, milliseconds timeout)
    : runtime_(runtime),
      request_timeout_ms_(request_timeout.count()),
      timeout_ms_(timeout.count()) {
  runtime_.run([this](Core& core, Time) {
    core_ = &core;
    core.add(*this);
  });
}

KeyQueries::~KeyQueries() {
  if (runtime_.is_forked()) return;
  runtime_.run([this](Core& core, Time) {
    core.remove(*this);
    std::vector<Open> all = gate_.with([this] {
      is_closed_ = true;
      return std::exchange(submitted_, {});
    });
    std::ranges::move(unrouted_, std::back_inserter(all));
    for (auto& [time, open] : delayed_) all.push_back(std::move(open));
    for (auto& [address, leader] : leaders_)
      std::ranges::move(leader.waiting, std::back_inserter(all));
    for (auto& [number, sent] : sent_) {
      core.requests().cancel(sent.request);
      std::ranges::move(sent.queries, std::back_inserter(all));
    }
    for (Open& open : all)
      finish(open, public_error(strandlog::Code::kClosed, "the key reader was destroyed"));
  });
}

Result<void> KeyQueries::submit(KeyQuery query, Done done) {
  if (runtime_.is_forked()) return forked_error();
  if (query.topic.empty() || query.topic.size() > kLongestTopicName)
    return public_error(strandlog::Code::kInvalidArgument, "a topic's name has 1 to 249 bytes");
  if (query.item.key.size() > wire::kMaxIndexedKeyBytes)
    return public_error(strandlog::Code::kTooLarge,
                        "the index has only keys of at most 4096 bytes");
  Open open{std::move(query), std::move(done), runtime_.now()};
  bool is_first = false;
  auto accepted = gate_.with([&]() -> Result<void> {
    if (is_closed_) return public_error(strandlog::Code::kClosed, "the key reader was destroyed");
    if (unfinished_ >= kMaxOpenLookups)
      return public_error(strandlog::Code::kBusy, "65,536 lookups are unfinished");
    ++unfinished_;
    is_first = submitted_.empty();
    submitted_.push_back(std::move(open));
    return {};
  });
  if (is_first) runtime_.nudge();
  return accepted;
}

Result<KeyResult> KeyQueries::ask(KeyQuery query) {
  if (runtime_.on_own_thread())
    return public_error(strandlog::Code::kInvalidArgument,
                        "a lookup cannot wait in a callback: give it a callback of its own");
  struct Outcome {
    explicit Outcome(Turns* turns) : gate(turns) {}
    Gate gate;
    std::optional<Result<KeyResult>> result;
  };
  const auto outcome = std::make_shared<Outcome>(runtime_.turns());
  TRY(submit(std::move(query), [outcome](Result<KeyResult> result) {
    outcome->gate.with([&] { outcome->result.emplace(std::move(result)); });
    outcome->gate.notify();
  }));
  outcome->gate.wait([&] { return outcome->result.has_value() || runtime_.interrupted(); });
  return outcome->gate.with(
      [&] { return std::move(outcome->result).value_or(interrupted_error(Written::kNo)); });
}

void KeyQueries::turn(Time now) {
  now_ = now;
  if (std::exchange(router_version_, core_->router().version()) != core_->router().version() ||
      now >= route_again_) {
    route_again_ = now.plus_ms(kRouteLookupsMs);
    for (Open& open : std::exchange(unrouted_, {})) route(std::move(open));
  }
  while (!delayed_.empty() && delayed_.begin()->first <= now)
    route(std::move(delayed_.extract(delayed_.begin()).mapped()));
  for (Open& open : gate_.with([this] { return std::exchange(submitted_, {}); }))
    route(std::move(open));
  for (auto& [address, leader] : leaders_) {
    while (!leader.waiting.empty() && leader.requests < kLookupRequestsPerLeader)
      send(address, leader);
  }
}

Time KeyQueries::next_deadline() const {
  return std::min(unrouted_.empty() ? kNoDeadline : route_again_,
                  delayed_.empty() ? kNoDeadline : delayed_.begin()->first);
}

void KeyQueries::route(Open open) {
  Router& router = core_->router();
  const std::string& topic = open.query.topic;
  if (const auto gone = router.why_gone({topic, 0})) return finish(open, *gone);
  const TopicRoute* route = router.topic(topic);
  std::string address;
  if (route != nullptr && route->key_partitioner) {
    open.query.item.where = {route->id, route->partition_of(open.query.item.key)};
    address = router.leader_of(topic, open.query.item.where.partition);
  } else if (route != nullptr) {
    if (const auto error = router.why_not_indexed(topic, open.began)) return finish(open, *error);
  }
  if (now_ >= deadline_of(open)) return time_out(open);
  if (!address.empty()) return leaders_[address].waiting.push_back(std::move(open));
  if (route == nullptr) router.want(topic);
  router.doubt(topic);
  unrouted_.push_back(std::move(open));
}

void KeyQueries::send(const std::string& address, Leader& leader) {
  Sent sent{address, {}};
  wire::ReadKeysRequest request;
  Time deadline = now_.plus_ms(request_timeout_ms_);
  for (; !leader.waiting.empty() && sent.queries.size() < kLookupsPerRequest;
       leader.waiting.pop_front()) {
    Open& open = leader.waiting.front();
    if (now_ >= deadline_of(open)) {
      time_out(open);
      continue;
    }
    deadline = std::min(deadline, deadline_of(open));
    request.items.push_back(open.query.item);
    sent.queries.push_back(std::move(open));
  }
  if (sent.queries.empty()) return;
  ++leader.requests;
  const uint64_t number = ++last_number_;
  sent.request =
      core_->requests().send(now_, {address, std::move(request), {}, deadline},
                             [this, number](const Reply& reply) { on_reply(number, reply); });
  sent_.emplace(number, std::move(sent));
}

void KeyQueries::on_reply(uint64_t number, const Reply& reply) {
  Sent sent = std::move(sent_.extract(number).mapped());
  --leaders_.at(sent.address).requests;
  now_ = runtime_.now();
  auto answer = body_of<wire::ReadKeysAnswer>(reply, sent.address);
  const auto has_frame = [](const wire::ReadKeysAnswer::Item& item) {
    return !item.records.empty();
  };
  if (answer.ok() && (answer->items.size() != sent.queries.size() ||
                      std::ranges::count_if(answer->items, has_frame) != std::ssize(reply.blobs)))
    answer = public_error(strandlog::Code::kInternal, "the response does not match the request");
  auto frame = reply.blobs.begin();
  for (size_t i = 0; i < sent.queries.size(); ++i) {
    Open& open = sent.queries[i];
    if (!answer.ok()) {
      on_error(std::move(open), answer.error());
      continue;
    }
    wire::ReadKeysAnswer::Item& item = answer->items[i];
    const TopicPartition where{open.query.topic, static_cast<int32_t>(item.where.partition)};
    auto records =
        has_frame(item) ? records_of(where, item, *frame++) : std::vector<ConsumedRecord>();
    if (item.error) {
      if (item.error->code == strandlog::Code::kNotLeader)
        core_->router().learn(where.topic, item.where.partition, *item.error);
      on_error(std::move(open), public_error(*item.error, sent.address));
    } else if (item.is_deferred) {
      delayed_.emplace(now_, std::move(open));
    } else if (!records.ok()) {
      finish(open, records.error());
    } else {
      finish(open, KeyResult{where, std::move(item), std::move(*records)});
    }
  }
}

// A broker may lag behind the catalog, so metadata decides whether the topic and its index exist.
void KeyQueries::on_error(Open open, const Error& error) {
  if (error.retry != Retry::kSafe && error.code != Code::kNotFound && error.code != Code::kFaulty &&
      error.code != Code::kUnsupported)
    return finish(open, error);
  if (error.code != Code::kBusy) core_->router().want(open.query.topic);
  // A last attempt that had no time left would hide the cause.
  if (open.last_error.empty() || now_ < deadline_of(open)) open.last_error = error.text;
  const Time due = std::min(now_.plus_ms(open.backoff.next_ms()), deadline_of(open));
  delayed_.emplace(due, std::move(open));
}

void KeyQueries::time_out(Open& open) {
  const auto partition = static_cast<int32_t>(open.query.item.where.partition);
  finish(open,
         public_error(strandlog::Code::kTimeout,
                      "the lookup has not succeeded within " + std::to_string(timeout_ms_) + " ms" +
                          core_->router().explain_leader({open.query.topic, partition}) +
                          (open.last_error.empty() ? "" : "; last error: " + open.last_error)));
}

void KeyQueries::finish(Open& open, Result<KeyResult> result) {
  gate_.with([this] { --unfinished_; });
  open.done(std::move(result));
}

}  // namespace strandlog::client
