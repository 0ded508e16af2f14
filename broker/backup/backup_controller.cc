#include "broker/backup/backup_controller.h"

#include "broker/backup/adoption.h"
#include "broker/backup/archive_claim.h"
#include "broker/backup/unknown_replicas.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr int kPointsPerSweep = 12;
// An election or a new topic fails an attempt, and is no cause for an alarm.
constexpr int kQuietFailures = 4;
constexpr int64_t kFirstPointRetryMs = 250;
constexpr int64_t kFirstSweepRetryMs = 5000;
constexpr int kMaxRetryDoublings = 7;
constexpr int64_t kRestoreRetryMs = 500;
constexpr int64_t kLookForLeadersMs = 5000, kLookAgainMs = 300'000;
constexpr int64_t kOverdueIntervals = 3, kOverdueMarginMs = 60'000;
constexpr size_t kMaxListedPoints = 60'000;
}  // namespace

BackupController::~BackupController() {
  for (const char* name :
       {counter_name("backup_age_seconds"), counter_name("backup_failing"),
        counter_name("backup_restore_running"), counter_name("archive_foreign_pins")}) {
    if (context_.metrics.counters.contains(name)) context_.metrics.counters[name] = 0;
  }
}

void BackupController::tick() {
  if (!context_.catalog.founding()) return;
  recovery_.tick();
  forced_.tick();
  if (!check_backup_rows(context_.catalog).ok() || context_.catalog.awaits_recovery()) return;
  schedule_restore();
  report_incomplete_restore();
  if (!context_.config.archive.url.empty()) schedule_points();
}

void BackupController::schedule_points() {
  if (sweeping_ && sweeping_->is_done()) finish_sweep(sweeping_->take());
  if (writing_ && writing_->is_done()) finish_point(writing_->take());
  const ArchiveRow& row = context_.row();
  const int64_t interval_ms = context_.config.archive.interval_ms;
  const int64_t age_ms = row.id.empty() ? 0 : std::abs(context_.turn.wall_ms - row.point_ms);
  const bool is_overdue = age_ms > kOverdueIntervals * interval_ms + kOverdueMarginMs;
  context_.metrics.counters[counter_name("backup_age_seconds")] =
      static_cast<uint64_t>(age_ms / 1000);
  context_.metrics.counters[counter_name("backup_failing")] =
      is_overdue || point_error_ || sweep_error_ ? 1 : 0;

  // A new cluster that waits for its restore must not put an empty archive beside the old one.
  const auto is_users = [](const auto& topic) { return !is_internal_topic(topic.first); };
  const bool has_begun =
      !row.id.empty() || std::ranges::any_of(context_.catalog.topic_names(), is_users);
  const bool is_requested = row.point < wanted_ || has_lost_object_;
  const bool is_due =
      is_requested || (has_begun && (row.point == 0 || age_ms >= interval_ms || is_point_urgent()));
  if (writing_ || !is_due || is_replacing_archive_ || context_.turn.now < retry_point_at_ ||
      context_.turn.clock.is_worth_waiting_for() || is_cluster_being_restored(context_.catalog) ||
      recovery_.holds_internal_log())
    return;
  if (is_requested) points_until_sweep_ = 0;
  is_checking_ = is_requested || row.point == 0;
  // The first failures give an election its time.
  const bool allows_old = failures_ >= kQuietFailures || !row.old.empty();
  writing_.emplace(writer_.emplace(context_, PointWriter::Options{is_checking_, allows_old}).run());
}

bool BackupController::is_point_urgent() {
  const ArchiveRow& row = context_.row();
  if (point_error_ || (context_.identity.is_enforced() && row.url != context_.config.archive.url))
    return true;
  // A sweep follows a restore point, and health shows its failure until one succeeds.
  if (retry_sweep_at_ && context_.turn.now >= *retry_sweep_at_) {
    retry_sweep_at_.reset();
    return true;
  }
  if (row.old.empty() || context_.turn.now < look_for_leaders_at_) return false;
  // That knowledge can be stale, and must not cause one restore point after another.
  const bool seems_whole = have_all_leaders(context_);
  look_for_leaders_at_ = context_.turn.now.plus_ms(seems_whole ? kLookAgainMs : kLookForLeadersMs);
  return seems_whole;
}

