#include "broker/link/partition_copy.h"

#include "base/mutant.h"
#include "broker/common/counters.h"
#include "broker/common/event_kinds.h"
#include "broker/common/tier_settings.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kRetryCopyMs = 200, kRetryStoppedCopyMs = 2000, kAwaitRoomMs = 1000;
constexpr int64_t kStalledCopyMs = 900'000;  // Kafka's default for the longest transaction
constexpr int64_t kFirstFetchMs = 60'000;
constexpr size_t kMaxSeenEnds = 8;
constexpr int kEmptyTailFetches = 3;
constexpr const char* kOtherRecord =
    "the source was truncated, and has another record before this offset";
constexpr const char* kCopyAgain =
    ": save the records that the source lacks, then delete the topic here to copy it again";

/// Whether the fault will last until an operator acts.
bool stops_copy(Code code) {
  return code == Code::kWrongIdentity || code == Code::kUnsupported || code == Code::kTooLarge ||
         code == Code::kCorruptBatch;
}

// Kafka's retention counts from the records' timestamps. Strandlog's counts from their append, and
// Redpanda's may.
bool ages_by_timestamp(const LinkRow& link, const CatalogTopic& topic) {
  return !is_strandlog_cluster(link.cluster) && !link.cluster.starts_with("redpanda.") &&
         !CopyState::of(topic).ages_from_copy && cleanup_policy_of(topic.settings).deletes;
}

}  // namespace

PartitionCopy::PartitionCopy(LinkContext& context, const LinkRow& link, const Replica& leader)
    : context_(context),
      link_(link),
      where_{leader.spec.topic, leader.spec.partition},
      name_(source_partition(context.catalog, where_)),
      uid_(leader.spec.uid),
      term_(leader.group->term()),
      progressed_at_(context.turn.now),
      caught_up_at_(context.turn.now),
      complete_ms_(context.catalog.topic(where_.topic)->created_ms) {}

Replica* PartitionCopy::replica() const {
  const CatalogTopic* topic = context_.catalog.topic(where_.topic);
  const LinkRow* link = topic ? copying_link_of(context_.catalog, *topic) : nullptr;
  const bool is_wanted = link != nullptr && link->id == link_.id;
  return is_wanted ? context_.led(uid_, term_) : nullptr;
}

void PartitionCopy::locate(const Result<SharedView>& view) {
  const auto find = [&]() -> Result<SourceView::Leader> {
    if (!view.ok()) return view.error();
    TRY((*view)->check_original(*context_.catalog.topic(where_.topic)));
    return (*view)->leader_of(name_);
  };
  if (replica() == nullptr) return;
  const auto leader = find();
  source_leader_ = leader.ok() ? *leader : SourceView::Leader{};
  if (!leader.ok()) fail(leader.error());
}

void PartitionCopy::fail(const Error& why) {
  const Time now = context_.turn.now;
  if (has_diverged_) return;
  if (!std::exchange(error_, why)) failing_since_ = now;
  retry_at_ =
      now.plus_ms(now < failing_since_.plus_ms(kLinkAlarmMs) ? kRetryCopyMs : kRetryStoppedCopyMs);
  checked_.reset();
}

bool PartitionCopy::is_checked(const Replica& leader) const {
  return checked_ && checked_->epoch == source_leader_.epoch &&
         checked_->end == leader.stored->next_offset;
}

bool PartitionCopy::needs_preparing() const {
  const Replica* leader = replica();
  return leader && context_.turn.now >= retry_at_ && !is_checked(*leader) &&
         leader->high_watermark == leader->stored->next_offset &&
         !(last_ && last_->first == leader->high_watermark);
}

Async<> PartitionCopy::prepare() {
  if (!needs_preparing()) co_return {};
  const Offset end = replica()->high_watermark;
  OffsetContent content;
  if (end > Offset{} && !is_mutant(Mutant::kLinkTrustsItsEnd)) {
    AWAIT_ASSIGN(content, context_.own_content(where_, end.previous()));
  }
  last_ = {end, content};
  co_return {};
}

