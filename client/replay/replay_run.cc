#include "client/replay/replay_run.h"

#include <algorithm>
#include <utility>

#include "client/consumer/whole_batch.h"
#include "client/lookup/transaction_session.h"
#include "client/replay/key_range_reader.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr int64_t kSaveEveryMs = 1000;
constexpr int64_t kSlowTransactionMs = 10'000;
constexpr uint64_t kMinUnsavedBytes = 256u << 10;
constexpr int64_t kLongestStepMs = 200;

}  // namespace

ReplayRun::ReplayRun(const ReadContext& context, Runtime& runtime, const ReplaySpec& spec,
                     ReplayPlanner& planner, ReplayListener& listener, ReplayReceipt& receipt,
                     bool is_rehearsal)
    : context_(context),
      runtime_(runtime),
      spec_(spec),
      planner_(planner),
      listener_(listener),
      receipt_(receipt),
      is_rehearsal_(is_rehearsal),
      is_transactional_(!is_rehearsal && planner.plan().is_exactly_once),
      saves_position_(!is_rehearsal && !spec.name.empty()),
      pace_(is_rehearsal ? Pace(0, 0) : Pace(spec.speed, spec.rate)) {}

Result<void> ReplayRun::run() {
  Result<void> done = begin();
  if (done.ok()) done = read_all();
  const Result<void> finished = finish();
  if (done.ok()) done = finished;
  if (!done.ok() && runtime_.interrupted()) return interrupted_error(Written::kMaybe);
  receipt_.is_finished = done.ok();
  receipt_.is_complete = done.ok() && receipt_.gaps.empty();
  return done;
}

Result<void> ReplayRun::begin() {
  if (planner_.target() && !is_rehearsal_) TRY(copier_.emplace(context_, spec_, planner_).open());
  if (saves_position_) {
    ConsumerConfig config;
    config.group_id = replay_id(spec_.name);
    ASSIGN(Consumer reader, context_.client.consumer(config));
    // This waits until the last transaction of an earlier run has reached the group.
    const auto load = [&]() -> Result<void> {
      TRY(reader.committed({spec_.topic}));
      return planner_.follow_position();
    };
    TRY(with_patience(load));
    config.offset_metadata = planner_.owner().encode();
    if (is_transactional_) {
      max_moved_ = max_pending_offsets(config.offset_metadata);
    } else {
      ASSIGN(Consumer consumer, context_.client.consumer(config));
      writer_.emplace(spec_.name, spec_.topic, std::move(consumer), planner_.saved_offsets());
    }
  }
  window_ = planner_.window();
  const std::vector<ReplayRange>& ranges = planner_.plan().ranges;
  progress_.resize(ranges.size());
  may_save_ = saves_position_;
  next_save_ = runtime_.now().plus_ms(kSaveEveryMs);
  // Every partition gets its start at once. One is always saved, which proves the permission.
  for (size_t i = 0; i < ranges.size(); ++i) {
    progress_[i].next = ranges[i].from;
    if (!saves_position_ || (i > 0 && planner_.is_owned(ranges[i].where))) continue;
    progress_[i].has_moved = true;
    moved_.push_back(i);
    if (moved_.size() >= max_moved_) TRY(save());
  }
  return saves_position_ ? save() : Result<void>();
}

Result<void> ReplayRun::read_all() {
  const ReplayPlan& plan = planner_.plan();
  for (std::vector<ReplayRange> ranges = plan.ranges; !ranges.empty() && !has_enough();) {
    TRY(read(ranges));
    if (has_enough()) break;
    const auto extend = [&]() -> Result<void> {
      ASSIGN(ranges, extended(ranges));
      return {};
    };
    TRY(with_patience(extend));
  }
  // The read has met the gaps inside of the ranges.
  for (const ReplayGap& gap : plan.gaps) {
    const auto range = std::ranges::lower_bound(plan.ranges, gap.where, {}, &ReplayRange::where);
    if (gap.from >= range->to && !has_enough()) add_gap(gap);
  }
  return {};
}

