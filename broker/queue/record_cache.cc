#include "broker/queue/record_cache.h"

#include <algorithm>

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxCachedBytes = 8u << 20;
constexpr size_t kMaxCachedChunks = 64;
constexpr int64_t kUnusedChunkMs = 5000, kUnusedChunkWhileShortMs = 200;
constexpr int64_t kReadAgainMs = 100;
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
  fetch_.reset();
  job_.reset();
  bytes_.set(0);
  reads_.set(0);
}

void RecordCache::read(const Wanted& wanted, bool reads_committed) {
  constexpr uint32_t kReadWhileShortBytes = 16u << 10;
  if (job_ || context_.turn.now < (wanted.is_remote ? read_remote_again_ : read_again_)) return;
  if (context_.reads >= QueueContext::kMaxReads) {
    context_.starved.insert(spec_.uid);
    return;
  }
  const bool is_short = context_.cached_bytes >= context_.config.max_fetch_bytes / 8;
  if (is_short && !wanted.is_urgent) return;
  if (is_short) clear();
  if (context_.cached_bytes >= context_.config.max_fetch_bytes / 4) return;
  wire::FetchRequest request;
  request.max_wait_ms = 0;
  request.max_bytes = is_short ? kReadWhileShortBytes : wanted.bytes;
  request.items.push_back({{spec_.topic, spec_.partition}, wanted.from, request.max_bytes});
  request.reads_compacted = request.is_for_kafka = true;
  request.reads_committed = reads_committed;
  fetch_ = context_.call(spec_.uid, std::move(request));
  job_ = std::make_shared<Job>();
  job_->input = {spec_.group, spec_.topic_name, queue_, wanted.from};
  job_->is_remote = wanted.is_remote;
  job_->input.max_unpacked_bytes = context_.config.max_unpacked_bytes;
  reads_.set(1);
}

void RecordCache::decode(InternalClient::Response response) {
  auto item = only_item<wire::FetchAnswer>(response);
  if (item.error) {
    if (item.error->code == Code::kLost) job_->chunk.emplace(job_->input.from, item.log_start);
    job_->is_done = true;
    return;
  }
  job_->input.entries = std::move(response.records);
  job_->input.aborted = std::move(item.aborted);
  const auto work = [job = job_] {
    job->chunk.emplace(job->input);
    job->is_done = true;
  };
  if (context_.pool && job_->input.has_compressed_batch()) return context_.pool->submit(work);
  work();
}

bool RecordCache::poll(const DeliveryWindow& window) {
  const bool is_short = context_.cached_bytes >= context_.config.max_fetch_bytes / 8;
  const Time unused =
      context_.turn.now.plus_ms(is_short ? -kUnusedChunkWhileShortMs : -kUnusedChunkMs);
  for (auto at = chunks_.begin(); at != chunks_.end();) {
    const bool is_kept =
        at->second.used >= unused && window.needs(at->second.chunk.begin(), at->first);
    at = is_kept ? std::next(at) : evict(at);
  }
  if (fetch_ && *fetch_) decode(std::move(**std::exchange(fetch_, nullptr)));
  if (!job_ || fetch_) return false;
  if (!job_->is_done) {
    context_.decoding.insert(spec_.uid);
    return false;
  }
  reads_.set(0);
  const std::shared_ptr<Job> job = std::exchange(job_, nullptr);
  const bool has_read = job->chunk && job->chunk->begin() < job->chunk->end();
  if (job->is_remote) awaits_archive_ = !has_read;
  if (has_read) {
    insert(std::move(*job->chunk), window);
  } else {
    (job->is_remote ? read_remote_again_ : read_again_) = context_.turn.now.plus_ms(kReadAgainMs);
  }
  return true;
}

void RecordCache::insert(RecordChunk chunk, const DeliveryWindow& window) {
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
    const auto next = window.available().lower_bound(one.second.chunk.begin());
    const bool has_available = next != window.available().end() && *next < one.first;
    return std::pair(!has_available && one.first <= window.cursor(), one.first);
  };
  while (chunks_.size() >= kMaxCachedChunks ||
         (chunks_.size() > 1 && bytes_.get() > kMaxCachedBytes))
    evict(std::ranges::max_element(chunks_, {}, rank));
  bytes_.set(bytes_.get() + chunk.memory_bytes());
  chunks_.emplace(end, Cached{std::move(chunk), context_.turn.now});
}

RecordCache::Chunks::iterator RecordCache::evict(Chunks::iterator at) {
  bytes_.set(bytes_.get() - at->second.chunk.memory_bytes());
  return chunks_.erase(at);
}

}  // namespace strandlog::broker
