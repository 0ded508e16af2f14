// Producer: records that were accepted before their topic's partitions were known.
#include <algorithm>

#include "client/producer_impl.h"
#include "client/rpc/error.h"

namespace strandlog::client {

Accumulator::Verdict Producer::Impl::hold(Time now, const Record& record, Callback& done,
                                          Error& refusal, const AppendIf* condition) {
  using enum Accumulator::Verdict;
  if (record.topic.empty() || record.topic.size() > kLongestTopicName) {
    refusal = public_error(strandlog::Code::kInvalidArgument, "a topic's name has 1 to 249 bytes");
    return kRefused;
  }
  if (const auto verdict = accumulator_.reserve(record, refusal, condition); verdict != kGathered)
    return verdict;
  std::deque<Held>& waiting = held_[record.topic];
  waiting.push_back({record, std::move(done), now, next_held_++,
                     condition != nullptr ? std::make_unique<AppendIf>(*condition) : nullptr});
  if (!record.timestamp_ms) waiting.back().record.timestamp_ms = runtime().wall_ms();
  return waiting.size() == 1 ? kOpenedOrClosed : kGathered;
}

bool Producer::Impl::holds_below(uint64_t number) const {
  return std::ranges::any_of(held_,
                             [&](const auto& one) { return one.second.front().number < number; });
}

void Producer::Impl::look_up_held_topics() {
  if (router_ == nullptr) return;
  const int64_t timeout_ms = config_.delivery_timeout.count();
  std::map<TopicPartition, Time> wanted;
  const uint64_t before = gate_.with([&] {
    for (const auto& [topic, waiting] : held_) {
      const Held& first = waiting.front();
      if (!lookups_.contains(topic))
        wanted[{topic, std::max(first.record.partition.value_or(0), 0)}] =
            first.since.plus_ms(timeout_ms);
    }
    return next_held_;
  });
  for (const auto& [where, deadline] : wanted) {
    const auto on_route = [=, this, topic = where.topic,
                           asked = where.partition](const Result<TopicRoute>& route) {
      lookups_.erase(topic);
      if (route.ok()) core_->publish_partitions(topic);
      release_held(topic, [&](const Held& held) -> std::optional<Error> {
        if (held.number >= before) return std::nullopt;  // its topic may be newer than the response
        if (route.ok() && held.record.partition > asked) return std::nullopt;
        if (route.ok())
          return no_partition(topic, route->partitions.size(), held.record.partition.value_or(0));
        if (route.error().retry != Retry::kSafe) return route.error();
        if (runtime().now() < held.since.plus_ms(timeout_ms)) return std::nullopt;
        return public_error(strandlog::Code::kTimeout,
                            "not sent within delivery.timeout.ms: " + route.error().text);
      });
    };
    lookups_[where.topic] = 0;  // the handler may run at once
    const uint64_t lookup =
        router_->lookup(core_->turn_time(), where.topic, static_cast<size_t>(where.partition) + 1,
                        deadline, on_route);
    if (lookups_.contains(where.topic)) lookups_[where.topic] = lookup;
  }
}

// A record that failed stays at the front until its callback has run, so that flush() waits for it.
void Producer::Impl::release_held(
    const std::string& topic, const std::function<std::optional<Error>(const Held&)>& why_failed) {
  using enum Accumulator::Verdict;
  const auto pop = [&] {
    held_[topic].pop_front();
    if (held_[topic].empty()) held_.erase(topic);
    ++settles_;
  };
  const auto first_unplaced = [&]() -> Held* {
    for (Error ignored; held_.contains(topic); pop()) {
      Held& first = held_[topic].front();
      if (router_ == nullptr) return &first;
      const auto verdict = accumulator_.append_reserved(first.since, first.record, first.done,
                                                        ignored, first.condition.get());
      if (verdict != kGathered && verdict != kOpenedOrClosed) return &first;
    }
    return nullptr;
  };
  while (Held* held = gate_.with(first_unplaced)) {
    const std::optional<Error> error = why_failed(*held);
    if (!error) break;
    core_->note_failure(*error);
    if (const Callback done = std::exchange(held->done, {})) done(*error);
    gate_.with([&] {
      accumulator_.fail_reserved(held->record, held->condition.get());
      pop();
    });
  }
  gate_.notify();
  runtime().nudge();
}

void Producer::Impl::fail_all_held() {
  const auto first_topic = [this] {
    return held_.empty() ? std::nullopt : std::optional(held_.begin()->first);
  };
  while (const auto topic = gate_.with(first_topic)) {
    release_held(*topic, [](const Held&) {
      return public_error(strandlog::Code::kClosed,
                          "the record was not sent before close() or abort_transaction()");
    });
  }
}

}  // namespace strandlog::client