Result<std::unique_ptr<RangeSource>> ReplayRun::open_source(
    const std::vector<ReplayRange>& ranges) {
  // The index has only the leader's committed records.
  if (!spec_.keys.empty() && planner_.source().has_key_index && spec_.consumer.copy_at.empty() &&
      spec_.consumer.isolation_level == IsolationLevel::kReadCommitted &&
      (spec_.beyond_end != ReplaySpec::Beyond::kWait || spec_.to.kind != Bound::Kind::kOffset)) {
    auto by_keys = std::make_unique<KeyRangeReader>(runtime_, spec_, ranges);
    if (by_keys->open(planner_.source().id).ok())
      return std::unique_ptr<RangeSource>(std::move(by_keys));
  }
  // If each copy stays in its partition, nobody can see in which order the partitions were read.
  const bool needs_order =
      !is_rehearsal_ && (!copier_ || !copier_->keeps_partitions() || pace_.is_limited());
  auto reader = std::make_unique<RangeReader>(
      context_, needs_order || spec_.limit ? spec_.order : ReplayOrder::kArrival);
  TRY(reader->open(ranges, copies_whole_batches()));
  return std::unique_ptr<RangeSource>(std::move(reader));
}

Result<void> ReplayRun::read(const std::vector<ReplayRange>& ranges) {
  using Kind = RangeSource::Step::Kind;
  ASSIGN(const std::unique_ptr<RangeSource> source, open_source(ranges));
  RangeSource& reader = *source;
  for (Progress& progress : progress_) progress.records = 0;
  while (!has_enough()) {
    if (runtime_.interrupted()) return interrupted_error(Written::kMaybe);
    ASSIGN(const RangeSource::Step step, reader.next());
    const ReplayRange& range = ranges[step.range];
    switch (step.kind) {
      case Kind::kRecord:
        TRY(take(reader, step.range, *step.record));
        break;
      case Kind::kGap:
        take_gap(reader, step.range, range, *step.event);
        break;
      case Kind::kEnd:
        if (step.offset < range.to) add_gap(transaction_gap(range.where, step.offset, range.to));
        pass(step.range, step.offset);
        break;
      case Kind::kTrouble:
        listener_.on_trouble(step.event->error);
        break;
      case Kind::kIdle:
        TRY(listener_.on_idle());
        break;
      case Kind::kDone:
        return {};
    }
    TRY(save_if_due());
  }
  return {};
}

// Compaction can remove an unread record whose successor lies after the end. The export would lack
// that key, so the read continues to the end of the compacted records. Empty: it is complete.
Result<std::vector<ReplayRange>> ReplayRun::extended(std::vector<ReplayRange> ranges) const {
  std::set<size_t> with_holes;
  for (size_t i = 0; i < ranges.size(); ++i) {
    if (progress_[i].next == ranges[i].to &&
        std::cmp_less(progress_[i].records, ranges[i].to - ranges[i].from))
      with_holes.insert(i);
    ranges[i].from = ranges[i].to;
  }
  if (with_holes.empty() || spec_.to.kind != Bound::Kind::kEnd || spec_.into == spec_.topic ||
      !spec_.consumer.copy_at.empty())
    return std::vector<ReplayRange>();
  ASSIGN(const TopicDescription topic, context_.client.admin().describe_topic(spec_.topic));
  if (topic.id != planner_.source().id) return topic_replaced(spec_.topic);
  bool has_more = false;
  for (const size_t i : with_holes) {
    ASSIGN(const int64_t compacted_end, compacted_end_of(topic, ranges[i].where));
    ranges[i].to = std::max(ranges[i].to, compacted_end);
    has_more |= ranges[i].from < ranges[i].to;
  }
  return has_more ? std::move(ranges) : std::vector<ReplayRange>();
}

// If a name's position passed the gap, the next run would call the replay complete.
void ReplayRun::take_gap(RangeSource& reader, size_t index, const ReplayRange& range,
                         const ConsumerEvent& event) {
  ReplayGap gap = unreadable_gap(range.where, event.offset, event.next, event.error);
  if (!spec_.name.empty() && !spec_.skip_deleted) {
    gap.to = std::max(gap.to, range.to);
    gap.text += "; a name stops there without the skip_deleted option";
    reader.drop_range();
  } else {
    pass(index, std::min(event.next, range.to));
  }
  add_gap(std::move(gap));
}