// Retention would otherwise make room for the copy, at the cost of records.
Result<void> PartitionCopy::check_room(const Replica& leader) const {
  for (const raft::Member& voter : leader.group->membership().voters) {
    if (context_.health.is_reachable(voter.broker) && context_.health.is_crowded(voter.broker) &&
        !is_tiered(context_.catalog.topic(where_.topic)->settings))
      return Error{Code::kDiskFull, "the copy is paused: the disk of " + name_of(voter.broker) +
                                        " is full, or at 90% of disk.budget"};
  }
  return {};
}

std::optional<SourceClient::Wanted> PartitionCopy::next_fetch() {
  const Replica* leader = replica();
  if (!leader || has_diverged_ || context_.turn.now < retry_at_ ||
      !context_.replicas.room_for_more(*leader).ok() ||
      CopyState::of(*context_.catalog.topic(where_.topic)).stopped_at)
    return std::nullopt;
  const Offset end = leader->stored->next_offset;
  if (const auto room = check_room(*leader);
      !room.ok() && source_end_ > static_cast<int64_t>(end.value)) {
    fail(room.error());
    return std::nullopt;
  }
  if (is_checked(*leader)) return {{name_, source_leader_, end}};
  checked_.reset();
  if (!last_ || last_->first != end) return std::nullopt;
  return {{name_, source_leader_, last_->second.digest ? end.previous() : end}};
}

Result<void> PartitionCopy::check_end(const FetchedBatch& first) {
  ASSIGN(const auto theirs, OffsetContent::at(last_->first.previous(), first));
  const OffsetContent::Match match = last_->second.match(theirs, context_.compacts(where_.topic));
  if (match == OffsetContent::Match::kEqual && first.end() == last_->first)
    complete_ms_ = std::max(complete_ms_, std::min(first.header.max_timestamp_ms,
                                                   replica()->stored->last_append_time_ms));
  if (match == OffsetContent::Match::kEqual) was_truncated_ = false;
  if (match == OffsetContent::Match::kDifferent) return diverge(kOtherRecord);
  // Without topic IDs, only its records tell a recreated topic from the old one.
  if (match == OffsetContent::Match::kUnknown && source_leader_.topic.is_nil()) {
    needs_verification = true;
    verification = {verification.id, verification.wanted_until};
  }
  return {};
}

Error PartitionCopy::note_truncation() {
  if (error_ && error_->code != Code::kWrongIdentity) error_.reset();
  was_truncated_ |= error_ && context_.turn.now >= failing_since_.plus_ms(kLinkAlarmMs);
  if (last_ && last_->second.kind != OffsetContent::Kind::kRecord &&
      last_->first.value >= kLossMarkerOffsets)
    return {Code::kWrongIdentity,
            "the copy ends with a jump that the source lacks, as after a forced recovery here: "
            "delete the topic here to copy it again"};
  return {Code::kWrongIdentity,
          std::string("the source's log was truncated below this offset") + kCopyAgain};
}

Error PartitionCopy::diverge(const std::string& cause) {
  fail({Code::kWrongIdentity, cause + kCopyAgain});
  has_diverged_ = true;
  return *error_;
}

