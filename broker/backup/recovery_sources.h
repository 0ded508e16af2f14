// Where a forced recovery gets its facts: the archive, and the replicas that survive.
#pragma once

#include "broker/backup/backup_context.h"
#include "broker/state/offset_state.h"
#include "broker/state/recovery_plan.h"

namespace strandlog::broker {

/// A restore point of this cluster, for the recovery of its internal logs.
struct RecoveryPoint {
  store::PointName name;
  StateImage image;
  std::optional<store::LogPosition> catalog;
  std::vector<store::LogPosition> group_logs;
  uint64_t next_creation = 0;
  bool has_old = false;
  bool is_in_own_archive = false;
  int64_t offsets_ms = 0;  ///< some may be carried over from this earlier time

  /// Whether it has commands that the surviving catalog lacks. `log` is null for mere tables.
  bool is_newer(const Catalog& survivor, const store::ReplicaState* log) const;
  /// To ask a replica of that partition of __groups.
  wire::SurveyQuestion question_for(const CatalogPartition& partition, uint32_t number) const;
  SurvivingOffsets::Newer newer_offsets(const CatalogPartition& partition, uint32_t number,
                                        const std::optional<wire::ReplicaSurvey>& survivor) const;
};
using SharedPoint = std::shared_ptr<const RecoveryPoint>;

/// The newest one; null if there is none. A catalog that was itself recovered leaves its archive.
/// So if the newest one knows nothing of a log that had no leader, an earlier archive's is better.
Async<SharedPoint> find_recovery_point(BackupContext& context, const Catalog& catalog);

/// Asks every reachable broker. The result has an entry for each question.
Async<std::map<wire::TopicPartition, LogFacts>> survey_brokers(
    BackupContext& context, const Catalog& catalog,
    std::map<wire::TopicPartition, wire::SurveyQuestion> questions);

/// The last known leader may be on a lost disk.
bool has_live_leader(const BackupContext& context, const CatalogPartition& partition);

/// A replica of __groups that need not lead.
struct GroupsReplica {
  BrokerId broker;
  GroupId group;
};
/// All pages of one part. Without a replica it asks the leader, which confirms that it leads.
Async<wire::GroupsPage> read_all_groups(BackupContext& context, wire::TopicPartition where,
                                        wire::GroupsPage::Part part,
                                        std::optional<GroupsReplica> replica = {});
Async<GroupOffsets> read_all_offsets(BackupContext& context, wire::TopicPartition where,
                                     std::optional<GroupsReplica> replica = {});
/// One item, to its leader.
Async<wire::BackupItem> ask_leader(BackupContext& context, wire::BackupStepRequest request);

}  // namespace strandlog::broker