void BackupController::finish_sweep(const Result<ArchiveAudit::Findings>& result) {
  sweeping_.reset();
  has_lost_object_ = result.ok() && result->replaceable;
  const std::optional<Error> error = result.ok() ? result->lost : result.error();
  if (error && !sweep_error_)
    context_.reporter.tell(events::kBackupFailed, {kv("why", error->text)});
  if (error) points_until_sweep_ = 0;
  sweep_error_ = error;
  retry_sweep_at_.reset();
  sweep_failures_ = result.ok() ? 0 : sweep_failures_ + 1;
  if (sweep_failures_ > 0 && sweep_failures_ <= kMaxRetryDoublings)
    retry_sweep_at_ = context_.turn.now.plus_ms(kFirstSweepRetryMs << (sweep_failures_ - 1));
}

Async<> BackupController::replace_archive(std::string id) {
  if (id.empty() || id != context_.row().id) co_return {};
  if (std::exchange(is_replacing_archive_, true))
    co_return Error{Code::kBusy, "a new archive is being started: retry"};
  writing_.reset();
  writer_.reset();
  sweeping_.reset();
  auto starting = start_archive(context_, true);
  const Result<void> started = co_await starting;
  is_replacing_archive_ = false;
  retry_point_at_ = {};
  co_return started;
}

void BackupController::finish_point(const Result<store::PointName>& result) {
  writing_.reset();
  if (result.ok() && --points_until_sweep_ <= 0 && !sweeping_) {
    points_until_sweep_ = kPointsPerSweep;
    // Later restore points do not wait for it.
    sweeping_.emplace(sweep_.run(*result, writer_->take_point(), is_checking_));
  }
  writer_.reset();
  if (result.ok()) {
    failures_ = 0;
    if (is_checking_) has_lost_object_ = false;
    point_error_.reset();
    return;
  }
  const int64_t backoff_ms = kFirstPointRetryMs << std::min(failures_, kMaxRetryDoublings);
  retry_point_at_ =
      context_.turn.now.plus_ms(std::min(backoff_ms, context_.config.archive.interval_ms));
  if (++failures_ <= kQuietFailures) return;
  if (!point_error_ || point_error_->code != result.error().code)
    context_.reporter.tell(events::kBackupFailed, {kv("why", result.error().text)});
  point_error_ = result.error();
}

void BackupController::schedule_restore() {
  if (restoring_ && restoring_->is_done()) {
    if (const Result<void> result = restoring_->take(); !result.ok()) {
      progress_.error = to_wire_error(result.error());
      retry_restore_at_ = context_.turn.now.plus_ms(kRestoreRetryMs);
    }
    restoring_.reset();
    restorer_.reset();
  }
  const bool is_running = RestoreRow::of(context_.catalog).is_running();
  context_.metrics.counters[counter_name("backup_restore_running")] = is_running ? 1 : 0;
  if (is_running && !restoring_ && !is_changing_restore_ && context_.turn.now >= retry_restore_at_)
    restoring_.emplace(restorer_.emplace(context_, progress_).run());
}

void BackupController::report_incomplete_restore() {
  const Catalog& catalog = context_.catalog;
  const RestoreRow& restore = catalog.configs().tables().restore;
  if (restore.phase == RestoreRow::Phase::kNone) return;
  if (std::exchange(restores_checked_at_, catalog.applied()) != catalog.applied()) {
    incomplete_topic_.clear();
    for (const auto& [id, topic] : catalog.topics()) {
      if (is_being_restored(topic) &&
          !(restore.is_running() && is_being_restored_by(topic, restore)))
        incomplete_topic_ = topic.name;
    }
  }
  if (!incomplete_topic_.empty())
    context_.reporter.conditions().raise(
        condition_kind("restore-incomplete"),
        "has topic " + incomplete_topic_ + ", which a cancelled restore has left unreadable");
}

Async<> BackupController::change_restore(wire::BackupRequest request) {
  RestoreRow row = RestoreRow::of(context_.catalog);
  if (request.action == wire::BackupRequest::Action::kRestore) {
    AWAIT_TRY(begin_restore(context_, std::move(request)));
    if (RestoreRow::of(context_.catalog).id != row.id) progress_ = {};
  } else if (row.is_running()) {
    restoring_.reset();
    row.phase = RestoreRow::Phase::kCancelled;
    AWAIT_TRY(context_.call(row.change()));
  }
  co_return {};
}

