// StateRecovery: the controller's part of a forced recovery. See docs/design/state.md.
#pragma once

#include "broker/backup/recovery_sources.h"

namespace strandlog::broker {

/// It does what the catalog's PartitionRecovery rows say is left. Each step can be repeated, by any
/// controller.
class StateRecovery {
 public:
  explicit StateRecovery(BackupContext& context) : context_(context) {}

  void tick();
  /// Clients wait for an internal log, and a restore point would take its outdated state.
  bool holds_internal_log() const { return !pending_internal_logs().empty(); }
  bool has_work() const;
  /// BackupRequest::Action::kFollowRecovery.
  Async<wire::BackupAnswer> follow(wire::ArchiveUse use);

 private:
  using Step = wire::PartitionRecovery::Step;
  using Partitions = std::vector<wire::TopicPartition>;

  bool is_internal(const wire::TopicPartition& where) const;
  Partitions pending_internal_logs() const;
  /// Those of __groups that are at this step, and have a leader.
  Partitions led_groups(Step step) const;
  bool can_settle() const;
  /// The partitions whose retention can be checked now.
  Partitions partitions_to_check() const;
  void raise_conditions();

  Async<> run();
  Async<> set_step(Partitions partitions, Step step);
  Async<> change(Partitions partitions, std::function<void(wire::PartitionRecovery&)> edit);
  /// Null if there is none, or if the log goes on without the archive.
  Async<SharedPoint> point_for(wire::TopicPartition where);
  Async<> recover_catalog();
  Async<> apply_catalog(const RecoveryPoint& point);
  Async<> recreate_groups(const RecoveryPoint& point);
  Async<> recover_coordinators();
  Async<> check_retention();
  void report_loss(const std::string& what);

  BackupContext& context_;
  std::optional<Async<>> running_;
  Time next_run_;
  std::optional<Error> error_;
  std::string losses_;
  // While an internal log waits, no newer restore point appears.
  std::optional<Async<SharedPoint>> finding_;
  std::optional<SharedPoint> point_;
  std::optional<Time> patient_until_;
};

}  // namespace strandlog::broker
