// The next mebibyte; see scrub.h.
#include "broker/scrub.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr int64_t kScrubLookMs = 1000;
constexpr int64_t kScrubReadBytes = 1 << 20;
constexpr int64_t kScrubbedBytes = 16 << 20;  // in one look
constexpr int kMostPassed = 100;              // replicas with nothing to read, in one look
}  // namespace

void Scrub::tick() {
  if (context_.config.scrub_interval_ms == 0 || context_.now < next_look_) return;
  if (next_look_ == Time{}) choose_beginning();
  next_look_ = context_.now.plus_ms(kScrubLookMs);
  uint64_t bytes = 0;
  for (const auto& [uid, state] : context_.store.replicas()) bytes += state.bytes;
  int64_t looks = std::max(context_.config.scrub_interval_ms / kScrubLookMs, int64_t{1});
  share_ = std::min(static_cast<int64_t>(bytes) / looks + 1, kScrubbedBytes);
  due_bytes_ = std::min(due_bytes_ + share_, share_);  // what was missed is not made up for at once
  floor_bytes_ = due_bytes_ - kScrubReadBytes;
  rests_at_ = context_.now.plus_ms(kScrubLookMs / 10);
  read_on();
}

// Each start begins elsewhere, also within a log: who restarts often reads all of it, too, in the
// end. Multiples of the golden ratio, and of the root of two, spread evenly.
void Scrub::choose_beginning() {
  const auto& replicas = context_.store.replicas();
  if (replicas.empty()) return;
  const auto one_of = [epoch = context_.self.boot_epoch.value](uint64_t count, uint64_t ratio) {
    return static_cast<uint64_t>(static_cast<double>(epoch * ratio >> 32) / 0x1p32 *
                                 static_cast<double>(count));
  };
  const auto place = static_cast<ptrdiff_t>(one_of(replicas.size(), 0x9e3779b97f4a7c15));
  const auto& [uid, state] = *std::next(replicas.begin(), place);
  uid_ = uid;
  const Index start = state.start.index;
  next_ = start.plus(1 + one_of(state.last.value - start.value, 0x6a09e667f3bcc909));
}

// One read at a time for a tenth of the time is a tenth of any disk at most.
bool Scrub::may_read() const {
  const bool has_time = context_.now < rests_at_ || due_bytes_ > floor_bytes_;
  return !is_reading_ && due_bytes_ > 0 && has_time;
}

// Whatever was looked at is paid for, also in memory.
void Scrub::read_on() {
  for (int passed = 0; passed < kMostPassed && may_read(); ++passed) {
    const auto& replicas = context_.store.replicas();
    auto found = replicas.find(uid_);
    if (found == replicas.end() || !is_left(found->second)) {
      next_replica();
      continue;
    }
    store::ReadResult result;
    // What memory has is read from there for as long as this process lives, and no longer.
    auto ready = context_.store.read({uid_, next_, found->second.durable, kScrubReadBytes, true},
                                     kScrubTickets, result);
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
  is_reading_ = false;
  if (event.result.ok()) {
    due_bytes_ -= static_cast<int64_t>(event.result->bytes);
    if (event.result->bytes > 0) context_.store.mend_header(uid_, event.result->first);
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
  for (const store::LogPiece& piece : context_.store.pieces(uid_)) {
    if (piece.end.index < next_) continue;
    next_ = piece.end.index.plus(1);
    return;
  }
  next_replica();
}

void Scrub::next_replica() {
  const auto& replicas = context_.store.replicas();
  auto next = replicas.upper_bound(uid_);
  uid_ = next == replicas.end() ? Uid{} : next->first;
  next_ = Index{1};
  until_.reset();
}

}  // namespace strandlog::broker