Async<> PartitionCopy::take(SourceClient::Wanted asked, kafka::FetchResponse::Partition fetched,
                            uint64_t connection, bool had_room) {
  // The copy does not need the batch that it has only wanted to compare.
  if (fetched.error == kafka::ErrorCode::kCorruptMessage && last_ && asked.from < last_->first) {
    last_->second = {};
    co_return {};
  }
  CO_TRY(check_source(fetched.error));
  if (replica() == nullptr || fetched.high_watermark < 0) co_return {};
  const Check check{connection, asked.leader.epoch, replica()->stored->next_offset};
  const bool is_first = !checked_ && last_ && last_->first == check.end &&
                        asked.from == (last_->second.digest ? check.end.previous() : check.end);
  if (!is_first && (checked_ != check || asked.from != check.end)) {
    checked_.reset();
    co_return {};
  }
  note_source_end(fetched);
  // A new leader of the source can report too low an end for a moment.
  if (fetched.high_watermark < static_cast<int64_t>(check.end.value)) co_return note_truncation();
  if (error_ && (error_->code == Code::kUnreachable || error_->code == Code::kStale))
    error_.reset();
  CO_ASSIGN(std::vector<FetchedBatch> batches, fetched_batches(fetched, asked.from));
  note_tail(asked.from, fetched, had_room);
  const bool skips_tail = had_room && has_empty_tail() && context_.accepts_empty_tail(where_.topic);
  if (asked.from < check.end && !skips_tail) {
    if (batches.empty()) co_return {};
    CO_TRY(check_end(batches.front()));
    if (batches.front().end() == check.end) batches.erase(batches.begin());
  }
  if (was_truncated_) co_return diverge(kOtherRecord);
  checked_ = check;
  CopiedEntries copied(check.end);
  CO_TRY(copied.add(batches, progress_of_link(context_.catalog, link_.name).cut.has_value()));
  if (skips_tail) copied.add_gap(std::exchange(empty_tail_, std::nullopt)->end);
  // Comparing the last copied batch again says nothing about a fault right behind it.
  const bool may_still_fail = copied.entries.empty() && asked.from < check.end && error_ &&
                              error_->code != Code::kWrongIdentity && stops_copy(error_->code);
  if (!copied.entries.empty()) {
    CO_TRY(check_room(*replica()));
    if (copied.has_holes || skips_tail) note_holes(batches, check.end);
    AWAIT_TRY(append(check.end, std::move(copied)));
  }
  if (!may_still_fail) error_.reset();
  if (const Replica* leader = replica()) note_committed(*leader);
  co_return {};
}

Async<> PartitionCopy::take_start(Offset asked, Offset start) {
  if (replica() == nullptr) co_return {};
  if (start <= asked) {
    source_end_ = -1;
    unstable_ = 0;
    co_return note_truncation();
  }
  if (was_truncated_) co_return diverge(kOtherRecord);
  const Offset end = replica()->stored->next_offset;
  if (starts_after_recovery(link_.cluster, start, end) &&
      context_.replicas.log_start(*replica()) < end)
    co_return diverge("the source's log has jumped past this offset, as after a forced recovery");
  checked_.reset();
  last_ = {end, OffsetContent{}};  // nothing is left to compare with
  if (start <= end) co_return {};
  CopiedEntries copied(end);
  // An older topic's log is empty because the source's was: a first fetch would have left a gap.
  const CatalogTopic& topic = *context_.catalog.topic(where_.topic);
  const bool is_new = context_.turn.wall_ms <
                      CopyState::of(topic).adopted_ms.value_or(topic.created_ms) + kFirstFetchMs;
  if (end == Offset{} && source_end_ < 0 && is_new) {
    copied.add_gap(start);
  } else {
    copied.add_loss(start);
    context_.reporter.tell_of(uid_, events::kLinkOffsetsMissed,
                              {kv("link", link_.name), kv("from", end), kv("to", start)});
    context_.reporter.conditions().raise(condition_kind("link-records-missed"),
                                         "could not copy offsets " + std::to_string(end.value) +
                                             " to " + std::to_string(start.value - 1) + " of " +
                                             name_.text() + ": the source of link " + link_.name +
                                             " had deleted them");
  }
  source_end_ = std::max(source_end_, static_cast<int64_t>(start.value));
  AWAIT_TRY(append(end, std::move(copied)));
  co_return {};
}