Async<wire::AnswerBody> BackupController::serve(wire::BackupRequest request) {
  using enum wire::BackupRequest::Action;
  if (request.action == kFollowRecovery) {
    AWAIT_ASSIGN(wire::BackupAnswer progress, recovery_.follow(request.archive_use));
    forced_.report(progress.recovery);
    wire::AnswerBody followed = std::move(progress);
    co_return followed;
  }
  if (request.action == kForce) {
    if (!request.forced) co_return Error{Code::kInvalidArgument, "the request names no recovery"};
    AWAIT_TRY(forced_.start(std::move(*request.forced)));
    wire::AnswerBody started = wire::BackupAnswer{};
    co_return started;
  }
  CO_TRY(check_backup_rows(context_.catalog));
  if (context_.catalog.awaits_recovery() && request.action > kList)
    co_return Error{Code::kBusy, "a forced recovery of the catalog is still running: retry"};
  if (request.action == kDiscardReplicas) {
    AWAIT_ASSIGN(wire::AnswerBody discarded, discard_unknown_replicas(context_, request));
    co_return discarded;
  }
  const store::Archive archive = context_.archive();
  const bool changes_archives = request.action == kStartArchive || request.action == kAdopt;
  const bool uses_own =
      changes_archives || request.action == kList || request.action == kCreate ||
      ((request.action == kRestore || request.action == kPlanRestore) && request.url.empty());
  if (uses_own && archive.root.empty())
    co_return Error{Code::kConflict, "backups are off: set archive.url on all brokers"};
  if (request.action == kRestore || request.action == kCancelRestore) {
    if (std::exchange(is_changing_restore_, true))
      co_return Error{Code::kBusy, "a restore is starting: retry"};
    auto changing = change_restore(request);
    const Result<void> changed = co_await changing;
    is_changing_restore_ = false;
    CO_TRY(changed);
  }
  if (request.action == kStartArchive) AWAIT_TRY(replace_archive(request.archive));
  wire::BackupAnswer answer = describe();
  if (request.action == kDisown) AWAIT_TRY(disown_archive(context_, request));
  if (request.action == kAdopt) {
    AWAIT_ASSIGN(answer, adopt_archive(context_, request));
  }
  if (request.action == kPlanRestore) {
    AWAIT_ASSIGN(answer.plan, plan_restore(context_, request));
  }
  if (request.action == kCreate) {
    if (is_cluster_being_restored(context_.catalog))
      co_return Error{Code::kConflict, "the cluster is being restored"};
    // A running attempt may have taken its ends already.
    answer.wanted = ArchiveRow::of(context_.catalog).claim + (writing_ ? 2 : 1);
    if (request.number == 0) retry_point_at_ = {};
    if (request.number != 0) answer.wanted = std::min(answer.wanted, request.number);
    wanted_ = std::max(wanted_, answer.wanted);
  }
  if (request.action == kList && !archive.id.empty()) {
    AWAIT_ASSIGN(const auto names, context_.list_points(archive.points()));
    answer.points.clear();
    for (const auto& name : std::span(names).last(std::min(names.size(), kMaxListedPoints)))
      answer.points.push_back({name.number, name.time_ms});
  }
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.Move): it evaluates the operand of co_return twice
  co_return wire::AnswerBody(std::move(answer));
}

wire::BackupAnswer BackupController::describe() const {
  wire::BackupAnswer answer{context_.archive().root, context_.row().id};
  answer.old = context_.row().old;
  answer.sources = context_.row().sources;
  if (const ArchiveRow row = ArchiveRow::of(context_.catalog); row.point != 0)
    answer.points.push_back({row.point, row.point_ms});
  if (writer_) answer.partitions_to_upload = writer_->partitions_to_upload();
  if (sweep_error_) answer.error = to_wire_error(*sweep_error_);
  if (point_error_) answer.error = to_wire_error(*point_error_);
  const RestoreRow restore = RestoreRow::of(context_.catalog);
  const auto source = store::PointName::parse(restore.point);
  if (!source) return answer;
  answer.restore = progress_;
  answer.restore.state = "running";
  answer.restore.point = {source->number, source->time_ms};
  answer.restore.omitted = restore.omitted;
  answer.restore.warnings = restore.warnings;
  if (restore.is_running()) return answer;
  answer.restore.state = restore.phase == RestoreRow::Phase::kDone ? "done" : "cancelled";
  answer.restore.error.reset();
  return answer;
}

}  // namespace strandlog::broker
