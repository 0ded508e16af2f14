// Balancer: runs the pure plans of broker/balance on the controller, and starts their steps.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/balance/leader_plan.h"
#include "broker/balance/replica_plan.h"
#include "broker/common/event_reporter.h"
#include "broker/common/internal_client.h"
#include "broker/controller/catalog_writer.h"
#include "broker/controller/load_survey.h"
#include "broker/controller/refusals.h"

namespace strandlog::broker {

/// Works in rounds: survey the load, plan, and start the plan's steps until the next round. Each
/// call of tick() does a limited amount of work. A step is checked again before it starts, so a
/// stale plan does no harm. Only pauses and holds are replicated; a new controller starts afresh.
class Balancer {
 public:
  Balancer(const BrokerConfig& config, const Turn& turn, const Catalog& catalog,
           const PartitionLocator& locator, const PeerHealth& health, EventReporter& reporter,
           CatalogWriter& writer, InternalClient& client)
      : config_(config),
        turn_(turn),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        reporter_(reporter),
        writer_(writer),
        client_(client),
        survey_(config, turn, catalog, locator, health),
        term_began_(turn.now) {}

  void tick();
  void on_sizes(const wire::ReportSizesRequest& report) { survey_.on_sizes(report); }
  wire::BalanceAnswer describe() const;
  const LoadSurvey& survey() const { return survey_; }

 private:
  enum class Phase { kRunning, kSurveying, kPlanningLeaders, kPlanningReplicas };

  /// Empty if the balancer is on.
  std::string why_disabled() const;
  void watch_topics();
  void begin_round();
  void extend_holds();
  /// Finds the moves that have ended without their new replica, and backs off from their targets.
  void watch_moves();
  void end_survey();
  void end_leader_plan();
  void end_round(std::vector<BalanceStep> moves);
  std::string why_replicas_wait() const;
  ReplicaPlan::Options plan_options() const;
  void start_transfers();
  size_t transfers_per_tick() const;
  void start_moves();
  bool can_move(const BalanceStep& step, const CatalogPartition& partition) const;
  wire::BalanceAnswer::Step described(const BalanceStep& step, bool is_running) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  EventReporter& reporter_;
  CatalogWriter& writer_;
  InternalClient& client_;
  LoadSurvey survey_;
  Time term_began_;

  Phase phase_ = Phase::kRunning;
  Time next_tick_;
  Time next_round_;
  ClusterLoad load_;
  std::optional<LeaderPlan> leader_plan_;
  std::optional<ReplicaPlan> replica_plan_;

  // ---- the last round's results
  std::vector<ClusterLoad::Broker> brokers_;
  uint64_t held_ = 0;
  std::string waits_for_ = "the controller has not made its first plan yet";
  std::vector<BalanceStep> transfers_;
  size_t transfers_sent_ = 0;
  std::vector<BalanceStep> moves_;  ///< not started yet

  size_t partition_count_ = catalog_.partition_count();
  Time topics_settle_;      ///< balance.delay after the last change of that count
  Time transfers_overdue_;  ///< they then start even if it keeps changing

  Time rests_until_;  ///< after a round without work, unless the brokers or the catalog change
  std::optional<Index>
      surveyed_;  ///< the catalog at the last survey, while the brokers are the same
  Index last_proposal_;
  bool is_moving_ = false;  ///< the last plan had moves, or some of them still run
  /// The last plan ended a run. The next one may move the replicas that this run has placed.
  bool has_just_finished_ = false;
  /// A run has evened out bytes, and no round has been idle since.
  bool follows_run_for_bytes_ = false;
  Time evens_bytes_again_;
  /// The replicas that this run has placed. Sizes change under a run, and it must still end.
  std::set<std::pair<wire::TopicPartition, BrokerId>> placed_;
  std::map<Uid, BalanceStep> running_;  ///< by the new replica
  Refusals failures_;
  uint64_t moves_started_ = 0;
  uint64_t bytes_started_ = 0;
};

}  // namespace strandlog::broker