// What it cannot append soon is fetched again, so one partition holds the others back only briefly.
Async<> PartitionCopy::append(Offset at, CopiedEntries copied) {
  const bool keeps_times = ages_by_timestamp(link_, *context_.catalog.topic(where_.topic));
  uint64_t& total = context_.metrics.counters[counter_name("link_bytes_total")];
  Replica* leader = replica();
  for (const CopiedEntry& entry : copied.entries) {
    const uint64_t bytes = kEntryHeaderBytes + entry.body.size();
    if (!context_.room_to_append(*leader, bytes).ok()) {
      auto waiting = context_.until(
          [&] { return !replica() || context_.room_to_append(*replica(), bytes).ok(); },
          context_.turn.now.plus_ms(kAwaitRoomMs));
      (void)co_await waiting;
      leader = replica();
      if (leader == nullptr) co_return {};
      const Result<void> room = context_.room_to_append(*leader, bytes);
      if (!room.ok()) co_return room.error().code == Code::kBusy ? Result<void>() : room;
    }
    if (leader->stored->next_offset != at || context_.turn.clock.is_worth_waiting_for())
      co_return {};
    const int64_t now_ms = context_.turn.append_ms();
    int64_t time_ms = keeps_times && entry.timestamp_ms >= 0 ? entry.timestamp_ms : now_ms;
    if (is_strandlog_cluster(link_.cluster)) time_ms = entry.appended_ms.value_or(now_ms);
    LinkContext::CopiedBatches* known =
        entry.producer ? &context_.copied_batches(*leader) : nullptr;
    CO_ASSIGN(const EntryHeader header,
              context_.replicas.propose(*leader, entry.kind, entry.offsets, entry.body,
                                        std::min(time_ms, now_ms)));
    if (entry.producer) known->ends[*entry.producer] = header.next_offset();
    at = header.next_offset();
    if (checked_) checked_->end = at;
    progressed_at_ = context_.turn.now;
    total += bytes;
  }
  co_return {};
}

// A tombstone that was written after `complete_ms_` stays at the source for delete.retention.ms.
void PartitionCopy::note_holes(const std::vector<FetchedBatch>& batches, Offset from) {
  const CleanupPolicy policy = cleanup_policy_of(context_.catalog.topic(where_.topic)->settings);
  if (policy.compacts && from > Offset{} &&
      context_.turn.wall_ms - complete_ms_ >= policy.delete_retention_ms) {
    needs_verification = true;
    verification = {verification.id, verification.wanted_until};
  }
  // A Strandlog source shows the offsets that it has lost as an empty batch without a timestamp. A
  // jump is far longer, and takes several such batches in a row at 0.5.0.
  const auto is_empty = [](const FetchedBatch& batch) {
    return batch.content == FetchedBatch::Content::kEmpty && batch.header.max_timestamp_ms < 0;
  };
  for (auto last = batches.begin(); !policy.compacts && last != batches.end();) {
    const auto empty = std::find_if(last, batches.end(), is_empty);
    last = std::find_if_not(empty, batches.end(), is_empty);
    if (empty != last && std::prev(last)->end() < empty->begin().plus(kLossMarkerOffsets))
      context_.reporter.tell_of(
          uid_, events::kLinkOffsetsMissed,
          {kv("link", link_.name), kv("from", empty->begin()), kv("to", std::prev(last)->end())});
  }
}

void PartitionCopy::SeenEnds::add(Offset end, Time now) {
  if (ends_.size() == kMaxSeenEnds) ends_.pop_back();
  ends_.emplace_back(end, now);
}

std::optional<Time> PartitionCopy::SeenEnds::reach(Offset committed) {
  std::optional<Time> seen_at;
  for (; !ends_.empty() && ends_.front().first <= committed; ends_.pop_front())
    seen_at = ends_.front().second;
  return seen_at;
}

void PartitionCopy::note_source_end(const kafka::FetchResponse::Partition& fetched) {
  source_end_ = std::min(fetched.high_watermark, static_cast<int64_t>(kMaxSourceOffset.value));
  const int64_t stable_end = fetched.last_stable_offset < 0
                                 ? source_end_
                                 : std::min(fetched.last_stable_offset, source_end_);
  unstable_ = static_cast<uint64_t>(source_end_ - stable_end);
  seen_ends_.add({static_cast<uint64_t>(source_end_)}, context_.turn.now);
  seen_stable_ends_.add({static_cast<uint64_t>(stable_end)}, context_.turn.now);
}

void PartitionCopy::note_committed(const Replica& leader) {
  caught_up_at_ = seen_stable_ends_.reach(leader.high_watermark).value_or(caught_up_at_);
  const std::optional<Time> complete_at = seen_ends_.reach(leader.high_watermark);
  if (!complete_at) return;
  progressed_at_ = std::max(progressed_at_, *complete_at);
  complete_ms_ = context_.turn.wall_ms - (context_.turn.now.us - complete_at->us) / 1000;
}

