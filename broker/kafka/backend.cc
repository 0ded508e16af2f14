#include "broker/kafka/backend.h"

#include <algorithm>

#include "broker/operations/catalog_changes.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kDefaultTimeoutMs = 30'000;
constexpr int64_t kRetryPauseMs = 10;
// One request may make thousands of calls. After this many, each caller waits for the next turn.
constexpr size_t kImmediateCallsPerTurn = 64;
// A handler responds at the deadline, or when a disk read ends. Its error is the better one.
constexpr int64_t kResponseGraceMs = 2000;

wire::WireError controller_error(const wire::WireError& error) {
  if (error.code != Code::kNotLeader && error.code != Code::kNoLeader) return error;
  return {Code::kTimeout, "the cluster has no controller", {}, {}};
}
}  // namespace

Time Backend::deadline_after(int32_t timeout_ms) const {
  return turn_.now.plus_ms(timeout_ms <= 0
                               ? kDefaultTimeoutMs
                               : std::min<int64_t>(timeout_ms, Dispatcher::kMaxDeadlineMs));
}

bool Backend::is_ready() const {
  return broker_state_.outcast.empty() && !broker_state_.is_below_floor && catalog_.founding() &&
         (!config_.security.is_on() || security_.authenticator.knows_all_users());
}

bool Backend::may_be_cut_off() const {
  constexpr int64_t kElectionMs = 2000;
  return !has_controller() && std::ranges::any_of(catalog_.brokers(), [this](const auto& broker) {
    return health_.unreachable_ms(broker.first) >= kElectionMs;
  });
}

Task<Backend::Untyped> Backend::send(BrokerId broker, wire::RequestBody body, Time deadline,
                                     std::vector<Bytes> frames) {
  Scheduler::Pending<Untyped> response(scheduler(), deadline.plus_ms(kResponseGraceMs));
  const auto left_ms =
      static_cast<uint32_t>(std::max<int64_t>(deadline.us - turn_.now.us, 0) / 1000);
  std::optional<Untyped> received = client_.send_now(
      {broker, std::move(body), principal_, left_ms, std::move(frames)}, response.resolver());
  if (!received) {
    received = co_await response;
  } else if (has_used_up_turn()) {
    co_await next_turn();
  }
  if (!received)
    received.emplace().error = wire::WireError{Code::kTimeout, "the request timed out", {}, {}};
  co_return std::move(*received);
}

Task<Backend::Untyped> Backend::send_to_controller(wire::RequestBody body, Time deadline) {
  const Time began = turn_.now;
  const Router own = router();
  RouteLimits limits = limits_until(deadline);
  limits.is_repeatable = false;
  auto calling = own.call_leader(kCatalogPartition, {{}, std::move(body)}, limits);
  Untyped outcome = co_await calling;
  if (turn_.now == began && has_used_up_turn()) co_await next_turn();
  if (outcome.error) outcome.error = controller_error(*outcome.error);
  co_return outcome;
}

bool Backend::has_used_up_turn() {
  if (std::exchange(calls_->counted_turn, turn_.now) != turn_.now) calls_->immediate_calls = 0;
  return ++calls_->immediate_calls > kImmediateCallsPerTurn;
}

Task<bool> Backend::next_turn() {
  Scheduler::Pending<bool> timer(scheduler(), Time{turn_.now.us + 1});
  co_await timer;
  co_return true;
}

Task<bool> Backend::pause(Time deadline) {
  if (turn_.now >= deadline) co_return false;
  Scheduler::Pending<bool> timer(scheduler(), turn_.now.plus_ms(kRetryPauseMs));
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

Task<std::optional<wire::WireError>> Backend::alter_everywhere(wire::RequestBody request) {
  constexpr int32_t kAlterTimeoutMs =
      25'000;  // the requests have no timeout, and clients wait 30 s
  const Time began = turn_.now;
  const Router own = router();
  auto changing =
      change_catalog(own, std::move(request), limits_until(deadline_after(kAlterTimeoutMs)));
  const Result<Index> changed = co_await changing;
  if (turn_.now == began && has_used_up_turn()) co_await next_turn();
  if (changed.ok()) co_return std::nullopt;
  co_return controller_error(to_wire_error(changed.error()));
}

}  // namespace strandlog::broker
