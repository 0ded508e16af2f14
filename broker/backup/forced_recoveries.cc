#include "broker/backup/forced_recoveries.h"

#include <algorithm>

#include "base/quantity_text.h"
#include "base/version.h"
#include "broker/backup/orphans.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kForcedPollMs = 100, kForcedRetryMs = 500, kOverduePollMs = 2000;
constexpr int64_t kOrphansDueMs = 20'000, kPointDueMs = 15'000;
constexpr size_t kMaxReportedReasons = 100, kMaxReportedPartitions = 10'000;

void add_names(std::vector<std::string>& names, const std::vector<std::string>& more) {
  names.insert(names.end(), more.begin(), more.end());
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

}  // namespace

Async<> ForcedRecoveries::start(wire::ForcedRecovery wanted) {
  wanted.step = Step::kPartitions;
  // Without the offset floor, an empty partition would use its offsets again.
  if (context_.catalog.feature_level() < kLevelSalvage) wanted.may_start_empty.clear();
  const wire::ForcedRecovery before = current().value_or(wire::ForcedRecovery{});
  if (before.step == Step::kPartitions && before.archive == wanted.archive) {
    const bool covers_all = before.partitions.empty() || wanted.partitions.empty();
    add_names(wanted.partitions, before.partitions);
    add_names(wanted.may_start_empty, before.may_start_empty);
    if (covers_all) wanted.partitions.clear();
  }
  progress_at_ = context_.turn.now;
  if (wanted == before && !is_step_done_) co_return {};
  if (std::exchange(is_starting_, true))
    co_return Error{Code::kBusy, "a recovery is starting: retry"};
  running_.reset();
  overdue_.clear();
  auto storing = store(std::move(wanted));
  const Result<void> stored = co_await storing;
  is_starting_ = false;
  co_return stored;
}

Async<> ForcedRecoveries::store(wire::ForcedRecovery recovery) {
  // A loss marker can have stored one although the recovered catalog has lost its level.
  if (context_.catalog.feature_level() < kLevelSalvage && !context_.catalog.forced_recovery()) {
    unstored_ = recovery.step == Step::kNone ? std::nullopt : std::optional(std::move(recovery));
    co_return {};
  }
  const wire::RestoreState command{.forced = std::move(recovery)};
  AWAIT_TRY(context_.call(command));
  unstored_.reset();
  co_return {};
}

void ForcedRecoveries::tick() {
  if (running_ && running_->is_done()) {
    if (!running_->take().ok()) next_attempt_ = context_.turn.now.plus_ms(kForcedRetryMs);
    running_.reset();
  }
  const std::optional<wire::ForcedRecovery>& recovery = current();
  if (running_ && recovery != running_for_) running_.reset();
  if (!running_) overdue_.clear();
  if (!overdue_.empty())
    context_.reporter.conditions().raise(condition_kind("recovery-overdue"),
                                         "runs a forced recovery that " + overdue_);
  if (running_ || !recovery || is_starting_ || context_.turn.now < next_attempt_) return;
  running_for_ = recovery;
  is_step_done_ = false;
  running_.emplace(run_step(*recovery));
}

Async<> ForcedRecoveries::run_step(wire::ForcedRecovery recovery) {
  wire::ForcedRecovery next{Step::kNone, recovery.archive};
  if (recovery.step == Step::kPartitions) {
    AWAIT_TRY(recover_partitions(recovery));
    next = {Step::kTransactions, recovery.archive, recovery.partitions};
  } else if (recovery.step == Step::kTransactions) {
    AWAIT_TRY(end_orphans(recovery));
    if (recovery.archive == wire::ArchiveUse::kRequired) next.step = Step::kRestorePoint;
  } else {
    AWAIT_TRY(create_restore_point());
  }
  is_step_done_ = true;
  AWAIT_TRY(store(next));
  co_return {};
}

// The decision must not wait for failures that the operator has not seen, so it lapses.
Async<> ForcedRecoveries::recover_partitions(wire::ForcedRecovery recovery) {
  waiting_.clear();
  seen_.clear();
  progress_at_ = context_.turn.now;
  while (true) {
    AWAIT_ASSIGN(const bool is_done, advance_partitions(recovery));
    if (is_done && !state_.has_work()) co_return {};
    if (context_.turn.now >= progress_at_.plus_ms(recovery.progress_timeout_ms)) break;
    AWAIT_TRY(context_.pause(kForcedPollMs));
  }
  for (const auto& [name, reason] : waiting_)
    context_.reporter.tell(events::kRecoveryLapsed, {kv("partition", name), kv("why", reason)});
  co_return {};
}

