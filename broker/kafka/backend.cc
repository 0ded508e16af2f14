#include "broker/kafka/backend.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr int64_t kDefaultTimeoutMs = 30'000;
constexpr int64_t kRetryPauseMs = 10;
// One request may make thousands of calls. After this many, each caller waits for the next turn.
constexpr size_t kImmediateCallsPerTurn = 64;
// A handler responds at the deadline, or when a disk read ends. Its error is the better one.
constexpr int64_t kResponseGraceMs = 2000;
}  // namespace

Time Backend::deadline_after(int32_t timeout_ms) const {
  return turn_.now.plus_ms(timeout_ms <= 0
                               ? kDefaultTimeoutMs
                               : std::min<int64_t>(timeout_ms, Dispatcher::kMaxDeadlineMs));
}

bool Backend::is_ready() const {
  return broker_state_.outcast.empty() && catalog_.feature_level() >= kLevelKafka;
}

Task<Backend::Untyped> Backend::send(BrokerId broker, wire::RequestBody body, Time deadline,
                                     std::vector<Bytes> frames) {
  const Registration registration(*this);
  Scheduler::Pending<Untyped> response(scheduler_, deadline.plus_ms(kResponseGraceMs));
  waiting_[registration.id()] = response.resolver();
  const ReplyTo to{this, {}, registration.id(), {.is_via_broker = true}};
  wire::Request request;
  request.deadline_ms =
      static_cast<uint32_t>(std::max<int64_t>(deadline.us - turn_.now.us, 0) / 1000);
  request.body = std::move(body);
  if (broker == config_.id) {
    dispatcher_.dispatch(to, std::move(request), frames);
  } else {
    forwarder_.forward(broker, to, std::move(request));
  }
  frames.clear();
  if (std::exchange(counted_turn_, turn_.now) != turn_.now) immediate_calls_ = 0;
  if (response.is_over() && ++immediate_calls_ > kImmediateCallsPerTurn) {
    Scheduler::Pending<bool> next_turn(scheduler_, Time{turn_.now.us + 1});
    co_await next_turn;
  }
  std::optional<Untyped> received = co_await response;
  if (!received)
    received.emplace().error = wire::WireError{Code::kTimeout, "the request timed out", {}, {}};
  co_return std::move(*received);
}

Task<Backend::Untyped> Backend::send_to_controller(wire::RequestBody body, Time deadline) {
  for (;;) {
    if (const wire::LeaderNotice* controller = control_.leader()) {
      auto task = send(controller->broker, body, deadline, {});
      Untyped outcome = co_await task;
      const bool has_moved = outcome.error && (outcome.error->code == Code::kNotLeader ||
                                               outcome.error->code == Code::kNoLeader);
      if (!has_moved) co_return outcome;
    }
    const bool may_retry = co_await pause(deadline);
    if (!may_retry) break;
  }
  Untyped outcome;
  outcome.error = wire::WireError{Code::kTimeout, "the cluster has no controller", {}, {}};
  co_return outcome;
}

Task<bool> Backend::pause(Time deadline) {
  if (turn_.now >= deadline) co_return false;
  Scheduler::Pending<bool> timer(scheduler_, turn_.now.plus_ms(kRetryPauseMs));
  co_await timer;
  co_return true;
}

Task<bool> Backend::wait_for_catalog(uint64_t index, Time deadline) {
  while (catalog_.applied().value < index) {
    const bool may_retry = co_await pause(deadline);
    if (!may_retry) co_return false;
  }
  co_return true;
}

void Backend::respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) {
  const auto waiting = waiting_.find(to.request);
  if (waiting != waiting_.end())
    waiting->second({std::nullopt, std::move(body), std::move(records)});
}

void Backend::fail(const ReplyTo& to, wire::WireError error) {
  const auto waiting = waiting_.find(to.request);
  if (waiting != waiting_.end()) waiting->second({std::move(error), {}, {}});
}

}  // namespace strandlog::broker