void PartitionCopy::note_tail(Offset from, const kafka::FetchResponse::Partition& fetched,
                              bool had_room) {
  const Offset end{static_cast<uint64_t>(source_end_) - unstable_};
  if (end <= from || total_bytes(fetched.records.pieces) > 0 || !context_.compacts(where_.topic))
    return empty_tail_.reset();
  if (!empty_tail_ || empty_tail_->from != from || empty_tail_->end != end)
    empty_tail_ = {from, end, context_.turn.now};
  if (had_room) empty_tail_->fetches = std::min(empty_tail_->fetches + 1, kEmptyTailFetches);
}

bool PartitionCopy::has_empty_tail() const {
  return empty_tail_ && empty_tail_->fetches == kEmptyTailFetches &&
         context_.turn.now >= empty_tail_->since.plus_ms(kLinkAlarmMs);
}

std::string PartitionCopy::problem() const {
  const CopyState stored = CopyState::of(*context_.catalog.topic(where_.topic));
  if (stored.stopped_at && !has_diverged_)
    return "the topic has stopped, because of " + *stored.stopped_at;
  if (error_) return error_->text;
  if (has_empty_tail() && !context_.accepts_empty_tail(where_.topic))
    return "the source returns nothing for its last offsets: if its compaction has removed them, "
           "repeat `link create` or `migrate` with --accept-empty-tails";
  if (context_.turn.now < progressed_at_.plus_ms(kStalledCopyMs)) return {};
  return "nothing was copied for 15 minutes: a transaction may be open at the source";
}

bool PartitionCopy::is_stopped() const {
  return has_diverged_ || CopyState::of(*context_.catalog.topic(where_.topic)).stopped_at ||
         (error_ && stops_copy(error_->code) &&
          context_.turn.now >= failing_since_.plus_ms(kLinkAlarmMs));
}

void PartitionCopy::tick() {
  const Replica* leader = replica();
  if (leader == nullptr) return;
  if (is_checked(*leader)) note_committed(*leader);
  Conditions& conditions = context_.reporter.conditions();
  const CopyState stored = CopyState::of(*context_.catalog.topic(where_.topic));
  if (needs_verification || stored.is_unverified)
    conditions.raise(
        condition_kind("link-needs-verification"),
        "has a copy of " + name_.text() +
            " that may lack tombstones, or has failed a verification: run `strandlog link verify " +
            link_.name + "`");
  const std::string why = problem();
  if (why.empty() ||
      (error_ && !is_stopped() && context_.turn.now < failing_since_.plus_ms(kLinkAlarmMs)))
    return;
  conditions.raise(is_stopped() ? condition_kind("link-stopped") : condition_kind("link-failing"),
                   "cannot copy " + name_.text() + " at offset " +
                       std::to_string(leader->stored->next_offset.value) + " for link " +
                       link_.name + ": " + why);
}

void PartitionCopy::add_to(wire::CopyReport& report) const {
  constexpr size_t kMaxProblemBytes = 600;
  const Replica* leader = replica();
  if (leader == nullptr) return;
  report.source_end = source_end_;
  report.unstable = unstable_;
  report.lag_ms = static_cast<uint64_t>(context_.turn.now.us - caught_up_at_.us) / 1000;
  // A new leader that has never reached the source must not look up to date.
  if (source_end_ < 0 && error_) {
    const int64_t known_ms =
        std::max({complete_ms_, link_.since_ms, leader->stored->last_append_time_ms});
    report.lag_ms =
        std::max(report.lag_ms,
                 static_cast<uint64_t>(std::max<int64_t>(context_.turn.wall_ms - known_ms, 0)));
  }
  report.complete_ms = complete_ms_;
  report.is_checked = is_checked(*leader);
  report.has_diverged = has_diverged_;
  report.is_stopped = is_stopped();
  report.needs_verification = needs_verification;
  report.problem = problem().substr(0, kMaxProblemBytes);
}

}  // namespace strandlog::broker
