#include "broker/compaction/cleaner.h"

#include <algorithm>

#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {
using store::CompactedPrefix;

// Every trim entry and checkpoint lists all parts, so a large prefix has larger parts and steps.
constexpr uint64_t kManyParts = 32'768;
constexpr uint64_t kMaxPartBytes = 8u << 20;
constexpr uint64_t kStepBytesPerListedPart = 512;
constexpr int64_t kMaxTrimDelayMs = 5000;
constexpr uint64_t kPartHeaderBytes = kEntryHeaderBytes + kBatchHeaderBytes;

// Times are rounded to an eighth of the duration that they are compared with. That keeps the number
// of parts, and of passes that only expire something, small.
int64_t period_of(int64_t duration_ms) {
  return duration_ms < 0 ? INT64_MAX : std::max<int64_t>(duration_ms / 8, 1);
}

uint64_t part_bytes_for(const KeyScan& keys) {
  const PassInput& pass = keys.input();
  const uint64_t bytes = std::max(keys.live_bytes(), pass.prefix ? pass.prefix->bytes() : 0);
  return std::max(pass.config.part_bytes, std::min(bytes / kManyParts, kMaxPartBytes));
}

// A change of leader loses the running step, so a step should take about a second.
uint64_t step_bytes_for(const CleanerConfig& config, const store::SharedPrefix& prefix) {
  if (config.step_bytes != 0) return config.step_bytes;
  uint64_t bytes = config.memory_bytes / 16;
  if (config.bytes_per_second > 0)
    bytes = std::min(bytes, static_cast<uint64_t>(config.bytes_per_second) / 2);
  return std::max(
      {bytes, 4 * config.part_bytes, prefix ? prefix->parts.size() * kStepBytesPerListedPart : 0});
}
}  // namespace

Cleaner::Cleaner(std::shared_ptr<KeyScan> keys, StepInput input)
    : keys_(std::move(keys)),
      input_(std::move(input)),
      step_bytes_(step_bytes_for(keys_->input().config, input_.prefix)),
      hold_bytes_(
          std::max(keys_->input().config.memory_bytes / 16, keys_->input().config.step_bytes)),
      first_kept_(input_.prefix ? input_.prefix->find(keys_->floor()) : 0),
      scan_from_(input_.start.index.plus(1)),
      builder_({}, part_bytes_for(*keys_), INT64_MAX, keys_->input().max_part_bytes) {
  const PassInput& pass = keys_->input();
  const bool skips_data = keys_->floor() > input_.start.offset;
  if (skips_data && keys_->floor() >= pass.end) {
    scan_from_ = pass.last;
  } else if (skips_data) {
    scan_from_ = keys_->floor();
  }
}

store::ReadRequest Cleaner::wanted() const {
  store::ReadRequest request{{}, offset_, new_start_.index, kReadBytes};
  if (phase_ == Phase::kFindEnd) {
    request.from = scan_from_;
    request.last = keys_->input().last;
    request.takes_rot = true;  // the header is enough
  } else if (phase_ == Phase::kCopyParts) {
    const size_t part = rewritten_[next_part_];
    request.from = input_.prefix->parts[part].index;
    request.last = input_.prefix->last_in_order(part, kReadBytes).index;
  }
  request.is_for_one = true;
  return request;
}

void Cleaner::take(const store::ReadResult& result) {
  const Phase phase = phase_;
  const auto before = std::tuple(offset_, next_part_, held_.size());
  Result<void> taken;
  for_each_entry(result.pieces, keys_->input().group, [&](const EntryView& entry) {
    taken = take_entry(entry, !result.is_rotten);
    return taken.ok() && phase_ == phase;
  });
  if (held_.size() > std::get<2>(before))
    held_pieces_.insert(held_pieces_.end(), result.pieces.begin(), result.pieces.end());
  const bool is_stuck = phase == Phase::kFindEnd
                            ? result.pieces.empty()
                            : before == std::tuple(offset_, next_part_, held_.size());
  if (taken.ok()) taken = is_stuck ? missing_entry() : advance();
  note(taken);
}

void Cleaner::skip_lost(Index first, Offset next) {
  if (phase_ == Phase::kFindEnd) {
    const Index* from = std::get_if<Index>(&scan_from_);
    const Index lost = from != nullptr ? std::max(*from, first) : first;
    scan_from_ = lost.plus(1);
    if (lost >= keys_->input().last) note(lost_entry(lost));
    return;
  }
  if (phase_ == Phase::kCopyParts) {
    const size_t number = rewritten_[next_part_++];
    const Part& part = input_.prefix->parts[number];
    if (first > part.index) return note(lost_entry(first));
    note(cover(input_.prefix->begin_of(number), part.end, part.appended_ms));
  } else {
    if (next <= offset_) return note(lost_entry(first));
    const Offset begin = std::exchange(offset_, std::min(next, new_start_.offset));
    // The time is lost too. An earlier one could expire the records that share the part.
    note(cover(begin, offset_, covered_ms_ != 0 ? covered_ms_ : input_.append_ms));
  }
  if (!error()) note(advance());
}

