#include "broker/queue/record_cache.h"

#include <algorithm>

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxCachedBytes = 8u << 20;
constexpr size_t kMaxCachedChunks = 64;
constexpr int64_t kUnusedChunkMs = 5000, kUnusedChunkWhileShortMs = 200;
constexpr int64_t kReadAgainMs = 100;
constexpr size_t kDueReadsPerLane = 4;
constexpr size_t kMaxDueBytes = 2u << 20;
constexpr uint32_t kAwaitDueDownloadMs = 2000;

bool has_available(const RecordChunk& chunk, const DeliveryWindow& window) {
  return window.slots().has_available(chunk.begin(), chunk.end());
}
}  // namespace

const RecordChunk* RecordCache::find(Offset offset) {
  const auto found = chunks_.upper_bound(offset);
  if (found == chunks_.end() || found->second.chunk.begin() > offset) return nullptr;
  found->second.used = context_.turn.now;
  return &found->second.chunk;
}

Offset RecordCache::next_after(Offset offset) const {
  const auto found = chunks_.upper_bound(offset);
  return found == chunks_.end() ? Offset{UINT64_MAX} : found->second.chunk.begin();
}

void RecordCache::clear() {
  chunks_.clear();
  read_.reset();
  lanes_ = {};
  bytes_.set(0);
}

void RecordCache::read(const Wanted& wanted, bool reads_committed) {
  constexpr uint32_t kReadWhileShortBytes = 16u << 10;
  if (read_ || context_.turn.now < (wanted.is_remote ? read_remote_again_ : read_again_)) return;
  if (context_.reads >= QueueContext::kMaxReads) {
    context_.starved.insert(spec_.uid);
    return;
  }
  const bool is_short = is_short_of_memory();
  if (is_short && !wanted.is_urgent) return;
  while (is_short && !chunks_.empty()) evict(chunks_.begin());
  if (context_.cached_bytes >= context_.config.max_fetch_bytes / 4) return;
  const uint32_t bytes = is_short ? std::min(wanted.bytes, kReadWhileShortBytes) : wanted.bytes;
  read_.emplace(context_, spec_, queue_,
                RecordRead::Request{wanted.from, bytes, reads_committed, wanted.is_exact},
                context_.reads);
  is_read_remote_ = wanted.is_remote;
}

// More would be evicted before the workers have taken its jobs.
bool RecordCache::may_read_due(bool is_remote, const DeliveryWindow& window) const {
  const size_t kind = is_remote ? 1 : 0;
  const DueLane& lane = lanes_[kind];
  if (lane.reads.size() >= kDueReadsPerLane || context_.turn.now < lane.read_again ||
      context_.due_reads[kind] >= QueueContext::kMaxReads ||
      context_.cached_bytes >= context_.config.max_fetch_bytes / 4)
    return false;
  size_t chunks = 0, bytes = 0;
  for (const auto& [end, cached] : chunks_) {
    if (!cached.is_for_due_jobs || !has_available(cached.chunk, window)) continue;
    ++chunks;
    bytes += cached.chunk.memory_bytes();
  }
  return is_short_of_memory() ? chunks + lane.reads.size() == 0
                              : chunks < kMaxCachedChunks / 2 && bytes < kMaxDueBytes;
}

void RecordCache::read_due(const Wanted& wanted, Offset last, bool reads_committed) {
  const size_t kind = wanted.is_remote ? 1 : 0;
  lanes_[kind].reads.try_emplace({wanted.from, last}, context_, spec_, queue_,
                                 RecordRead::Request{wanted.from, wanted.bytes, reads_committed,
                                                     wanted.is_exact, kAwaitDueDownloadMs},
                                 context_.due_reads[kind]);
}

bool RecordCache::is_reading_due(Offset offset) const {
  for (const DueLane& lane : lanes_) {
    for (const auto& [jobs, read] : lane.reads) {
      if (jobs.first <= offset && offset <= jobs.second) return true;
    }
  }
  return false;
}

bool RecordCache::poll_due(DueLane& lane, const DeliveryWindow& window) {
  bool has_finished = false;
  for (auto next = lane.reads.begin(); next != lane.reads.end();) {
    const auto at = next++;
    if (!at->second.poll()) continue;
    has_finished = true;
    lane.failed.reset();
    if (std::optional<RecordChunk> chunk = at->second.take()) {
      insert(std::move(*chunk), true, window);
    } else {
      lane.failed = at->second.from();
      lane.read_again = context_.turn.now.plus_ms(kReadAgainMs);
    }
    lane.reads.erase(at);
  }
  return has_finished;
}

bool RecordCache::poll(const DeliveryWindow& window) {
  const Time unused =
      context_.turn.now.plus_ms(is_short_of_memory() ? -kUnusedChunkWhileShortMs : -kUnusedChunkMs);
  for (auto at = chunks_.begin(); at != chunks_.end();) {
    const Cached& cached = at->second;
    const bool is_kept = cached.used >= unused &&
                         (cached.is_for_due_jobs || window.needs(cached.chunk.begin(), at->first));
    at = is_kept ? std::next(at) : evict(at);
  }
  bool has_finished = false;
  for (DueLane& lane : lanes_) has_finished |= poll_due(lane, window);
  if (!read_ || !read_->poll()) return has_finished;
  std::optional<RecordChunk> chunk = read_->take();
  read_.reset();
  if (is_read_remote_) awaits_archive_ = !chunk;
  if (chunk) {
    insert(std::move(*chunk), false, window);
  } else {
    (is_read_remote_ ? read_remote_again_ : read_again_) = context_.turn.now.plus_ms(kReadAgainMs);
  }
  return true;
}

void RecordCache::insert(RecordChunk chunk, bool is_for_due_jobs, const DeliveryWindow& window) {
  const Offset end = chunk.end();
  // A new leader reads past an old loss again to find the parked jobs before it.
  if (chunk.has_loss() && (chunk.is_unreadable() || end > window.state().start())) {
    ++context_.metrics.counters[counter_name("queue_dropped_records_total")];  // at least one
    context_.reporter.tell_of(spec_.uid, events::kQueueRecordsDropped,
                              {kv("queue", queue_), kv("why", "lost"), kv("below", end)});
    if (chunk.is_unreadable())
      context_.raise(condition_kind("queue-jobs-dropped"), "may have lost unfinished jobs", queue_,
                     spec_);
  }
  for (auto at = chunks_.upper_bound(chunk.begin());
       at != chunks_.end() && at->second.chunk.begin() < end;)
    at = evict(at);
  // The first to go has nothing to deliver, and the latest records.
  const auto rank = [&](const Chunks::value_type& one) {
    const RecordChunk& cached = one.second.chunk;
    return std::pair(!has_available(cached, window) &&
                         !window.slots().has_unread(cached.begin(), one.first) &&
                         one.first <= window.cursor(),
                     one.first);
  };
  while (chunks_.size() >= kMaxCachedChunks ||
         (chunks_.size() > 1 && bytes_.get() > kMaxCachedBytes))
    evict(std::ranges::max_element(chunks_, {}, rank));
  bytes_.set(bytes_.get() + chunk.memory_bytes());
  chunks_.emplace(end, Cached{std::move(chunk), context_.turn.now, is_for_due_jobs});
}

RecordCache::Chunks::iterator RecordCache::evict(Chunks::iterator at) {
  bytes_.set(bytes_.get() - at->second.chunk.memory_bytes());
  return chunks_.erase(at);
}

}  // namespace strandlog::broker
