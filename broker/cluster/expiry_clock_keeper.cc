#include "broker/cluster/expiry_clock_keeper.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/endian.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {

// Three numbers of 8 bytes, in the order of ExpiryClock::State.
constexpr const char* kExpiryClockNote = "expiry-clock";
constexpr size_t kExpiryClockBytes = 24;
constexpr int64_t kSaveClockMs = 5000, kSaveStepMs = 60'000;
// Until then, a broker that has just started may take the time of the others.
constexpr int64_t kQuietWaitMs = 3000;

uint64_t whole_seconds(int64_t ms) { return static_cast<uint64_t>((ms + 999) / 1000); }
int64_t newest_append_ms(const store::Store& store) {
  int64_t newest_ms = 0;
  for (const auto& [uid, log] : store.replicas())
    newest_ms = std::max(newest_ms, log.last_append_time_ms);
  return newest_ms;
}

}  // namespace

// Without a stored clock, the newest time in the data directory stands in for it.
ExpiryClock::State ExpiryClockKeeper::stored_state() const {
  if (const Bytes note = context_.store.note(kExpiryClockNote); note.size() == kExpiryClockBytes) {
    const auto number = [&](size_t at) {
      return static_cast<int64_t>(load_le<uint64_t>(note.data() + at));
    };
    return {number(0), number(8), number(16)};
  }
  const int64_t newest_ms =
      std::max(founding_.document()->created_ms, newest_append_ms(context_.store));
  return {std::min(newest_ms, context_.turn.wall_ms)};
}

void ExpiryClockKeeper::tick() {
  if (context_.broker_state.founding != wire::FoundingState::kFounded) return;
  Turn& turn = context_.turn;
  ExpiryClock& clock = turn.expiry_clock;
  if (!clock.state()) clock.start(stored_state());
  const int64_t since_ms = (turn.now.us - saved_at_.us) / 1000;
  if (std::abs(clock.state()->time_ms - saved_ms_ - since_ms) > kSaveStepMs) {
    save();
  } else if (since_ms >= kSaveClockMs) {
    // An idle broker writes nothing. After a crash, its old time only delays expiry.
    if (clock.remaining_wait_ms() > 0 ||
        newest_append_ms(context_.store) >= turn.wall_ms - since_ms)
      save();
    saved_at_ = turn.now;
    saved_ms_ = clock.state()->time_ms;
  }
  report();
}

void ExpiryClockKeeper::save() {
  const std::optional<ExpiryClock::State>& state = context_.turn.expiry_clock.state();
  if (!state || context_.broker_state.is_below_floor) return;
  std::vector<uint8_t> note(kExpiryClockBytes);
  size_t at = 0;
  for (const int64_t number : {state->time_ms, state->waited_ms, state->least_lead_ms})
    store_le(note.data() + std::exchange(at, at + 8), static_cast<uint64_t>(number));
  context_.store.put_reminder(kExpiryClockNote, Bytes::take(std::move(note)));
  saved_at_ = context_.turn.now;
  saved_ms_ = state->time_ms;
}

void ExpiryClockKeeper::report() {
  const Turn& turn = context_.turn;
  const ExpiryClock& clock = turn.expiry_clock;
  auto& counters = context_.metrics.counters;
  counters[counter_name("expiry_clock_behind_seconds")] = whole_seconds(clock.behind_ms());
  counters[counter_name("expiry_clock_ahead_seconds")] = whole_seconds(clock.ahead_ms());
  counters[counter_name("expiry_clock_wait_seconds")] = whole_seconds(clock.remaining_wait_ms());
  if (clock.remaining_wait_ms() == 0) {
    // After a crash, another jump must not continue this wait.
    if (std::exchange(waits_since_, std::nullopt)) save();
    if (std::exchange(is_wait_reported_, false)) context_.reporter.tell(events::kExpiryResumed, {});
    return;
  }
  if (!waits_since_) waits_since_ = turn.now;
  if (turn.now < waits_since_->plus_ms(kQuietWaitMs) || std::exchange(is_wait_reported_, true))
    return;
  context_.reporter.tell(
      events::kExpiryWaits,
      {kv("jump_ms", clock.behind_ms() > 0 ? clock.behind_ms() : -clock.ahead_ms()),
       kv("wait_ms", clock.remaining_wait_ms())});
}

void ExpiryClockKeeper::handle(const ReplyTo& to, const wire::AcceptTimeRequest& /*request*/) {
  if (!context_.turn.clock.is_confirmed())
    return to.fail(Code::kConflict, "the brokers do not agree on the time: correct their clocks");
  context_.turn.expiry_clock.accept_wall_clock();
  tick();
  to.answer(wire::DoneAnswer{});
}

}  // namespace strandlog::broker
