// ShardStore: removing deleted records from the journal and from partly trimmed segments.
#include <utility>

#include "base/mark.h"
#include "store/engine/shard_store.h"

namespace strandlog::store {

void ShardStore::note_deletion(Uid uid) {
  erasure_.is_wanted = true;
  erasure_.deleted_in = gathering();
  if (table_.find(uid)->in_service()) {
    erasure_.trimmed.insert(uid);
  } else {
    erasure_.trimmed.erase(uid);
    erasure_.failed.erase(uid);
  }
}

// A checkpoint that is under way, or a group commit that is not placed yet, may still write what
// was deleted.
bool ShardStore::erase(const ErasureStep& step) {
  if (failed_) return true;
  if (!erasure_.is_running) {
    if (checkpoint_.phase() != Checkpoint::Phase::kIdle || unplaced_ ||
        durable_ < erasure_.deleted_in)
      return true;
    if (std::exchange(erasure_.is_wanted, false)) journal_.begin_erasure();
    if (step.retries_segments)
      erasure_.trimmed.insert(erasure_.failed.begin(), erasure_.failed.end());
    if (step.rewrites_segments) erasure_.queue.merge(std::exchange(erasure_.trimmed, {}));
  }
  const Journal::Erasure journal = journal_.erase(step.bytes);
  if (journal == Journal::Erasure::kNeedsImages && suspect_until_ <= older_image_) renew_journal();
  rewrite_segments(step.bytes);
  erasure_.is_running =
      journal != Journal::Erasure::kDone || rewriter_.uid() || !erasure_.queue.empty();
  return erasure_.is_running;
}

void ShardStore::rewrite_segments(uint64_t bytes) {
  constexpr int kLogsPerStep = 256;
  if (rewriter_.uid()) return continue_rewrite(bytes);
  auto next = erasure_.queue.begin();
  for (int i = 0; i < kLogsPerStep && next != erasure_.queue.end() && !rewriter_.uid(); ++i)
    next = begin_rewrite(*next) ? erasure_.queue.erase(next) : std::next(next);
}

bool ShardStore::begin_rewrite(Uid uid) {
  ReplicaLog* log = table_.find(uid);
  const std::vector<SegmentRange> all =
      log != nullptr && log->in_service() ? filer_.ranges(*log) : std::vector<SegmentRange>();
  if (all.empty() || all.front().first > log->state().start.index) {
    erasure_.failed.erase(uid);
    return true;
  }
  const SegmentRange& first = all.front();
  if (log->segments().empty() && may_trim() && filer_.idle(uid) && !held_after(uid) &&
      !settles(uid))
    filer_.end_segment(*log);
  if (filer_.writes(uid, first.first, first.term) || first.end.index > log->state().durable)
    return false;
  if (available_bytes() > space_needed(options_.reserve_bytes, first.bytes)) {
    rewriter_.begin(*log);
  } else {
    erasure_.failed.insert(uid);
  }
  return true;
}

void ShardStore::continue_rewrite(uint64_t bytes) {
  using Progress = SegmentRewriter::Progress;
  const Uid uid = rewriter_.uid().value_or(Uid{});
  ReplicaLog* log = table_.find(uid);
  const bool is_needed = log != nullptr && log->in_service() && !log->segments().empty() &&
                         log->segments().front() == rewriter_.original();
  if (!is_needed) rewriter_.cancel();
  const Progress progress = rewriter_.step(bytes);
  if (progress == Progress::kFailed) {
    rewriter_.discard();
    (is_needed ? erasure_.failed : erasure_.queue).insert(uid);
  }
  // No checkpoint may be under way, because it may have taken the log's segments already.
  if (progress != Progress::kCopied || log == nullptr || !may_trim()) return;
  const std::vector<SegmentRange> before = filer_.ranges(*log);
  log->replace_first_segment(rewriter_.take_copy());
  // The next checkpoint records the change, and a start needs the old file until both have it.
  reaper_.on_trimmed(*log, before, gathering());
  erasure_.failed.erase(uid);
  mark<"store: a segment is rewritten without its trimmed entries">();
}

}  // namespace strandlog::store
