// KeyIndexer: the scans and merges that build the index.
#include <algorithm>

#include "base/quantity_text.h"
#include "broker/common/batch_scan.h"
#include "broker/common/counters.h"
#include "broker/keys/key_indexer.h"

namespace strandlog::broker {
namespace {

// A scan begins when any of these has been appended, or after this long.
constexpr uint64_t kKeyScanRecords = 65'536, kKeyScanEntries = 4096, kKeyScanBytes = 8u << 20;
constexpr int64_t kKeyScanMs = 5000;
constexpr int64_t kFarBehindMs = 3 * kKeyScanMs;
constexpr size_t kEagerKeyTailBytes = 16u << 20;  // of a broker
constexpr uint64_t kKeyReadBytes = 2u << 20, kMergeStepBytes = 512u << 10;
constexpr int64_t kKeyReadMs = 2000;
constexpr int64_t kStoreAgainMs = 20, kWorkAgainMs = 200, kAfterKeyFailureMs = 2000;
constexpr int64_t kKeepDeadPostingsMs = 3'600'000;
constexpr Time kNoKeyWork{INT64_MAX};

/// What the index of the rest of the log is going to take.
uint64_t estimate_growth(const KeyHead& head, const Replica& replica) {
  constexpr uint64_t kFirstGuess = 32, kSampleOffsets = 10'000;
  const uint64_t indexed = head.end.value - head.begin.value;
  const uint64_t each = indexed < kSampleOffsets ? kFirstGuess : head.bytes() / indexed + 1;
  const store::ReplicaState& log = *replica.stored;
  // Compaction and restores leave offsets without records.
  const uint64_t offsets = log.next_offset.value - std::min(log.next_offset, head.end).value;
  return std::min(offsets * each, log.bytes + log.start.remote_bytes()) + 1;
}

// A trim or a refresh drops runs from the oldest on, and so ends a merge of them.
bool has_run(const KeyHead& head, uint64_t id) {
  return std::ranges::count(head.runs, id, &KeyRun::id) > 0;
}

}  // namespace

Index KeyIndexer::last_indexable(const Replica& replica) {
  return std::min(replica.stable().last, replica.stored->durable);
}

bool KeyIndexer::is_urgent(const Replica& replica) const {
  return replica.leads() &&
         (!covers(replica.stored->next_offset) || index_->head().end < check_.second ||
          (context_.tail_bytes > kEagerKeyTailBytes &&
           tail_.memory_bytes() > kEagerKeyTailBytes / 1024));
}

// Just after a start, the free space is not known yet.
bool KeyIndexer::lacks_space() const {
  return lacks_space_since_ && context_.turn.now >= lacks_space_since_->plus_ms(kAfterKeyFailureMs);
}

Time KeyIndexer::advance(Replica& replica) {
  const Time now = context_.turn.now;
  take_result(scan_, scan_again_);
  take_result(merge_, merge_again_);
  Time next = std::min(start_scan(replica), start_merge());
  if (behind_since_ && now >= behind_since_->plus_ms(kFarBehindMs)) is_building_ = true;
  replica.is_indexing = is_building_;
  if (!index_->needs_save()) return next;
  const Result<void> saved = index_->save();
  context_.is_unflushed = true;
  if (!saved.ok() && saved.error().code != Code::kBusy)
    context_.state_store.note_abandoned(saved.error());
  return index_->needs_save() ? std::min(next, now.plus_ms(kStoreAgainMs)) : next;
}

void KeyIndexer::take_result(std::optional<Async<>>& task, Time& retry_at) {
  if (!task || !task->is_done()) return;
  const Result<void> result = task->take();
  task.reset();
  if (result.ok()) return;
  const Code code = result.error().code;
  const bool passes = is_retriable(code) || code == Code::kExpired || code == Code::kOutOfRange;
  retry_at = context_.turn.now.plus_ms(passes ? kWorkAgainMs : kAfterKeyFailureMs);
  if (!passes) on_failure(result.error());
}

Async<> KeyIndexer::watched(Async<> task) {
  const Result<void> result = co_await task;
  context_.changed.insert(uid_);
  co_return result;
}

Time KeyIndexer::start_scan(const Replica& replica) {
  if (scan_) return kNoKeyWork;
  const Time now = context_.turn.now;
  const KeyHead& head = index_->head();
  const store::ReplicaState& log = *replica.stored;
  const Index last = last_indexable(replica);
  const bool has_all = head.end >= log.next_offset;
  if (has_all) read_to_ = last;
  const bool is_behind = !has_all && (!read_to_ || *read_to_ < last || has_more_);
  if (!is_behind) {
    is_building_ = has_more_ = false;
    behind_since_.reset();
    reserve(scan_reservation_, 0);
  } else if (!behind_since_) {
    behind_since_ = now;
  }
  if (last < log.start.index || replica.commit == Index{}) return kNoKeyWork;
  if (now < scan_again_) return scan_again_;

  const Time due = behind_since_.value_or(now).plus_ms(kKeyScanMs);
  bool extends = is_behind && (is_building_ || has_more_ || now >= due || is_urgent(replica) ||
                               !log.trims.empty() || log.bytes >= read_bytes_ + kKeyScanBytes ||
                               last >= read_to_.value_or(last).plus(kKeyScanEntries) ||
                               replica.high_watermark >= head.end.plus(kKeyScanRecords));
  Time next = is_behind ? due : kNoKeyWork;
  if (const uint64_t bytes = estimate_growth(head, replica);
      extends && !reserve(scan_reservation_, bytes)) {
    lacks_space_since_ = lacks_space_since_.value_or(now);
    if (lacks_space())
      on_failure({Code::kDiskFull, "it needs about " + human_bytes(bytes) + " of free disk space"});
    extends = false;
    next = now.plus_ms(kWorkAgainMs);
  } else {
    lacks_space_since_.reset();
  }
  const bool lacks_tail = replica.leads() && !covers(log.next_offset) &&
                          head.end >= log.start.offset && replica.high_watermark >= tail_.begin();
  if (extends) {
    scan_.emplace(watched(scan(Purpose::kExtend, is_urgent(replica) && !is_building_)));
  } else if (lacks_tail && now >= fill_again_) {
    scan_.emplace(watched(fill_tail()));
  } else if (head.has_stale_range() && !(prefix_ && prefix_->pass)) {
    scan_.emplace(watched(scan(Purpose::kRefresh, false)));
  }
  if (scan_) return kNoKeyWork;
  return lacks_tail ? std::min(next, fill_again_) : next;
}

Time KeyIndexer::start_merge() {
  if (merge_) return kNoKeyWork;
  reserve(merge_reservation_, 0);
  const Time now = context_.turn.now;
  if (now < merge_again_) return merge_again_;
  const KeyHead& head = index_->head();
  const std::vector<KeyRun>& runs = head.runs;
  auto [first, end] = choose_merge(runs, head.has_stale_range() ? head.stale_begin : Offset{});
  const auto with_dead =
      std::ranges::find_if(runs, [](const KeyRun& run) { return run.begin > run.written_from; });
  if (with_dead == runs.end() || head.has_stale_range()) {
    has_dead_postings_since_.reset();
  } else if (first == end) {
    const Time due = has_dead_postings_since_.emplace(has_dead_postings_since_.value_or(now))
                         .plus_ms(kKeepDeadPostingsMs);
    const uint64_t dead = with_dead->begin.value - with_dead->written_from.value;
    if (now < due && 3 * dead < with_dead->end.value - with_dead->begin.value) return due;
    first = static_cast<size_t>(with_dead - runs.begin());
    end = first + 1;
  }
  if (first == end) return kNoKeyWork;
  uint64_t bytes = 0;
  for (size_t i = first; i < end; ++i) bytes += runs[i].bytes;
  if (!reserve(merge_reservation_, bytes)) return merge_again_ = now.plus_ms(kAfterKeyFailureMs);
  merge_.emplace(watched(merge(first, end)));
  return kNoKeyWork;
}

Async<KeyIndexer::Read> KeyIndexer::read(Purpose purpose, Offset from, Offset to) {
  const Replica* replica = context_.replicas.find(uid_);
  // follow() must see a new prefix before anything is read from it.
  if (replica == nullptr || replica->stored->prefix != prefix_)
    co_return Error{Code::kBusy, "the log has changed"};
  const store::ReplicaSpec spec = replica->spec;
  const store::SharedPrefix prefix = prefix_;
  const Index last = purpose == Purpose::kTail ? replica->commit : last_indexable(*replica);
  const auto result = std::make_shared<Read>(
      Read{.range = {from, to},
           .last = last,
           .last_term = context_.store.term_at(uid_, last).value_or(replica->stored->start.term)});
  auto reading = context_.read(uid_, {from, last, kKeyReadBytes, true, true},
                               context_.turn.now.plus_ms(kKeyReadMs));
  PartitionLog::Outcome outcome = co_await reading;
  if (const auto* error = std::get_if<Error>(&outcome)) co_return *error;
  if (const auto* lost = std::get_if<PartitionLog::Lost>(&outcome)) {
    result->range.end = std::min(to, lost->end);
    result->range.losses.push_back({from, lost->end, true});
    result->is_cut = true;
    co_return std::move(*result);
  }
  auto& run = std::get<PartitionLog::Run>(outcome);
  if (run.is_cut && run.end <= from) co_return Error{Code::kBusy, "the log has changed"};
  result->range.end = std::clamp(run.end, from, to);
  const size_t cost = total_bytes(run.entries) * kCompressedScanFactor;
  const std::function<bool()> job = [result, run = std::move(run), spec, prefix, purpose,
                                     placement = index_->head().placement,
                                     limit = context_.config.max_unpacked_bytes] {
    KeyedRange& range = result->range;
    range.scan(run.entries, spec.group, limit);
    result->is_cut = run.is_cut || range.end < run.end;
    if (purpose == Purpose::kTail) return true;
    if (run.location == PartitionLog::Location::kCompacted) range.take_times(*prefix);
    range.remove_aborted(run.aborted);
    result->sorted = SortedKeys::of(range, placement, spec.partition);
    range.batches.clear();
    return true;
  };
  auto computing = context_.compute(cost, job);
  co_await computing;
  co_return std::move(*result);
}

Async<> KeyIndexer::scan(Purpose purpose, bool goes_first) {
  Slots::Ticket ticket(context_.scans, goes_first);
  co_await ticket.granted;
  const KeyHead& head = index_->head();
  const bool extends = purpose == Purpose::kExtend;
  if (!extends && !head.has_stale_range()) co_return {};
  const Time began = context_.turn.now;
  AWAIT_ASSIGN(Read found, extends ? read(purpose, head.end, Offset{UINT64_MAX})
                                   : read(purpose, head.stale_begin, head.stale_end));
  const KeyedRange& range = found.range;
  if (range.end > range.begin) {
    KeyIndex::Draft draft(*index_);
    AWAIT_TRY(store(draft, found.sorted.pages, true));
    auto run = draft.take(found.sorted.pages, range.begin, range.end, found.sorted.misplaced_end);
    if (extends) {
      index_->extend(range.end, std::move(run), found.last, found.last_term);
    } else {
      index_->refresh(range.end, std::move(run));
    }
    for (const wire::KeyLoss& loss : range.losses) index_->add_loss(loss);
    context_.metrics.counters[counter_name("key_index_records_total")] += found.sorted.records;
  } else if (!extends) {
    co_return Error{Code::kBusy, "the compacted records are not committed here yet"};
  }
  if (!extends) co_return {};
  has_more_ = found.is_cut;
  if (has_more_) co_return {};
  read_to_ = found.last;
  is_building_ = false;
  behind_since_ = began;
  if (const Replica* replica = context_.replicas.find(uid_)) read_bytes_ = replica->stored->bytes;
  co_return {};
}

// The index cannot reach the tail, because of an open transaction or a full disk.
Async<> KeyIndexer::fill_tail() {
  Slots::Ticket ticket(context_.scans, true);
  co_await ticket.granted;
  fill_again_ = context_.turn.now.plus_ms(kKeyScanMs);
  const Offset begin = index_->head().end, end = tail_.begin();
  std::vector<KeyedBatch> batches;
  size_t bytes = tail_.memory_bytes();
  for (Offset next = begin; next < end;) {
    AWAIT_ASSIGN(Read found, read(Purpose::kTail, next, end));
    bytes += found.range.memory_bytes;
    if (bytes > kEagerKeyTailBytes) oversized_from_ = begin;
    if (found.range.end <= next || !found.range.losses.empty() || bytes > kEagerKeyTailBytes)
      co_return {};
    std::ranges::move(found.range.batches, std::back_inserter(batches));
    next = found.range.end;
  }
  if (begin < end && tail_.begin() == end) tail_.prepend(begin, std::move(batches));
  count_tail();
  co_return {};
}

Async<> KeyIndexer::merge(size_t first, size_t end) {
  const std::span<const KeyRun> runs = std::span(index_->head().runs).subspan(first, end - first);
  const std::vector<KeyRun> chosen(runs.begin(), runs.end());  // the head changes during a wait
  const KeyRun &oldest = chosen.front(), &newest = chosen.back();
  Offset misplaced_end;
  uint64_t bytes = 0;
  for (const KeyRun& run : chosen) {
    if (run.misplaced_end > run.begin) misplaced_end = run.misplaced_end;
    bytes += run.bytes;
  }
  const auto merging = std::make_shared<RunMerge>(index_->rows(), chosen);
  Slots::Ticket ticket(context_.merges);
  co_await ticket.granted;
  KeyIndex::Draft draft(*index_);
  const std::function<Result<bool>()> step = [merging] { return merging->step(kMergeStepBytes); };
  for (bool has_more = true; has_more;) {
    constexpr size_t kMergeCostFactor = 16;
    auto stepping = context_.compute(bytes * kMergeCostFactor, step);
    const Result<bool> stepped = co_await stepping;
    if (!has_run(index_->head(), oldest.id)) co_return {};
    if (!stepped.ok()) {
      rebuild(stepped.error());
      co_return stepped.error();
    }
    has_more = *stepped;
    AWAIT_TRY(store(draft, merging->output(), !has_more));
    if (has_more && context_.config.worker_threads == 0) {
      auto yielding = context_.pause(1);
      co_await yielding;
    }
  }
  if (!has_run(index_->head(), oldest.id)) co_return {};
  index_->replace(oldest.id, newest.id,
                  draft.take(merging->output(), oldest.begin, newest.end, misplaced_end));
  co_return {};
}

Async<> KeyIndexer::store(KeyIndex::Draft& draft, PageWriter& pages, bool is_whole) {
  for (;;) {
    const Result<bool> has_more = draft.store(pages, is_whole);
    context_.is_unflushed = true;
    if (has_more.ok() && !*has_more) co_return {};
    if (!has_more.ok() && has_more.error().code != Code::kBusy) {
      context_.state_store.note_abandoned(has_more.error());
      co_return has_more.error();
    }
    auto waiting = context_.pause(has_more.ok() ? 1 : kStoreAgainMs);
    co_await waiting;
  }
}

}  // namespace strandlog::broker
