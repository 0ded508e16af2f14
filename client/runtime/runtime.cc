// Waiting for the core's thread.
#include "client/runtime/runtime.h"

#include <algorithm>

#include "client/rpc/error.h"
#include "client/rpc/settings.h"

namespace strandlog::client {

// A value that one thread waits for and the library's sets, once.
template <class T>
class Runtime::Slip {
 public:
  explicit Slip(Runtime& runtime) : runtime_(runtime) {}
  void set(T value) {
    runtime_.calls_.with([&] { value_.emplace(std::move(value)); });
    runtime_.calls_.notify();
  }
  /// Nothing when interrupted first.
  std::optional<T> take() {
    runtime_.calls_.wait([this] { return value_.has_value() || runtime_.interrupted(); });
    return runtime_.calls_.with([this] { return std::move(value_); });
  }
  /// Nothing if the library's thread does not even report the request's timeout.
  std::optional<T> take_by(Time deadline) {
    constexpr int64_t kGraceMs = 100;
    (void)runtime_.calls_.wait_ms(runtime_.left_ms(deadline) + kGraceMs,
                                  [this] { return value_.has_value(); });
    return runtime_.calls_.with([this] { return std::move(value_); });
  }
  T take_uninterrupted() {
    runtime_.calls_.wait([this] { return value_.has_value(); });
    return std::move(*value_);
  }

 private:
  Runtime& runtime_;
  std::optional<T> value_;  ///< under calls_
};

void Runtime::run(Command command) {
  if (is_forked()) return;
  if (on_own_thread()) return command(core(), now());
  // Shared: the setter still touches it when the waiter is gone.
  auto done = std::make_shared<Slip<bool>>(*this);
  post([&command, done](Core& core, Time at) {
    command(core, at);
    done->set(true);
  });
  done->take_uninterrupted();
}

Error interrupted_error(Written written) {
  return public_error(strandlog::Code::kInterrupted, "interrupted by Client::interrupt()", written);
}

Error forked_error() {
  return public_error(strandlog::Code::kClosed,
                      "this client belongs to the parent process: after fork(), create a new one");
}

void Runtime::interrupt() {
  interrupted_.store(true);
  Gate::notify_every_gate();
}

std::optional<Error> Runtime::why_not_wait() const {
  if (is_forked()) return forked_error();
  if (on_own_thread()) {
    return public_error(
        strandlog::Code::kInvalidArgument,
        "a callback must not wait for a response: it runs on the thread that receives responses");
  }
  if (interrupted()) return interrupted_error(Written::kNo);
  return std::nullopt;
}

Time Runtime::deadline_after(milliseconds timeout) {
  return now().plus_ms(std::clamp<int64_t>(timeout.count(), 0, kLongestMs));
}

void Runtime::pause(int64_t ms) {
  if (!is_forked()) (void)calls_.wait_ms(ms, [this] { return interrupted(); });
}

Reply Runtime::call(const std::string& address, wire::RequestBody body, int64_t timeout_ms) {
  std::vector<Ask> one;
  one.push_back({address, std::move(body)});
  return std::move(call_all(std::move(one), timeout_ms).front());
}

std::vector<Reply> Runtime::call_all(std::vector<Ask> asks, int64_t timeout_ms) {
  if (auto refusal = why_not_wait())
    return std::vector<Reply>(asks.size(), Reply{std::move(refusal), {}, {}});
  return send_all(std::move(asks), timeout_ms, false);
}

static Error no_response(bool is_closing) {
  return is_closing
             ? public_error(strandlog::Code::kTimeout, "the request timed out", Written::kMaybe)
             : interrupted_error(Written::kMaybe);
}

std::vector<Reply> Runtime::send_all(std::vector<Ask> asks, int64_t timeout_ms, bool is_closing) {
  const Time deadline = now().plus_ms(timeout_ms);
  std::vector<std::shared_ptr<Slip<Reply>>> slips;
  for (Ask& ask : asks) {
    slips.push_back(std::make_shared<Slip<Reply>>(*this));
    post([slip = slips.back(), ask = std::move(ask), timeout_ms](Core& core, Time at) mutable {
      Outgoing outgoing;
      outgoing.address = std::move(ask.address);
      outgoing.body = std::move(ask.body);
      outgoing.deadline = at.plus_ms(timeout_ms);
      core.requests().send(at, std::move(outgoing),
                           [slip](Reply reply) { slip->set(std::move(reply)); });
    });
  }
  std::vector<Reply> replies;
  for (const auto& slip : slips) {
    auto reply = is_closing ? slip->take_by(deadline) : slip->take();
    replies.push_back(reply ? std::move(*reply) : Reply{no_response(is_closing), {}, {}});
  }
  return replies;
}

AnyReply Runtime::ask_any(wire::RequestBody body, int64_t timeout_ms, int64_t attempt_ms) {
  if (auto refusal = why_not_wait()) return AnyReply{std::move(refusal), {}, false};
  return send_to_any(std::move(body), timeout_ms, attempt_ms, false);
}

AnyReply Runtime::send_to_any(wire::RequestBody body, int64_t timeout_ms, int64_t attempt_ms,
                              bool is_closing) {
  auto slip = std::make_shared<Slip<AnyReply>>(*this);
  post([=, body = std::move(body)](Core& core, Time at) mutable {
    core.any().ask(
        at, std::move(body), at.plus_ms(timeout_ms),
        [slip](AnyReply reply) { slip->set(std::move(reply)); }, attempt_ms);
  });
  auto reply = is_closing ? slip->take_by(now().plus_ms(timeout_ms)) : slip->take();
  return reply ? std::move(*reply) : AnyReply{no_response(is_closing), {}, true};
}

void Runtime::require_catalog(uint64_t index) {
  post([index](Core& core, Time) { core.any().require_catalog(index); });
}

Result<TopicRoute> Runtime::lookup(const std::string& topic, size_t partitions, int64_t timeout_ms,
                                   Time since) {
  if (auto refusal = why_not_wait()) return *refusal;
  if (topic.size() > kLongestTopicName) {
    return public_error(strandlog::Code::kInvalidArgument,
                        "the topic's name begins with \"" + topic.substr(0, 60) + "\" and has " +
                            std::to_string(topic.size()) + " bytes, at most " +
                            std::to_string(kLongestTopicName) + " are allowed");
  }
  auto slip = std::make_shared<Slip<Result<TopicRoute>>>(*this);
  post([=](Core& core, Time at) {
    core.router().lookup(
        at, topic, partitions, at.plus_ms(timeout_ms),
        [slip](Result<TopicRoute> route) { slip->set(std::move(route)); }, since);
  });
  auto route = slip->take();
  return route ? std::move(*route) : Result<TopicRoute>(interrupted_error(Written::kNo));
}

Result<TopicRoute> Runtime::lookup(const TopicPartition& where, int64_t timeout_ms, Time since) {
  size_t needed = where.partition < 0 ? 1 : static_cast<size_t>(where.partition) + 1;
  auto route = lookup(where.topic, needed, timeout_ms, since);
  if (!route.ok()) return route;
  size_t partitions = route->partitions.size();
  if (where.partition >= 0 && needed <= partitions) return route;
  return no_partition(where.topic, partitions, where.partition);
}

}  // namespace strandlog::client
