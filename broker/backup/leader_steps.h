// LeaderSteps: what the leaders of partitions and of __groups do for the controller's backups.
#pragma once

#include "broker/backup/partition_restores.h"
#include "broker/backup/recovery_steps.h"
#include "broker/backup/uploader.h"
#include "broker/coordinator/transaction_coordinator.h"

namespace strandlog::broker {

class LeaderSteps {
 public:
  LeaderSteps(BackupContext& context, CoordinatorLogs& logs, TransactionCoordinator& transactions,
              Uploader& uploader, PartitionRestores& restores)
      : context_(context),
        logs_(logs),
        transactions_(transactions),
        uploader_(uploader),
        restores_(restores) {}

  Async<wire::AnswerBody> serve(wire::BackupStepRequest request);
  /// Ends a hold that was abandoned.
  void tick();

 private:
  using Items = std::vector<wire::BackupItem>;
  using Update = std::function<Result<void>(Replica&, store::PartitionPoint&, wire::BackupItem&)>;
  struct HeldLog {
    Uid uid;
    Term term;
    std::vector<std::string> offset_pages = {};
  };

  /// One attempt's pause of the commits. Those of links and of a restore point can overlap.
  struct Hold {
    Time since;
    bool is_for_link = false;
    bool is_active = true;
    std::map<wire::TopicPartition, HeldLog> logs = {};
  };

  Async<> take_step(wire::BackupStepRequest& request);
  Async<> hold(const wire::BackupStepRequest& request);
  Async<> release(const wire::BackupStepRequest& request);
  Result<void> check_hold_for_link() const;
  bool is_holding(uint64_t attempt) const;
  void end_hold(uint64_t attempt);
  /// kStale unless this broker has led that partition of __groups ever since the attempt's hold.
  Result<HeldLog*> held_log(uint64_t attempt, const wire::TopicPartition& where);
  Result<void> take_positions(wire::BackupStepRequest& request);
  Result<void> read_offsets(wire::BackupStepRequest& request);
  Async<> take_ends(Items& items);
  /// Fails unless a majority confirms that this broker leads them.
  Async<> confirm_leaderships(const Items& items);
  Result<void> update(wire::BackupItem& item, const Update& change);
  /// Repeats the change for a moment while it fails.
  Async<> update_soon(Items& items, Update change);

  BackupContext& context_;
  CoordinatorLogs& logs_;
  TransactionCoordinator& transactions_;
  Uploader& uploader_;
  PartitionRestores& restores_;
  std::map<uint64_t, Hold> holds_;  ///< by attempt
  std::optional<Time> paused_at_;   ///< while any is active
  Time refuses_links_until_;
  std::shared_ptr<const GroupsPreview> preview_;
};

}  // namespace strandlog::broker