Result<void> ReplayRun::take(RangeSource& reader, size_t range, ConsumedRecord& record) {
  Progress& progress = progress_[range];
  const int64_t records = records_in(record);
  progress.records += static_cast<uint64_t>(records);
  const bool is_late = window_.is_late(record.timestamp_ms);
  const bool may_stop = is_late && !spec_.name.empty() && !progress.is_stopped;
  const bool is_inside = window_.contains(record.timestamp_ms);
  bool matches = is_inside || may_stop;
  if (matches && spec_.filter) {
    ASSIGN(matches, spec_.filter(record));
  }
  if (matches && progress.is_stopped) {
    add_gap({ReplayGap::Cause::kLaterTimestamp, record.where, progress.next, record.offset + 1,
             partition_text(record.where) + " has stopped at offset " +
                 std::to_string(progress.next) +
                 ", whose timestamp is not before the end; the earlier record at offset " +
                 std::to_string(record.offset) + " waits for a run with a later end"});
    reader.drop_range();
    return {};
  }
  if (matches && may_stop) {
    pass(range, record.offset);
    progress.is_stopped = true;
  }
  if (progress.is_stopped) return {};
  if (matches) TRY(wait_for_turn(record));
  receipt_.read += is_inside ? static_cast<uint64_t>(records) : 0;
  receipt_.matched += matches ? static_cast<uint64_t>(records) : 0;
  if (matches && !is_rehearsal_) return deliver(range, record, records);
  pass(range, record.offset + 1);
  return {};
}

// Nothing may depend on a single record. The end of a log and an append time lie between batches.
bool ReplayRun::copies_whole_batches() const {
  return copier_ && copier_->keeps_partitions() && !spec_.filter && !spec_.limit &&
         !spec_.mark_origin && !pace_.is_limited() && !window_.has_start() &&
         (spec_.to.kind == Bound::Kind::kEnd || spec_.to.kind == Bound::Kind::kTime);
}

Result<void> ReplayRun::deliver(size_t range, ConsumedRecord& record, int64_t records) {
  unsaved_bytes_ += record.value ? record.value->size() : 0;
  TRY(copier_ ? copier_->send(record) : listener_.on_record(record));
  given_ += static_cast<uint64_t>(records);
  pass(range, record.offset + records);
  // The last run may have ended because this one was refused. Then no other shall follow it again.
  const bool is_first = !std::exchange(progress_[range].has_given, true);
  if (is_first && copier_ && writer_ && planner_.plan().ranges[range].is_resumed)
    return copier_->flush();
  return {};
}

Result<void> ReplayRun::wait_for_turn(const ConsumedRecord& record) {
  if (!pace_.is_limited()) return {};
  const Time due = pace_.due(runtime_.now(), record.timestamp_ms);
  if (const int64_t delay_ms = runtime_.left_ms(due); delay_ms > 0)
    listener_.on_delay(record, milliseconds{delay_ms});
  while (runtime_.left_ms(due) > 0) {
    TRY(listener_.on_idle());
    TRY(save_if_due());
    runtime_.pause(std::min(runtime_.left_ms(due), kLongestStepMs));
    if (runtime_.interrupted()) return interrupted_error(Written::kMaybe);
  }
  return {};
}

void ReplayRun::add_gap(ReplayGap gap) {
  listener_.on_gap(receipt_.gaps.emplace_back(std::move(gap)));
}

void ReplayRun::pass(size_t range, int64_t next) {
  Progress& progress = progress_[range];
  if (progress.is_stopped || next <= progress.next) return;
  progress.next = next;
  if (saves_position_ && !std::exchange(progress.has_moved, true)) moved_.push_back(range);
}

Offsets ReplayRun::take_moved() {
  Offsets offsets;
  for (const size_t range : std::exchange(moved_, {})) {
    progress_[range].has_moved = false;
    offsets[planner_.plan().ranges[range].where] = progress_[range].next;
  }
  return offsets;
}

