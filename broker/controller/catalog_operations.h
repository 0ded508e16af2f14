// OperatorRequests: the controller's handler for draining, moving and forced recovery.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/controller/catalog_writer.h"
#include "broker/controller/confirmed_reads.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Checks each request against a quorum-confirmed catalog, and responds when its command has been
/// applied. At most 1000 requests wait.
class OperatorRequests {
 public:
  OperatorRequests(const BrokerConfig& config, const Turn& turn, const Catalog& catalog,
                   const PeerHealth& health, CatalogWriter& writer, ConfirmedReads& confirmed,
                   EventReporter& reporter)
      : config_(config),
        turn_(turn),
        catalog_(catalog),
        health_(health),
        writer_(writer),
        confirmed_(confirmed),
        reporter_(reporter) {}

  /// Takes each request that has a plan_for(). Requires that this broker leads the catalog.
  template <class Request>
  void handle(const ReplyTo& to, const Request& request, uint32_t deadline_ms) {
    operate(to, deadline_ms, [this, request] { return plan_for(request); });
  }
  /// Responds to the request that waited for this applied command.
  void settle_operation(const wire::catalog::Command& command);
  void expire_operations();
  /// The term has ended.
  void fail_requests(const wire::WireError& moved);

 private:
  struct Operation {
    ReplyTo to;
    Time deadline;
  };
  /// The command to propose; nothing if no change is needed, or for a dry run.
  using Planned = Result<std::optional<wire::catalog::Command>>;

  void operate(const ReplyTo& to, uint32_t deadline_ms, std::function<Planned()> plan);
  Planned plan_for(const wire::WantBrokerRequest& request) const;
  Planned plan_for(const wire::MoveReplicaRequest& request) const;
  Planned plan_for(const wire::CancelMoveRequest& request) const;
  Planned plan_for(const wire::WriteOffRequest& request) const;
  Planned plan_for(const wire::SetLogStartRequest& request) const;
  Planned plan_for(const wire::ReassignRequest& request) const;
  Planned plan_for(const wire::BalanceRequest& request) const;
  Planned plan_for(const wire::RepairRequest& request) const;
  Planned plan_invitation(BrokerId broker) const;
  Planned plan_for(const wire::AlterAccessRequest& request) const;
  Planned plan_for(const wire::ChangeConfigs& request) const;
  Planned plan_for(const wire::RestoreState& request) const;
  Planned plan_for(const wire::ReportKeyChecks& request) const;
  /// Below feature level 24, it proposes all rows but the last itself.
  Planned plan_for(const wire::ChangeLink& request);
  /// For a manual change now.
  int64_t held_until_ms() const;
  Result<void> may_leave(BrokerId broker) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  CatalogWriter& writer_;
  ConfirmedReads& confirmed_;
  EventReporter& reporter_;
  Index last_link_entry_;
  std::map<Index, Operation> operations_;  ///< by the index of the command
};

}  // namespace strandlog::broker
