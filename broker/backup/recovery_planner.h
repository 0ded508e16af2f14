// RecoveryPlanner: gathers the facts for the plan of a forced recovery.
#pragma once

#include "broker/backup/recovery_sources.h"

namespace strandlog::broker {

/// It needs no controller. One plan is made at a time, and may take longer than a request.
class RecoveryPlanner {
 public:
  explicit RecoveryPlanner(BackupContext& context) : context_(context) {}

  /// The caller repeats its request while the response has no plan.
  Async<wire::AnswerBody> serve(wire::BackupRequest request);
  /// Drops a plan that nobody waits for. Call it before the scheduler runs.
  void run();

 private:
  using Plan = wire::BackupAnswer::Plan;

  Async<Plan> make_plan(bool uses_archive);
  Async<> add_later_uploads(const Catalog& catalog, const RecoveryPoint& point,
                            RecoveryFacts& facts);
  Async<> add_offsets_of_logs(const Catalog& catalog, const RecoveryPoint* point,
                              RecoveryFacts& facts);

  BackupContext& context_;
  std::optional<Async<Plan>> planning_;
  bool uses_archive_ = false;
  Time asked_at_;
};

}  // namespace strandlog::broker
