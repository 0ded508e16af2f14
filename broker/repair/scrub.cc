// The next mebibyte; see scrub.h.
#include "broker/repair/scrub.h"

#include <algorithm>
#include <utility>

#include "broker/replication/replicas.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kScrubLookMs = 1000;
constexpr int64_t kScrubReadBytes = 1 << 20;
constexpr int64_t kScrubbedBytes = 16 << 20;    // in one look
constexpr int kMostPassed = 100;                // replicas with nothing to read, in one look
constexpr int64_t kLeastRenewalMs = 3'600'000;  // it costs a flush of every log that has grown
}  // namespace

void Scrub::tick() {
  measuring_.start(turn_.now, kScrubLookMs + Sweep<Uid>::idle_period_ms(store_.replicas().size()));
  const auto add = [this](Uid, const store::ReplicaState& state) {
    measuring_bytes_ += state.bytes;
  };
  if (measuring_.step(turn_.now, store_.replicas(), add)) {
    measured_bytes_ = std::exchange(measuring_bytes_, 0);
  }
  if (turn_.now < next_look_) return;
  if (next_look_ == Time{}) {
    choose_beginning();
    renewed_at_ = turn_.now;  // the start has read it
  }
  next_look_ = turn_.now.plus_ms(kScrubLookMs);
  look_for_deleted_files();
  if (config_.scrub_interval_ms == 0) return;
  renew_journal();
  int64_t looks = std::max(config_.scrub_interval_ms / kScrubLookMs, int64_t{1});
  share_ = std::min(static_cast<int64_t>(measured_bytes_) / looks + 1, kScrubbedBytes);
  due_bytes_ = std::min(due_bytes_ + share_, share_);  // what was missed is not made up for at once
  floor_bytes_ = due_bytes_ - kScrubReadBytes;
  rests_at_ = turn_.now.plus_ms(kScrubLookMs / 10);
  read_on();
}

void Scrub::look_for_deleted_files() {
  for (const std::string& path : store_.find_deleted_journal_files()) {
    reporter_.tell(events::kJournalFileGone, {kv("file", path)});
  }
}

// Memory has all that the journal has: it is written anew, not read.
void Scrub::renew_journal() {
  const int64_t interval_ms = std::max(config_.scrub_interval_ms, kLeastRenewalMs);
  if (turn_.now < renewed_at_.plus_ms(interval_ms)) return;
  renewed_at_ = turn_.now;
  store_.renew_journal();
}

// Each start begins at another byte of all logs: who restarts often reads all of them, too, in the
// end. Multiples of the golden ratio spread evenly.
void Scrub::choose_beginning() {
  const uint64_t turn = self_.boot_epoch.value * 0x9e3779b97f4a7c15;
  double before = static_cast<double>(turn >> 32) / 0x1p32 * static_cast<double>(all_bytes());
  for (const auto& [uid, state] : store_.replicas()) {
    const auto bytes = static_cast<double>(state.bytes);
    if (before < bytes) {
      const auto entries = static_cast<double>(state.last.value - state.start.index.value);
      uid_ = uid;
      next_ = state.start.index.plus(1 + static_cast<uint64_t>(before / bytes * entries));
      return;
    }
    before -= bytes;
  }
}

uint64_t Scrub::all_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [uid, state] : store_.replicas()) bytes += state.bytes;
  return bytes;
}

// One read at a time for a tenth of the time is a tenth of any disk at most.
bool Scrub::may_read() const {
  const bool has_time = turn_.now < rests_at_ || due_bytes_ > floor_bytes_;
  return !is_reading_ && due_bytes_ > 0 && has_time;
}

// Whatever was looked at is paid for, also in memory.
void Scrub::read_on() {
  for (int passed = 0; passed < kMostPassed && may_read(); ++passed) {
    const auto& replicas = store_.replicas();
    auto found = replicas.find(uid_);
    if (found == replicas.end() || !is_left(found->second)) {
      next_replica();
      continue;
    }
    store::ReadResult result;
    // What memory has is read from there for as long as this process lives, and no longer.
    store::ReadRequest request{uid_, next_, found->second.durable, kScrubReadBytes, true};
    request.read_class = store::ReadClass::kRebuild;
    auto ready = store_.read(request, ticket_, result);
    if (ready.ok() && !*ready) {
      is_reading_ = true;
    } else if (ready.ok()) {
      due_bytes_ -= static_cast<int64_t>(result.bytes);
      next_replica();  // the rest is in no segment yet
    } else if (ready.error().code == Code::kBusy) {
      return;
    } else {
      go_on_behind({});
    }
  }
}

bool Scrub::is_left(const store::ReplicaState& state) {
  next_ = std::max(next_, state.start.index.plus(1));
  until_ = std::min(until_.value_or(state.durable), state.durable);
  return state.life != store::Life::kDead && !state.fault && next_ <= *until_;
}

void Scrub::on_read(const store::ReadDone& event) {
  if (event.ticket != ticket_) return;
  is_reading_ = false;
  if (event.result.ok()) {
    due_bytes_ -= static_cast<int64_t>(event.result->bytes);
    if (event.result->bytes > 0) store_.mend_header(uid_, event.result->first);
    next_ = std::max(next_, event.result->last).plus(1);
  } else {
    go_on_behind(event.damaged ? event.damaged->end : Index{});
  }
  read_on();
}

// Damage costs as much as a long read, but in a small store does not hold up the search for more.
// Where it does not know where damage ends, it goes on with the next segment.
void Scrub::go_on_behind(Index damaged_end) {
  due_bytes_ -= std::min(kScrubReadBytes, share_);
  if (damaged_end > next_) {
    next_ = damaged_end;
    return;
  }
  for (const store::LogPiece& piece : store_.pieces(uid_)) {
    if (piece.end.index < next_) continue;
    next_ = piece.end.index.plus(1);
    return;
  }
  next_replica();
}

void Scrub::next_replica() {
  const auto& replicas = store_.replicas();
  auto next = replicas.upper_bound(uid_);
  uid_ = next == replicas.end() ? Uid{} : next->first;
  next_ = Index{1};
  until_.reset();
}

}  // namespace strandlog::broker