Result<void> Cleaner::take_entry(const EntryView& entry, bool may_hold) {
  const EntryHeader& header = entry.header;
  if (phase_ == Phase::kFindEnd) {
    consider_as_end(entry, may_hold);
  } else if (phase_ == Phase::kCopyParts) {
    if (next_part_ == rewritten_.size()) return {};
    const size_t number = rewritten_[next_part_];
    const Part& part = input_.prefix->parts[number];
    if (header.index != part.index) return {};
    ++next_part_;
    TRY(cover(input_.prefix->begin_of(number), part.end, part.appended_ms));
    TRY(copy(entry, &part));
  } else if (header.next_offset() > offset_) {
    TRY(cover(std::exchange(offset_, header.next_offset()), header.next_offset(),
              header.append_time_ms));
    if (header.kind == EntryKind::kData) TRY(copy(entry, nullptr));
  }
  return {};
}

void Cleaner::consider_as_end(const EntryView& entry, bool may_hold) {
  const EntryHeader& header = entry.header;
  // If the lists of earlier steps counted, each pass could need more steps than the last.
  if (header.kind != EntryKind::kTrim && header.kind != EntryKind::kQueueSnapshot &&
      header.kind != EntryKind::kQueuePages) {
    if (may_hold && scanned_bytes_ < hold_bytes_) held_.push_back(entry);
    scanned_bytes_ += entry.whole.size();
  }
  scan_from_ = header.index.plus(1);
  // Only a list can carry the state of the pass, and a list needs a part.
  const bool has_parts = (input_.prefix && first_kept_ < input_.prefix->parts.size()) ||
                         header.next_offset() > std::max(input_.start.offset, keys_->floor());
  if (header.index < keys_->input().last &&
      (scanned_bytes_ < step_bytes_ || header.index < input_.min_last || !has_parts))
    return;
  new_start_ = {header.index, header.term, header.next_offset(), header.chain};
  choose_parts();
  begin_copy();
}

// Each step leaves a small part at the end of each range. The next pass joins it to its neighbor.
void Cleaner::choose_parts() {
  if (!input_.prefix) return;
  const PassInput& pass = keys_->input();
  const auto& parts = input_.prefix->parts;
  const auto is_replaced = [&](size_t i) {
    if (i == parts.size()) return new_start_.offset > input_.start.offset;
    return i >= first_kept_ && parts[i].index <= new_start_.index;
  };
  for (size_t i = first_kept_; i < parts.size(); ++i) {
    const bool joins = parts[i].index <= pass.last &&
                       parts[i].bytes < kPartHeaderBytes + pass.config.part_bytes / 2 &&
                       ((i > 0 && is_replaced(i - 1)) || is_replaced(i + 1));
    if (is_replaced(i) || joins) rewritten_.push_back(i);
  }
}

void Cleaner::begin_copy() {
  phase_ = Phase::kCopyParts;
  next_part_ = 0;
  offset_ = std::max(input_.start.offset, keys_->floor());
  covered_ = {};
  covered_ms_ = 0;
  builder_.restart({}, period_of(keys_->input().rule.retention_ms));
  removed_records_ = undecodable_batches_ = 0;
}

const EntryView* Cleaner::find_held() const {
  if (phase_ == Phase::kCopyParts) {
    const Index index = input_.prefix->parts[rewritten_[next_part_]].index;
    const auto found = std::ranges::partition_point(
        held_, [&](const EntryView& entry) { return entry.header.index < index; });
    return found != held_.end() && found->header.index == index ? &*found : nullptr;
  }
  const auto found = std::ranges::partition_point(
      held_, [&](const EntryView& entry) { return entry.header.next_offset() <= offset_; });
  return found != held_.end() && found->header.base_offset <= offset_ ? &*found : nullptr;
}

Result<void> Cleaner::advance() {
  while (phase_ == Phase::kCopyParts || phase_ == Phase::kCopyLog) {
    if (phase_ == Phase::kCopyParts && next_part_ == rewritten_.size()) phase_ = Phase::kCopyLog;
    if (phase_ == Phase::kCopyParts || offset_ < new_start_.offset) {
      const EntryView* held = find_held();
      if (held == nullptr) break;
      TRY(take_entry(*held, false));
      continue;
    }
    TRY(builder_.finish(covered_, covered_ms_));
    add_to_plan();
    phase_ = Phase::kDone;
    if (!std::exchange(is_planned_, true) && built().size() < planned_.size()) begin_copy();
  }
  return {};
}

