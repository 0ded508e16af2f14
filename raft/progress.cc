// The three paces of a follower and the byte window.
#include "raft/progress.h"

#include <algorithm>
#include <utility>

#include "base/mark.h"

namespace strandlog::raft {
namespace {

// Bounds the list of unanswered sends when entries are tiny; the byte window bounds the rest.
constexpr size_t kMaxUnansweredSends = 256;
constexpr uint64_t kLongerEachTime = 16;
constexpr uint64_t kLongAppend = 1u << 20;
// A probe is repeated at every heartbeat, and sent once more if an empty append is answered first.
// With a full append each time, a slow follower would be sent the same megabytes many times.
constexpr uint64_t kProbeBytes = 64u << 10;
// A probe has at least one entry, which can be far larger. It then waits longer in proportion.
constexpr uint64_t kMaxProbeHeartbeats = 30;

}  // namespace

bool Progress::may_send(uint64_t window_bytes) const {
  if (asked_ || paused_) return false;
  switch (pace_) {
    case Pace::kProbe:
      if (probe_out_) mark<"raft 25: one probe at a time">();
      return !probe_out_;
    case Pace::kReplicate:
      if (is_careful()) return flight_.empty();
      return unanswered_bytes_ < window_bytes && flight_.size() < kMaxUnansweredSends;
    case Pace::kSnapshot:
      return false;
  }
  return false;
}

uint64_t Progress::append_bytes(uint64_t most) const {
  return std::min({takes_bytes_, most, pace_ == Pace::kProbe ? kProbeBytes : most});
}

void Progress::ask(const Send& send) {
  asked_ = send;
  asked_void_ = false;
  if (pace_ == Pace::kProbe) probe_out_ = true;
}

bool Progress::sent(Index last, uint64_t bytes) {
  if (!asked_) return false;
  const Send send = *asked_;
  asked_.reset();
  if (!timed_out_.empty() && send.prev < timed_out_.back().last) resent_ = std::max(resent_, last);
  if (asked_void_ || last < send.prev || last > send.last) return false;
  if (last == send.prev) {
    paused_ = true;
    takes_bytes_ = kAnyLength;  // there is nothing for it that can be read
    return true;
  }
  told_commit = std::max(told_commit, std::min(send.commit, last));
  if (pace_ == Pace::kProbe) probe_heartbeats_ = std::min(bytes / kProbeBytes, kMaxProbeHeartbeats);
  if (pace_ != Pace::kReplicate) return true;
  next_ = std::max(next_, last.plus(1));
  if (last <= match_) return true;
  if (flight_.empty()) stalled_ticks_ = 0;
  flight_.push_back({last, bytes});
  unanswered_bytes_ += bytes;
  return true;
}

bool Progress::accepted(Index match) {
  const bool grew = match > match_;
  // That it has what it had says nothing about a disk that is full.
  const bool probe_fits = pace_ == Pace::kProbe && takes_bytes_ != 1 && match >= next_.previous();
  if (grew) {
    match_ = match;
    stalled_ticks_ = 0;
    take_longer();
    auto answered = flight_.begin();
    for (; answered != flight_.end() && answered->last <= match; ++answered) {
      unanswered_bytes_ -= answered->bytes;
    }
    flight_.erase(flight_.begin(), answered);
  }
  const bool snapshot_done = pace_ == Pace::kSnapshot && match_ >= snapshot_index_;
  if (snapshot_done) mark<"raft 22: an answer reaches the snapshot">();
  if (snapshot_done || probe_fits || (grew && pace_ == Pace::kProbe)) {
    clear_flight();
    pace_ = Pace::kReplicate;
    next_ = match_.plus(1);
  }
  next_ = std::max(next_, match_.plus(1));
  if (grew && match_ > resent_) resume_timed_out();
  return grew;
}

// The follower has more than was sent again, so the first appends were slow and not lost. Sending
// the rest again would slow it down further. If some are lost after all, they time out again.
void Progress::resume_timed_out() {
  std::vector<Sent> slow = std::exchange(timed_out_, {});
  std::erase_if(slow, [&](const Sent& sent) { return sent.last <= match_; });
  if (slow.empty()) return;
  clear_flight();
  flight_ = std::move(slow);
  for (const Sent& sent : flight_) unanswered_bytes_ += sent.bytes;
  next_ = flight_.back().last.plus(1);
  if (late_) takes_bytes_ = std::max(takes_bytes_, late_->bytes);
}

void Progress::follow(Index commit) {
  if (goal_ && match_ < *goal_) return;
  if (goal_) last_round_ticks_ = round_ticks_;
  goal_ = commit;
  round_ticks_ = 0;
}

void Progress::measure_lag(Index commit, uint32_t max_lag_ticks) {
  if (!reachable) return assume_in_sync(0);
  if (match_ == Index{}) return;
  if (match_ >= commit) return assume_in_sync(max_lag_ticks);
  if (lag_target_ && match_ < *lag_target_) return;
  if (lag_target_) in_sync_ticks_ = max_lag_ticks - std::min(max_lag_ticks, lag_target_ticks_);
  lag_target_ = commit;
  lag_target_ticks_ = 0;
}

void Progress::assume_in_sync(uint32_t ticks) {
  in_sync_ticks_ = ticks;
  lag_target_.reset();
}

bool Progress::refused(Index prev, Index back) {
  if (prev <= match_) {
    mark<"raft 5: a refusal of the past">();
    return false;
  }
  switch (pace_) {
    case Pace::kSnapshot:
      return false;
    case Pace::kProbe:
      if (prev.plus(1) != next_) return false;
      break;
    case Pace::kReplicate:
      if (prev >= next_) return false;
      break;
  }
  // Of what was sent at once it took nothing: a full disk refuses what is long.
  if (pace_ == Pace::kReplicate && back <= match_) takes_bytes_ = 1;
  to_probe(std::min(back, prev.previous()).plus(1));
  return true;
}

void Progress::to_probe(Index next) {
  timed_out_.clear();
  clear_flight();
  pace_ = Pace::kProbe;
  told_commit = known_commit;
  noticed_commit = {};
  next_ = std::max(next, match_.plus(1));
}

void Progress::stalled() {
  if (!flight_.empty()) late_ = {flight_.back().last, takes_bytes_};
  std::vector<Sent> unanswered = flight_;
  reprobe();
  timed_out_ = std::move(unanswered);
  resent_ = match_;
  takes_bytes_ = 1;
}

// Were it sent a whole window for each entry that still fits, a disk that is nearly full would cost
// the network that many windows.
void Progress::take_longer() {
  if (late_ && match_ >= late_->last) {
    takes_bytes_ = std::max(takes_bytes_, late_->bytes);
    late_.reset();
  }
  if (!is_careful()) return;
  takes_bytes_ *= kLongerEachTime;
  if (takes_bytes_ >= kLongAppend) takes_bytes_ = kAnyLength;
}

void Progress::to_snapshot(Index at_least) {
  timed_out_.clear();
  clear_flight();
  pace_ = Pace::kSnapshot;
  snapshot_index_ = at_least;
}

void Progress::forget_match() {
  mark<"raft 29: a follower that started again proves its log anew">();
  reprobe();
  match_ = Index{};
  told_commit = Index{};
  known_commit = Index{};
  goal_.reset();
  assume_in_sync(0);
  last_round_ticks_ = kNever;
}

void Progress::clear_flight() {
  flight_.clear();
  unanswered_bytes_ = 0;
  stalled_ticks_ = 0;
  probe_out_ = false;
  probe_heartbeats_ = 0;
  paused_ = false;
  asked_void_ = true;
}

void Progress::heartbeat_passed() {
  if (probe_heartbeats_ > 0) --probe_heartbeats_;
  if (probe_heartbeats_ == 0) probe_out_ = false;
  paused_ = false;
}

void Progress::tick() {
  ++silent_ticks;
  commits_told = 0;
  has_ticked = true;
  if (goal_) ++round_ticks_;
  if (lag_target_) ++lag_target_ticks_;
  if (in_sync_ticks_ > 0) --in_sync_ticks_;
  if (!flight_.empty()) ++stalled_ticks_;
}

bool Progress::is_sound(Index last) const {
  uint64_t bytes = 0;
  for (const Sent& sent : flight_) {
    if (sent.last <= match_ || sent.last >= next_) return false;
    bytes += sent.bytes;
  }
  if (bytes != unanswered_bytes_ || flight_.size() > kMaxUnansweredSends) return false;
  if (pace_ != Pace::kReplicate && !flight_.empty()) return false;
  return match_ <= last && next_ > match_ && next_ <= last.plus(1);
}

}  // namespace strandlog::raft