Result<void> ReplayRun::save_if_due() {
  const bool is_due =
      saves_position_ &&
      (moved_.size() >= max_moved_ || (is_transactional_ && unsaved_bytes_ >= max_unsaved_bytes_) ||
       runtime_.now() >= next_save_);
  return is_due ? save() : Result<void>();
}

Result<void> ReplayRun::save() {
  if (is_transactional_) {
    may_save_ = false;
    if (!moved_.empty()) TRY(copier_->commit(take_moved()));
    receipt_.duplicates = copier_->duplicates();
    receipt_.written = given_ - receipt_.duplicates;
    // A slow or throttled target must take a transaction's copies well within its timeout.
    const Time begun = next_save_.plus_ms(-kSaveEveryMs), now = runtime_.now();
    if (std::exchange(unsaved_bytes_, 0) >= max_unsaved_bytes_ && now < next_save_)
      max_unsaved_bytes_ *= 8;
    if (now > begun.plus_ms(kSlowTransactionMs))
      max_unsaved_bytes_ = std::max(max_unsaved_bytes_ / 4, kMinUnsavedBytes);
  } else {
    ASSIGN(const Offsets confirmed, confirm(false));
    may_save_ = false;
    TRY(write_position(confirmed));
  }
  may_save_ = true;
  next_save_ = runtime_.now().plus_ms(kSaveEveryMs);
  return {};
}

Result<void> ReplayRun::write_position(const Offsets& offsets) {
  const auto unmoved = with_patience([this] { return writer_->check_unmoved(); });
  if (!unmoved.ok() && !runtime_.interrupted()) return unmoved.error();
  return with_patience([&] { return writer_->commit(offsets); });
}

Result<Offsets> ReplayRun::confirm(bool is_last) {
  if (!moved_.empty()) checkpoints_.push_back({given_, take_moved()});
  uint64_t arrived = given_;
  if (!copier_) {
    ASSIGN(arrived, listener_.processed(given_, is_last));
    receipt_.written = std::min(arrived, given_);
  } else if (!is_last) {
    TRY(copier_->flush());
  }
  Offsets offsets;
  for (; !checkpoints_.empty() && checkpoints_.front().given <= arrived; checkpoints_.pop_front()) {
    for (const auto& [where, offset] : checkpoints_.front().offsets) offsets[where] = offset;
  }
  for (const auto& [partition, refused] :
       copier_ ? copier_->refused() : std::map<int32_t, int64_t>()) {
    if (const auto moved = offsets.find({spec_.topic, partition}); moved != offsets.end())
      moved->second = std::min(moved->second, refused);
  }
  return offsets;
}

// Whatever has ended the read, what has arrived is saved.
Result<void> ReplayRun::finish() {
  if (is_rehearsal_) return {};
  if (is_transactional_) {
    const bool commits = may_save_ && copier_->refused().empty() && !runtime_.interrupted();
    const Result<void> saved = commits ? save() : Result<void>();
    const Result<void> closed = copier_->close();
    if (!saved.ok()) return saved.error();
    if (!commits) return closed.ok() ? interrupted_error(Written::kNo) : closed.error();
    return {};
  }
  const Result<void> closed = copier_ ? copier_->close() : Result<void>();
  if (copier_) {
    receipt_.duplicates = copier_->duplicates();
    receipt_.written = copier_->acknowledged() - receipt_.duplicates;
  }
  ASSIGN(const Offsets confirmed, confirm(true));
  if (may_save_) {
    TRY(write_position(confirmed));
    TRY(writer_->close());
  }
  if (!closed.ok()) return closed.error();
  const uint64_t arrived = receipt_.written + receipt_.duplicates;
  if (arrived == given_) return {};
  return public_error(strandlog::Code::kTimeout,
                      std::to_string(given_ - arrived) + " records were not processed",
                      Written::kMaybe);
}

Result<void> ReplayRun::with_patience(const std::function<Result<void>()>& call) {
  const Time deadline = runtime_.deadline_after(spec_.wait_timeout);
  while (true) {
    auto done = call();
    if (done.ok() || done.error().retry != Retry::kSafe || runtime_.left_ms(deadline) == 0 ||
        runtime_.interrupted())
      return done;
    runtime_.pause(kLongestStepMs);
  }
}

}  // namespace strandlog::client