// A part never spans the target, so that it is either clean or dirty.
Result<void> Cleaner::cover(Offset begin, Offset end, int64_t appended_ms) {
  const PassInput& pass = keys_->input();
  begin = std::max(begin, keys_->floor());
  if (begin != covered_ || begin == pass.end) {
    TRY(builder_.finish(covered_, covered_ms_));
    const bool is_young = begin >= pass.end && pass.rule.policy.min_lag_ms > 0;
    builder_.restart(begin, std::min(period_of(pass.rule.retention_ms),
                                     period_of(is_young ? pass.rule.policy.min_lag_ms : -1)));
  }
  covered_ = end;
  covered_ms_ = appended_ms;
  return {};
}

Result<void> Cleaner::copy(const EntryView& entry, const Part* part) {
  const auto header = decode_batch_header(entry.body);
  const auto codec = header.ok() ? header->codec() : header.error();
  const PartBuilder::Origin origin{
      codec.ok() ? *codec : Codec::kNone, covered_ms_,
      part != nullptr ? part->tombstones_ms : CompactedPrefix::kPendingTombstones};
  const bool drops_tombstones =
      input_.now_ms - origin.tombstones_ms >= keys_->input().rule.policy.delete_retention_ms;
  Result<void> added;
  ASSIGN(const bool is_decodable,
         keys_->visit(entry, part, [&](const RecordView& record, bool is_superseded) {
           const bool has_expired = drops_tombstones && record.key && !record.value;
           const bool is_last = record.offset.plus(1) == keys_->input().stable_end;
           if (is_superseded || record.offset < keys_->floor() || (has_expired && !is_last)) {
             ++removed_records_;
             return true;
           }
           // In a part of its own, it makes no further pass due until a record follows it.
           if (has_expired) added = builder_.finish(record.offset, origin.appended_ms);
           if (added.ok()) added = builder_.add(record, origin);
           add_to_plan();
           return added.ok();
         }));
  if (!is_decodable) ++undecodable_batches_;
  return added;
}

void Cleaner::add_to_plan() {
  if (is_planned_) return;
  const uint64_t max_bytes = 2 * hold_bytes_;
  for (size_t i = planned_bytes_ > max_bytes ? 0 : planned_.size(); i < built().size(); ++i) {
    planned_.push_back(built()[i].part);
    planned_bytes_ += planned_.back().bytes;
  }
  if (planned_bytes_ > max_bytes) built().clear();
}

store::SharedPrefix Cleaner::new_prefix(const std::vector<Part>& written, int64_t now_ms) const {
  const store::SharedPrefix& old = input_.prefix;
  const PassInput& pass = keys_->input();
  CompactedPrefix prefix{
      std::max(old ? old->begin_of(first_kept_) : input_.start.offset, keys_->floor()), written};
  CompactedPrefix::Replaced replaced;
  for (size_t i = 0; old && i < old->parts.size(); ++i) {
    const Part& part = old->parts[i];
    if (i >= first_kept_ && !std::ranges::binary_search(rewritten_, i)) {
      if (i == first_kept_) prefix.start = old->begin_of(i);
      prefix.parts.push_back(part);
    } else if (part.index > pass.last) {
      replaced = {std::max(replaced.last, part.index), replaced.bytes + part.bytes};
    }
  }
  if (prefix.parts.empty()) return {};
  std::ranges::inplace_merge(prefix.parts, prefix.parts.begin() + std::ssize(written), {},
                             &Part::end);
  if (old) prefix.replaced = old->replaced;
  prefix.replaced.push_back(replaced);
  std::erase_if(prefix.replaced, [&](const auto& one) { return one.last <= new_start_.index; });

  const Offset marked_end = std::max(pass.end, old ? old->compacted_end() : Offset{});
  if (marked_end > new_start_.offset) prefix.marked_end = marked_end;
  Offset clean_end = old ? old->clean_end() : input_.start.offset;
  if (is_last_step()) clean_end = std::max(clean_end, pass.end);
  if (clean_end < new_start_.offset) prefix.dirty_from = clean_end;
  if (is_last_step()) {
    finish_pass(prefix, now_ms);
  } else {
    prefix.pass = keys_->pass();
  }
  return std::make_shared<const CompactedPrefix>(std::move(prefix));
}

// Readers see older values of the tombstones' keys until the replicas have executed the trim.
void Cleaner::finish_pass(CompactedPrefix& prefix, int64_t now_ms) const {
  const CompactionRule& rule = keys_->input().rule;
  const int64_t period_ms = period_of(rule.policy.delete_retention_ms);
  const int64_t trimmed_ms = now_ms + std::min(period_ms, kMaxTrimDelayMs);
  for (Part& part : prefix.parts) {
    if (part.tombstones_ms == CompactedPrefix::kPendingTombstones && part.end <= prefix.clean_end())
      part.tombstones_ms = (trimmed_ms + period_ms - 1) / period_ms * period_ms;
  }
  drop_unretained(rule, prefix);
}

}  // namespace strandlog::broker
