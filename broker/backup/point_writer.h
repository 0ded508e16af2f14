// PointWriter: one attempt of the controller to create a restore point.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

bool have_all_leaders(const BackupContext& context);

/// docs/design/backups.md explains the order of the steps.
class PointWriter {
 public:
  struct Options {
    bool checks = false;  ///< it lists the whole archive first, and has lost objects uploaded again
    bool allows_old = false;  ///< partitions without a leader keep their state of the last point
  };
  PointWriter(BackupContext& context, Options options) : context_(context), options_(options) {}

  Async<store::PointName> run();
  /// After run() has succeeded.
  store::RestorePoint take_point() { return std::move(point_); }
  uint64_t partitions_to_upload() const { return partitions_to_upload_; }

 private:
  using Step = wire::BackupStepRequest::Step;
  using Items = std::vector<wire::BackupItem>;

  Async<> check_objects();
  Async<> publish(store::PointName name);
  /// Fills `point_` from the catalog, and from `previous` where a partition has no leader.
  Result<void> outline(const std::optional<BackupContext::TimedPoint>& previous);
  Async<> find_leaderless();
  Async<> add_starts_of_excluded_topics();
  bool is_led(const wire::TopicPartition& where) const;
  Async<> cut();
  Async<> cut_while_held(Items& coordinators);
  Async<> collect_offsets(Items coordinators);
  Async<> await_uploads(std::string url);
  Items coordinator_items() const;
  Items partition_items(const std::function<bool(const store::PartitionPoint&)>& choose) const;
  /// Fails if any item does.
  Async<Items> ask_all(Step step, Items items);
  /// Stores the item's PartitionPoint, or returns its error.
  Result<void> take(const wire::BackupItem& item);

  BackupContext& context_;
  const Options options_;
  const uint64_t attempt_ = context_.random.next();
  store::RestorePoint point_;
  std::map<wire::TopicPartition, store::PartitionPoint*> partitions_;  ///< archived and led
  std::set<wire::TopicPartition> leaderless_;
  std::set<uint32_t> old_coordinators_;
  bool has_old_ = false;
  int64_t time_ms_ = 0;
  uint64_t partitions_to_upload_ = 0;
};

}  // namespace strandlog::broker
