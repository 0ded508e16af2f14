// ReplicaSupervisor: the controller's decisions to replace, move and re-create replicas.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/controller/catalog_writer.h"
#include "broker/controller/copy_admission.h"
#include "broker/controller/partition_planner.h"
#include "broker/controller/reconciler.h"
#include "broker/controller/refusals.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Gathers what the catalog does not know into a View, runs the pure plans of reconciler.h, and
/// proposes their commands. Its timers start with the term: a new controller gives every
/// unreachable broker the whole `replace.after`.
class ReplicaSupervisor {
 public:
  ReplicaSupervisor(const BrokerConfig& config, const Turn& turn, Replicas& replicas,
                    const Catalog& catalog, const PeerHealth& health, EventReporter& reporter,
                    CatalogWriter& writer, PartitionPlanner& planner, CopyAdmission& room,
                    const PartitionLocator& locator, const LoadSurvey& survey)
      : config_(config),
        turn_(turn),
        replicas_(replicas),
        catalog_(catalog),
        health_(health),
        reporter_(reporter),
        writer_(writer),
        planner_(planner),
        room_(room),
        locator_(locator),
        survey_(survey) {}

  /// Proposes new replicas for lost, faulty and leaving ones, and restarts stuck creations.
  void replace_replicas();
  /// Cancels moves whose target broker is gone, faulty or out of space, or that delay a rebuild.
  void cancel_moves();
  View view() const;
  /// The partitions in which a pass has found no majority, since the last call.
  std::vector<wire::TopicPartition> take_without_majority() {
    return std::exchange(without_majority_, {});
  }
  /// Likewise, those with a replica in a critical rack.
  std::vector<wire::TopicPartition> take_exposed() { return std::exchange(exposed_, {}); }

 private:
  void watch_disks();
  void note_damage();
  Presence presence_of(BrokerId broker) const;
  bool is_failing(BrokerId broker) const;
  Uid move_replicas();
  void report_move(const wire::catalog::MoveReplica& move, const Repair* repair);
  bool is_unsafe_removal(const CatalogPartition& partition) const;
  bool cannot_catch_up(const wire::CatalogReplica& learner) const;
  void cancel_hopeless_moves();
  void make_room();
  bool is_stuck(const CatalogPartition& partition) const;
  void restart_creations(Uid next);
  void propose_restarts(
      const std::vector<std::pair<wire::TopicPartition, const CatalogPartition*>>& stuck, Uid uid);

  const BrokerConfig& config_;
  const Turn& turn_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  EventReporter& reporter_;
  CatalogWriter& writer_;
  PartitionPlanner& planner_;
  CopyAdmission& room_;
  const PartitionLocator& locator_;
  const LoadSurvey& survey_;
  Refusals refusals_;
  PlanCursor cursor_;
  std::map<uint64_t, Time> unfinished_;  ///< creation numbers, and when they were first seen
  std::map<Uid, Time> damaged_since_;
  std::map<BrokerId, Time> outlier_since_;  ///< of its disk
  std::set<BrokerId> evacuations_;          ///< reported, and the disk has not recovered since
  std::vector<wire::TopicPartition> without_majority_;
  std::vector<wire::TopicPartition> exposed_;
};

}  // namespace strandlog::broker
