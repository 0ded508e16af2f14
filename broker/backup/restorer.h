// Restorer: the controller's part of a restore.
#pragma once

#include "broker/backup/backup_context.h"
#include "broker/state/state_move.h"

namespace strandlog::broker {

/// Chooses the restore point, checks the request, and commits the RestoreRow. A request for the
/// restore that is running, or that has made this cluster, changes nothing. One at a time.
Async<> begin_restore(BackupContext& context, wire::BackupRequest request);

/// Checks the request in the same way, and says what the restore would not carry exactly.
Async<wire::BackupAnswer::Plan> plan_restore(BackupContext& context, wire::BackupRequest request);

/// Carries out the catalog's running RestoreRow. Each step can be repeated, by any controller.
class Restorer {
 public:
  Restorer(BackupContext& context, wire::BackupAnswer::Restore& progress)
      : context_(context), progress_(progress) {}

  Async<> run();

 private:
  Async<> restore_metadata(const StateImage& image);
  Async<> pin_remote_logs(store::PointName name);
  Async<> replay(wire::RequestBody request);
  Async<> restore_records(std::string url);
  Async<> open_topic(const store::TopicPoint& source, int64_t point_ms);
  Async<> follow_moved_objects(std::string root);
  /// Null unless it exists and waits for this restore. Deleting it takes it out of the restore.
  const CatalogTopic* target_of(const store::TopicPoint& source) const;
  /// Lets readers look for tiered records wherever `backup verify` does.
  Async<> record_locations(std::string root);
  void warn(const std::string& what);
  void omit(const std::string& what);

  BackupContext& context_;
  wire::BackupAnswer::Restore& progress_;
  RestoreRow row_ = RestoreRow::of(context_.catalog);
  store::RestorePoint point_;
  std::set<TopicId> complete_;  ///< valid after restore_records()
};

}  // namespace strandlog::broker
