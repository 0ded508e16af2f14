#include "client/replay/replay_planner.h"

#include <algorithm>
#include <cmath>

#include "client/rpc/error.h"
#include "client/rpc/settings.h"

namespace strandlog::client {
namespace {

using BoundKind = Bound::Kind;

Error invalid_replay(const std::string& text) {
  return public_error(strandlog::Code::kInvalidArgument, text);
}

Error swapped_bounds() {
  return invalid_replay("the bounds are swapped: the from option lies after the to option");
}

Error about_bound(const char* option, Error error) {
  if (error.code == Code::kOutOfRange)
    error.text = std::string("the ") + option + " option: " + error.text;
  return error;
}

Result<void> check_spec(const ReplaySpec& spec) {
  TRY(check({{"wait_timeout", spec.wait_timeout.count(), 1, kLongestMs},
             {"the length of a replay's name", std::ssize(spec.name), 0,
              255 - std::ssize(wire::kReplayGroupPrefix)}}));
  if (!std::isfinite(spec.speed) || !std::isfinite(spec.rate) || spec.speed < 0 || spec.rate < 0)
    return invalid_replay("a replay's speed and rate must be positive numbers, or 0");
  if (spec.speed > 0 && spec.order != ReplayOrder::kTime)
    return invalid_replay("the speed option requires the order by time");
  if (spec.mark_origin && spec.into.empty())
    return invalid_replay("the mark_origin option requires the into option");
  if (!spec.name.empty() && spec.filter && spec.filter_name.empty())
    return invalid_replay("a named replay with a filter needs a filter_name");
  if (!spec.consumer.group_id.empty())
    return invalid_replay("a replay reads without a group: give it a name instead");
  const bool counts_back = spec.from.kind == BoundKind::kBeforeEnd;
  if (spec.from.kind == spec.to.kind &&
      (counts_back ? spec.from.value < spec.to.value : spec.from.value > spec.to.value))
    return swapped_bounds();
  return {};
}

}  // namespace

ReplayGap unreadable_gap(const TopicPartition& where, int64_t from, int64_t to, const Error& why) {
  using Cause = ReplayGap::Cause;
  const bool is_corrupt = why.code == Code::kCorruption || why.code == Code::kCorruptBatch;
  const Cause other = why.code == Code::kExpired ? Cause::kDeleted : Cause::kLost;
  return {is_corrupt ? Cause::kCorrupt : other, where, from, to,
          partition_text(where) + " offsets " + std::to_string(from) + " to " + std::to_string(to) +
              " cannot be read: " + why.text};
}

ReplayGap transaction_gap(const TopicPartition& where, int64_t from, int64_t to) {
  return {ReplayGap::Cause::kOpenTransaction, where, from, to,
          "an open transaction ends the read of " + partition_text(where) + " at offset " +
              std::to_string(from) + " of " + std::to_string(to)};
}

Result<int64_t> compacted_end_of(const TopicDescription& topic, const TopicPartition& where) {
  const PartitionDescription& partition = topic.partitions.at(static_cast<size_t>(where.partition));
  if (partition.leader) return partition.compacted_to;
  return public_error(
      strandlog::Code::kNoLeader,
      partition_text(where) + " has no leader that can tell how far it is compacted");
}

Result<void> ReplayPlanner::make() {
  TRY(check_spec(spec_));
  TRY(find_topics());
  if (!spec_.name.empty()) {
    ASSIGN(position_, load_position(context_.client, spec_.name));
  }
  TRY(check_owner());
  TRY(check_target());
  TRY(await_end_time());
  TRY(finder_.open(partitions_));
  TRY(find_ends());
  return find_starts();
}

Result<void> ReplayPlanner::follow_position() {
  ASSIGN(auto now, load_position(context_.client, spec_.name));
  const bool is_same = now && position_ ? now->offsets == position_->offsets &&
                                              now->offset_metadata == position_->offset_metadata
                                        : now.has_value() == position_.has_value();
  if (is_same) return {};
  position_ = std::move(now);
  TRY(check_owner());
  TRY(check_target());
  return find_starts();
}

Result<void> ReplayPlanner::find_topics() {
  Admin admin = context_.client.admin();
  ASSIGN(source_, admin.find_topic(spec_.topic));
  if (!spec_.into.empty()) {
    ASSIGN(target_, admin.find_topic(spec_.into));
  }
  std::set<int32_t> chosen(spec_.partitions.begin(), spec_.partitions.end());
  for (uint32_t i = 0; spec_.partitions.empty() && i < source_.partitions; ++i)
    chosen.insert(static_cast<int32_t>(i));
  for (const int32_t number : chosen) {
    if (std::cmp_greater_equal(number, source_.partitions) || number < 0)
      return no_partition(source_.name, source_.partitions, number);
    partitions_.push_back({source_.name, number});
  }
  return {};
}

Offsets ReplayPlanner::saved_offsets() const {
  Offsets saved = position_ ? position_->offsets : Offsets();
  std::erase_if(saved, [this](const auto& one) {
    return !std::ranges::binary_search(partitions_, one.first);
  });
  return saved;
}

bool ReplayPlanner::is_owned(const TopicPartition& where) const {
  if (!position_) return false;
  const auto found = position_->offset_metadata.find(where);
  return found != position_->offset_metadata.end() && found->second == owner_.encode();
}

Result<void> ReplayPlanner::check_owner() {
  owner_ = PositionOwner::of(spec_, source_, target_);
  resumes_target_ = false;
  if (spec_.from.kind == BoundKind::kRecordTime && saved_offsets().empty())
    owner_.from_timestamp_ms = spec_.from.value;
  if (!position_) return {};
  std::optional<std::string> conflict;
  const auto first = position_->offsets.lower_bound({source_.name, 0});
  const bool knows_source = first != position_->offsets.end() && first->first.topic == source_.name;
  // The offsets of a deleted topic go with it.
  if (position_->offsets.empty()) conflict = "has read a topic that was deleted since";
  for (const auto& [where, metadata] : position_->offset_metadata) {
    const PositionOwner before = PositionOwner::decode(metadata);
    if (!knows_source && !before.source_id.empty()) conflict = "has read topic " + where.topic;
    if (where.topic == source_.name && before.partitions > 0)
      owner_.partitions = std::min(owner_.partitions, before.partitions);
    if (!std::ranges::binary_search(partitions_, where)) continue;
    resumes_target_ |= before.target == owner_.target;
    if (before.from_timestamp_ms) owner_.from_timestamp_ms = before.from_timestamp_ms;
    if (!conflict) conflict = before.conflict_with(owner_);
  }
  if (!conflict || spec_.retarget) return {};
  return public_error(strandlog::Code::kConflict,
                      "replay \"" + spec_.name + "\" " + *conflict +
                          "; choose another name, or continue anyway with the retarget option");
}

Result<void> ReplayPlanner::check_target() const {
  if (!target_ || spec_.force || resumes_target_) return {};
  const auto settings = context_.client.admin().describe_settings(target_->name);
  if (!settings.ok() && settings.error().code != Code::kDenied) return settings.error();
  const auto compacts = [](const TopicSetting& one) {
    return one.name == "cleanup.policy" && one.value.find("compact") != std::string::npos;
  };
  if (settings.ok() && std::ranges::none_of(*settings, compacts)) return {};
  std::vector<TopicPartition> partitions(target_->partitions, {target_->name});
  for (size_t i = 0; i < partitions.size(); ++i) partitions[i].partition = static_cast<int32_t>(i);
  ASSIGN(Consumer consumer, context_.client.consumer({}));
  ASSIGN(const auto logs, consumer.log_ends(partitions));
  if (std::ranges::all_of(logs, [](const auto& one) { return one.second.end == one.second.start; }))
    return {};
  const std::string why = settings.ok() ? " is compacted and has records, so the copies would"
                                        : " has records, and this user lacks describe-configs to "
                                          "see whether it is compacted; if it is, the copies";
  return public_error(
      strandlog::Code::kConflict,
      "topic " + target_->name + why +
          " replace newer values and bring deleted keys back; to go ahead, add the force option");
}

// Records can still arrive before such an end. Only a name would get them, in its next run.
Result<void> ReplayPlanner::await_end_time() const {
  if (spec_.to.kind != BoundKind::kTime || !spec_.name.empty()) return {};
  const int64_t now_ms = context_.port.wall_ms();
  if (spec_.to.value <= now_ms) return {};
  if (spec_.to.value - now_ms > context_.patience.count())
    return public_error(strandlog::Code::kOutOfRange,
                        "the to option is " + std::to_string((spec_.to.value - now_ms) / 1000) +
                            " s in the future, so its range is not complete yet; to read what "
                            "there is now, read to the end");
  context_.port.pause(spec_.to.value - now_ms);
  return {};
}

Result<void> ReplayPlanner::find_ends() {
  const Bound& to = spec_.to;
  const auto counts = [](const Bound& bound) {
    return bound.kind == BoundKind::kBeforeEnd || bound.kind == BoundKind::kAfterStart;
  };
  // A count is right only if it knows the outcome of the transactions.
  has_awaited_ = counts(to) || (counts(spec_.from) && saved_offsets().size() < partitions_.size());
  if (has_awaited_) TRY(finder_.await_transactions());
  if (to.kind == BoundKind::kEnd || to.kind == BoundKind::kRecordTime) {
    for (const auto& [where, log] : finder_.logs()) ends_[where] = log.end;
    return {};
  }
  ASSIGN(ends_, finder_.find(partitions_, to));
  if (to.kind == BoundKind::kTime) TRY(check_not_compacted());
  if (to.kind == BoundKind::kOffset) {
    const auto inside = finder_.check_inside(partitions_, to.value, false,
                                             spec_.beyond_end != ReplaySpec::Beyond::kFail);
    if (!inside.ok()) return about_bound("to", inside.error());
    if (spec_.beyond_end == ReplaySpec::Beyond::kWait) return {};
  }
  for (auto& [where, end] : ends_) {
    const BoundFinder::Log& log = finder_.logs().at(where);
    // The bound may lie anywhere among the records that a transaction still holds back.
    const bool is_unknown = counts(to) &&
                            (to.kind == BoundKind::kBeforeEnd || end == log.readable_end) &&
                            log.readable_end < log.end;
    if (is_unknown) held_.push_back(transaction_gap(where, log.readable_end, log.end));
    end = std::min(end, log.end);
  }
  return {};
}

// A compacted batch has only the append time of its last record, so the end would come too early.
Result<void> ReplayPlanner::check_not_compacted() const {
  const auto is_inside = [this](const auto& one) {
    return one.second < finder_.logs().at(one.first).end;
  };
  if (std::ranges::none_of(ends_, is_inside)) return {};
  ASSIGN(const TopicDescription topic, context_.client.admin().describe_topic(source_.name));
  for (const auto& [where, end] : ends_) {
    ASSIGN(const int64_t compacted_end, compacted_end_of(topic, where));
    if (end >= compacted_end) continue;
    return invalid_replay("the to option lies among the compacted records of " +
                          partition_text(where) +
                          ", which have no append times: give a record time instead");
  }
  return {};
}

// Another run may have moved the position past the ends that this one has seen.
Result<void> ReplayPlanner::check_saved(const Offsets& saved) const {
  std::vector<TopicPartition> ahead;
  for (const auto& [where, offset] : saved) {
    if (offset > finder_.logs().at(where).end) ahead.push_back(where);
  }
  if (ahead.empty()) return {};
  ASSIGN(Consumer consumer, context_.client.consumer(context_.config));
  ASSIGN(const auto ends, consumer.log_ends(ahead));
  for (const auto& [where, now] : ends) {
    if (saved.at(where) <= now.end) continue;
    return public_error(strandlog::Code::kOutOfRange,
                        "the saved position " + std::to_string(saved.at(where)) +
                            " is after the end of " + partition_text(where) +
                            ", so it would skip new records; set the offsets of group " +
                            replay_id(spec_.name));
  }
  return {};
}

// A group and the first record with a timestamp can be anywhere, so they prove no mistake.
Result<void> ReplayPlanner::check_order(const Offsets& starts, size_t fresh) const {
  const auto is_vague = [](BoundKind kind) {
    return kind == BoundKind::kGroup || kind == BoundKind::kRecordTime;
  };
  const bool is_fixed = spec_.to.kind == BoundKind::kTime || spec_.to.kind == BoundKind::kOffset;
  const bool may_differ =
      spec_.from.kind != spec_.to.kind && !is_vague(spec_.from.kind) && !is_vague(spec_.to.kind);
  if (fresh == 0 ? !is_fixed : fresh < starts.size() || !may_differ) return {};
  bool is_swapped = false;
  for (const auto& [where, from] : starts) {
    if (from < ends_.at(where)) return {};
    is_swapped |= from > ends_.at(where);
  }
  if (!is_swapped) return {};
  if (fresh > 0) return swapped_bounds();
  return public_error(
      strandlog::Code::kConflict,
      "replay \"" + spec_.name +
          "\" is already past the to option: choose another name for an earlier range");
}

// A position before the start of its log would otherwise be reported once, and then be forgotten.
Result<void> ReplayPlanner::pass_deleted(BoundFinder::Starts& starts) const {
  for (auto& [where, offset] : starts.offsets) {
    const int64_t start = finder_.logs().at(where).start;
    if (offset >= start) continue;
    if (!spec_.skip_deleted)
      return public_error(strandlog::Code::kOutOfRange,
                          "retention or a trim has deleted offsets " + std::to_string(offset) +
                              " to " + std::to_string(start) + " of " + partition_text(where) +
                              " before replay \"" + spec_.name +
                              "\" read them; accept the loss with the skip_deleted option");
    offset = start;
    starts.skipping.insert(where);
  }
  return {};
}

Result<void> ReplayPlanner::find_starts() {
  BoundFinder::Starts starts{saved_offsets()};
  TRY(check_saved(starts.offsets));
  std::vector<TopicPartition> fresh;
  for (const TopicPartition& where : partitions_) {
    // All records of a partition that was added since the name's first run are new to it.
    if (where.partition >= owner_.partitions) starts.offsets.try_emplace(where, 0);
    if (!starts.offsets.contains(where)) fresh.push_back(where);
  }
  TRY(pass_deleted(starts));
  if (!fresh.empty()) {
    auto found = finder_.find_start(fresh, spec_.from, spec_.skip_deleted);
    if (!found.ok()) return about_bound("from", found.error());
    starts.offsets.merge(found->offsets);
    starts.skipping.merge(found->skipping);
  }
  TRY(check_order(starts.offsets, fresh.size()));
  plan_ = {
      {}, held_, owner_.from_timestamp_ms, target_ && !spec_.name.empty() && spec_.exactly_once};
  for (const auto& [where, from] : starts.offsets)
    add_range({where, from, ends_.at(where), !std::ranges::binary_search(fresh, where),
               starts.skipping.contains(where)});
  return {};
}

void ReplayPlanner::add_range(ReplayRange range) {
  const BoundFinder::Log& log = finder_.logs().at(range.where);
  range.to = std::max(range.from, range.to);
  if (const int64_t kept = std::min(log.start, range.to); range.from < kept) {
    plan_.gaps.push_back(
        unreadable_gap(range.where, range.from, kept,
                       public_error(strandlog::Code::kExpired,
                                    "the records were deleted by retention or a trim")));
  }
  const int64_t held_from = std::max(range.from, log.readable_end);
  if (const int64_t held_to = std::min(range.to, log.end); held_from < held_to) {
    plan_.gaps.push_back(transaction_gap(range.where, held_from, held_to));
    if (has_awaited_) range.to = held_from;
  }
  plan_.ranges.push_back(std::move(range));
}

TimeWindow ReplayPlanner::window() const {
  return {owner_.from_timestamp_ms.value_or(INT64_MIN),
          spec_.to.kind == BoundKind::kRecordTime ? spec_.to.value : INT64_MAX};
}

}  // namespace strandlog::client
