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
bool ShardStore::erase_journal(uint64_t bytes) {
  if (failed_) return true;
  if (!erasure_.is_running) {
    if (checkpoint_.phase() != Checkpoint::Phase::kIdle || unplaced_ ||
        durable_ < erasure_.deleted_in)
      return true;
    erasure_.is_wanted = false;
    journal_.begin_erasure();
  }
  const Journal::Erasure journal = journal_.erase(bytes);
  if (journal == Journal::Erasure::kNeedsImages && suspect_until_ <= older_image_) renew_journal();
  erasure_.is_running = journal != Journal::Erasure::kDone;
  return erasure_.is_running;
}

bool ShardStore::rewrite_segments(const RewriteStep& step) {
  constexpr int kLogsPerStep = 256;
  if (failed_) return true;
  if (rewriter_.uid()) {
    continue_rewrite(step.bytes);
  } else if (erasure_.queue.empty()) {
    erasure_.queue = std::exchange(erasure_.trimmed, {});
    if (step.retries_failed) erasure_.queue.insert(erasure_.failed.begin(), erasure_.failed.end());
    erasure_.queued_in = erasure_.deleted_in;
  }
  auto next = erasure_.queue.begin();
  for (int i = 0; i < kLogsPerStep && next != erasure_.queue.end() && !rewriter_.uid(); ++i)
    next = begin_rewrite(*next, step) ? erasure_.queue.erase(next) : std::next(next);
  return rewriter_.uid() || !erasure_.queue.empty();
}

bool ShardStore::begin_rewrite(Uid uid, const RewriteStep& step) {
  ReplicaLog* log = table_.find(uid);
  const std::vector<SegmentRange> all =
      log != nullptr && log->in_service() ? filer_.ranges(*log) : std::vector<SegmentRange>();
  if (log == nullptr || all.empty() || all.front().first > log->state().start.index ||
      !step.is_needed(log->state(), all.front().base_offset)) {
    erasure_.failed.erase(uid);
    return true;
  }
  // A start that has lost the trim's group commit could not use the copy.
  if (older_image_ < erasure_.queued_in) {
    if (suspect_until_ <= older_image_) renew_journal();
    return false;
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
    (is_needed ? erasure_.failed : erasure_.trimmed).insert(uid);
  }
  // A checkpoint or a catch-up that is under way may have listed the log's segments already.
  if (progress != Progress::kCopied || log == nullptr || !may_trim() || settles(uid)) return;
  const std::vector<SegmentRange> before = filer_.ranges(*log);
  log->replace_first_segment(rewriter_.take_copy());
  // The next checkpoint records the change, and a start needs the old file until both have it.
  reaper_.on_trimmed(*log, before, gathering());
  erasure_.failed.erase(uid);
  mark<"store: a segment is rewritten without its trimmed entries">();
}

}  // namespace strandlog::store