Async<bool> ForcedRecoveries::advance_partitions(wire::ForcedRecovery recovery) {
  const std::set<std::string> named(recovery.partitions.begin(), recovery.partitions.end());
  const std::set<std::string> empty(recovery.may_start_empty.begin(),
                                    recovery.may_start_empty.end());
  std::vector<std::pair<wire::TopicPartition, std::string>> stranded, groups;
  for (const auto& [id, topic] : context_.catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      if (!may_need_recovery(context_, topic.partitions[number])) continue;
      const wire::TopicPartition where{id, number};
      std::string name = name_of(context_.catalog, where);
      if (named.empty() || named.contains(name))
        (is_internal_topic(topic.name) ? groups : stranded).emplace_back(where, std::move(name));
    }
  }
  // The groups come last, because the archive's records may show that a transaction has committed.
  const size_t first_of_groups = stranded.size();
  stranded.insert(stranded.end(), groups.begin(), groups.end());
  std::set<std::string> unfinished;
  bool is_reading = false;
  for (size_t i = 0; i < stranded.size() && !(is_reading && i >= first_of_groups); ++i) {
    const std::string& name = stranded[i].second;
    auto advancing =
        advance_partition(context_, stranded[i].first, recovery.archive, empty.contains(name));
    const Result<PartitionProgress> advanced = co_await advancing;
    PartitionProgress progress{PartitionProgress::State::kWaiting};
    if (advanced.ok()) progress = *advanced;
    if (!advanced.ok()) progress.text = advanced.error().text;
    if (progress.state == PartitionProgress::State::kDone) continue;
    unfinished.insert(name);
    note_waiting(name, progress);
    // One that is stuck leaves the groups half of the time.
    is_reading |= progress.state == PartitionProgress::State::kReading &&
                  context_.turn.now < progress_at_.plus_ms(recovery.progress_timeout_ms / 2);
  }
  if (std::erase_if(waiting_, [&](const auto& one) { return !unfinished.contains(one.first); }) > 0)
    progress_at_ = context_.turn.now;
  co_return unfinished.empty();
}

// A failing read starts again and again, which must not pass for progress.
void ForcedRecoveries::note_waiting(const std::string& name, const PartitionProgress& progress) {
  if (progress.state == PartitionProgress::State::kForced) recovered_.insert(name);
  if (seen_.emplace(name, progress.text).second) {
    progress_at_ = context_.turn.now;
    waiting_[name] = progress.text;
  }
  waiting_.try_emplace(name, progress.text);
}

Result<void> ForcedRecoveries::check_leaders(const wire::ForcedRecovery& recovery) const {
  const std::set<std::string> named(recovery.partitions.begin(), recovery.partitions.end());
  const bool covers_all = named.empty() || std::ranges::any_of(named, [](const std::string& name) {
                            return name.starts_with(wire::kGroupsTopic);
                          });
  for (const auto& [id, topic] : context_.catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      if (is_internal_topic(topic.name) || !awaits_leader(context_, topic.partitions[number]))
        continue;
      const std::string name = name_of(context_.catalog, {id, number});
      // The command has reported one that the recovery has left out.
      if ((covers_all || named.contains(name)) && !waiting_.contains(name))
        return Error{Code::kNoLeader, name + " has no leader"};
    }
  }
  return {};
}

Async<> ForcedRecoveries::end_orphans(wire::ForcedRecovery recovery) {
  for (const Time due = context_.turn.now.plus_ms(kOrphansDueMs);;) {
    const Result<void> are_led = check_leaders(recovery);
    auto aborting = abort_orphans(context_, aborted_);
    Result<bool> result = co_await aborting;
    if (!are_led.ok()) result = are_led.error();
    if (result.ok() && *result) co_return {};
    if (context_.turn.now >= due)
      overdue_ = "cannot end the transactions that have lost their coordinator: " +
                 (result.ok() ? "see `strandlog txn list`" : result.error().text);
    AWAIT_TRY(context_.pause(overdue_.empty() ? kForcedPollMs : kOverduePollMs));
  }
}

Async<> ForcedRecoveries::create_restore_point() {
  if (context_.archive().root.empty() || context_.archive().id.empty()) co_return {};
  wire::BackupRequest request{wire::BackupRequest::Action::kCreate};
  for (const Time due = context_.turn.now.plus_ms(kPointDueMs);;) {
    auto calling = context_.call(request);
    const auto answer = co_await calling;
    if (answer.ok()) request.number = std::get<wire::BackupAnswer>(*answer).wanted;
    if (request.number != 0 && context_.row().point >= request.number) co_return {};
    if (context_.turn.now >= due)
      overdue_ =
          "has no restore point with the recovered partitions yet: see `strandlog backup status`";
    AWAIT_TRY(context_.pause(overdue_.empty() ? kForcedPollMs : kOverduePollMs));
  }
}

void ForcedRecoveries::report(wire::BackupAnswer::Recovery& progress) {
  progress.is_running |= is_running();
  std::map<std::string, std::pair<std::string, size_t>> by_reason;  // the first, and how many more
  for (const auto& [name, reason] : waiting_) {
    if (const auto [at, is_new] = by_reason.try_emplace(reason, name, 0); !is_new)
      ++at->second.second;
  }
  for (const auto& [reason, partitions] : by_reason) {
    if (progress.waiting.size() == kMaxReportedReasons) {
      progress.waiting.push_back("and " +
                                 counted(by_reason.size() - kMaxReportedReasons, "more reason"));
      break;
    }
    std::string line = partitions.first;
    if (partitions.second > 0)
      line.append(" and ").append(counted(partitions.second, "more partition"));
    progress.waiting.push_back(line.append(": ").append(reason));
  }
  progress.overdue = overdue_;
  if (progress.is_running && overdue_.empty()) return;
  progress.recovered.assign(recovered_.begin(), recovered_.end());
  progress.recovered.resize(std::min(progress.recovered.size(), kMaxReportedPartitions));
  for (const auto& [topic, count] : aborted_) {
    progress.warnings.push_back(
        topic + ": aborted transactions whose end was lost: " + std::to_string(count));
  }
  waiting_.clear();
  seen_.clear();
  recovered_.clear();
  aborted_.clear();
}

}  // namespace strandlog::broker
