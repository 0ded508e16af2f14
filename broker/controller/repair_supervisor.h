// RepairSupervisor: the controller's automatic repairs that do not begin with a replica move.
#pragma once

#include <map>
#include <set>

#include "broker/controller/replica_supervisor.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// It also raises the conditions for what stays manual. Lives for one term.
class RepairSupervisor {
 public:
  RepairSupervisor(const ShardContext& context, CatalogWriter& writer, ReplicaSupervisor& replicas,
                   const LoadSurvey& survey)
      : config_(context.config),
        turn_(context.turn),
        catalog_(context.catalog),
        health_(context.health),
        reporter_(context.reporter),
        writer_(writer),
        replicas_(replicas),
        survey_(survey) {}

  /// Call it once a second, after ReplicaSupervisor::replace_replicas().
  void tick();
  void on_survivor(const wire::SurvivorReport& report);
  /// Whether a stale store may be quarantined. Its broker must be unreachable; with `is_doubled`,
  /// for `replace.after`.
  bool releases_stale(BrokerId broker, const StoreId& store, bool is_doubled);
  /// Whether a store may take its broker ID back from the one that displaced it.
  bool lets_resume(BrokerId broker, const StoreId& store);

 private:
  void adjust_factors();
  void watch_racks();
  void watch_lost_majorities();
  void watch_failing_disks();
  void watch_unstable_brokers();
  /// It has been unreachable for `replace.after` without a break.
  bool has_long_outage(BrokerId broker) const;
  std::string advice_for(const wire::TopicPartition& where, const View& view) const;
  void report_once(BrokerId broker, const StoreId& store, const Repair& repair);

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  EventReporter& reporter_;
  CatalogWriter& writer_;
  ReplicaSupervisor& replicas_;
  const LoadSurvey& survey_;
  std::set<wire::TopicPartition> stranded_;
  std::set<wire::TopicPartition> exposed_;
  std::map<BrokerId, StoreId> reported_;
  Time next_resume_check_;
};

}  // namespace strandlog::broker
