// ForcedRecoveries: the controller takes a forced recovery through its steps (ADR 75).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/backup/partition_recovery.h"
#include "broker/backup/state_recovery.h"

namespace strandlog::broker {

/// The catalog has the current step, and each step can be repeated by any controller. Below feature
/// level 24, only this object has it.
class ForcedRecoveries {
 public:
  ForcedRecoveries(BackupContext& context, const StateRecovery& state)
      : context_(context), state_(state) {}

  /// A running recovery that uses the archive in the same way keeps its partitions.
  Async<> start(wire::ForcedRecovery wanted);
  void tick();
  bool is_running() const { return current().has_value(); }
  /// The result of a finished recovery is reported once.
  void report(wire::BackupAnswer::Recovery& progress);

 private:
  using Step = wire::ForcedRecovery::Step;

  const std::optional<wire::ForcedRecovery>& current() const {
    return unstored_ ? unstored_ : context_.catalog.forced_recovery();
  }
  Async<> store(wire::ForcedRecovery recovery);
  Async<> run_step(wire::ForcedRecovery recovery);
  Async<> recover_partitions(wire::ForcedRecovery recovery);
  /// One step for each partition. True if none has to wait.
  Async<bool> advance_partitions(wire::ForcedRecovery recovery);
  void note_waiting(const std::string& name, const PartitionProgress& progress);
  /// Fails while a partition that can have orphans waits for an election or for a broker.
  Result<void> check_leaders(const wire::ForcedRecovery& recovery) const;
  Async<> end_orphans(wire::ForcedRecovery recovery);
  Async<> create_restore_point();

  BackupContext& context_;
  const StateRecovery& state_;
  std::optional<wire::ForcedRecovery> unstored_;
  std::optional<wire::ForcedRecovery> running_for_;
  std::optional<Async<>> running_;
  bool is_step_done_ = false;  ///< the next one is on its way to the catalog
  bool is_starting_ = false;
  Time next_attempt_;
  Time progress_at_;
  std::map<std::string, std::string> waiting_;          ///< the reasons, by partition
  std::set<std::pair<std::string, std::string>> seen_;  ///< all reasons since the step began
  std::set<std::string> recovered_;
  std::map<std::string, size_t> aborted_;  ///< orphans, by topic
  std::string overdue_;                    ///< completes a sentence about the recovery
};

}  // namespace strandlog::broker
