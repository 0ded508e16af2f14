// BackupController: schedules restore points, runs restores, and serves the requests about both.
#pragma once

#include "broker/backup/archive_sweep.h"
#include "broker/backup/forced_recoveries.h"
#include "broker/backup/point_writer.h"
#include "broker/backup/restorer.h"
#include "broker/backup/state_recovery.h"

namespace strandlog::broker {

/// It lives for one term of the controller, from when that has applied all earlier commands.
class BackupController {
 public:
  explicit BackupController(BackupContext& context) : context_(context) {}
  ~BackupController();
  BackupController(const BackupController&) = delete;
  BackupController& operator=(const BackupController&) = delete;

  /// The Task must not outlive this object.
  Async<wire::AnswerBody> serve(wire::BackupRequest request);
  void tick();

 private:
  void schedule_points();
  void finish_point(const Result<store::PointName>& result);
  /// Something has changed that should not wait for the interval.
  bool is_point_urgent();
  void finish_sweep(const Result<ArchiveAudit::Findings>& result);
  Async<> replace_archive(std::string id);
  void schedule_restore();
  void report_incomplete_restore();
  Async<> change_restore(wire::BackupRequest request);
  wire::BackupAnswer describe() const;

  BackupContext& context_;

  std::optional<PointWriter> writer_;
  std::optional<Async<store::PointName>> writing_;
  std::optional<Error> point_error_;
  uint64_t wanted_ = 0;
  bool is_checking_ = false;
  int failures_ = 0;
  Time retry_point_at_, look_for_leaders_at_;
  bool is_replacing_archive_ = false;

  ArchiveSweep sweep_{context_};
  std::optional<Async<ArchiveAudit::Findings>> sweeping_;
  std::optional<Error> sweep_error_;
  int points_until_sweep_ = 0;
  int sweep_failures_ = 0;
  std::optional<Time> retry_sweep_at_;
  bool has_lost_object_ = false;

  wire::BackupAnswer::Restore progress_;
  std::optional<Restorer> restorer_;
  std::optional<Async<>> restoring_;
  bool is_changing_restore_ = false;
  Time retry_restore_at_;
  Index restores_checked_at_;
  std::string incomplete_topic_;

  StateRecovery recovery_{context_};
  ForcedRecoveries forced_{context_, recovery_};
};

}  // namespace strandlog::broker
