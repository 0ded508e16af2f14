// ControlPlane: connects the parts that follow, carry out and lead the catalog.
#pragma once

#include <optional>
#include <utility>

#include "broker/cluster/catalog_server.h"
#include "broker/cluster/floor_gate.h"
#include "broker/cluster/founding.h"
#include "broker/cluster/group_changes.h"
#include "broker/cluster/size_reporter.h"
#include "broker/cluster/survivor_recovery.h"
#include "broker/controller/controller.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// Every broker follows the catalog and reports its replicas to the controller. While the broker
/// leads the catalog, it also has a Controller. This class owns those parts and routes events to
/// them; it makes no decision itself.
class ControlPlane : private CatalogFollower::Observer {
 public:
  explicit ControlPlane(const ShardContext& context);

  /// Opens the local replicas and begins with the catalog, once, when `founding` has completed.
  void join_if_founded(Founding& founding);
  void begin(const wire::FoundingDocument& document);
  CatalogFollower& follower() { return follower_; }
  const CatalogFollower& follower() const { return follower_; }
  FloorGate& floor_gate() { return floor_gate_; }
  const FloorGate& floor_gate() const { return floor_gate_; }
  /// The reachable controller, or null.
  const wire::LeaderNotice* leader() const {
    return follower_.begun() ? locator_.leader_of(follower_.group()) : nullptr;
  }
  void tick();
  /// tick() has work to do at once.
  bool has_work() const { return lifecycle_.has_waiting(); }
  /// Partitions that need a new replica, for which no broker has room. Only the controller knows.
  size_t partitions_without_room() const {
    return controller_ ? controller_->partitions_without_room() : 0;
  }

  // ---- the local replica of the catalog
  void advanced() { follower_.advanced(); }
  void on_read(const store::ReadDone& event);
  void on_read_index(const raft::ReadReady& ready);
  void lost_leadership();

  // ---- other brokers
  /// What to tell them; see CatalogRecovery.
  wire::CatalogReport report() const { return recovery_.report(leader() != nullptr); }
  void observe(const wire::PeerMessage& message) { recovery_.observe(message); }
  /// A peer may have applied more of the catalog.
  void on_peer_progress();
  /// The report was sent after `said_after` on this broker's clock.
  void on_registration(const wire::RegisterReport& report, Time said_after);
  void on_report(const wire::ReplicaReport& report);
  void on_members(const wire::GroupMembers& members);
  void on_fetch(BrokerId from, const wire::CatalogFetch& fetch) { server_.on_fetch(from, fetch); }
  void on_survivor(const wire::SurvivorReport& report);
  /// See RepairSupervisor::releases_stale(). False on any other broker than the controller.
  bool can_spare(BrokerId broker, const StoreId& store, bool is_doubled);
  /// See RepairSupervisor::lets_resume(). Likewise.
  bool lets_resume(BrokerId broker, const StoreId& store);
  const StoreClaims& claims() const { return claims_; }
  /// Without regard to a pause.
  bool are_repairs_enabled() const { return context_.config.repairs_enabled; }

  // ---- clients; any other broker than the controller responds with kNotLeader or kNoLeader
  template <class Request>
  void change_topic(const ReplyTo& to, const Request& request, uint32_t deadline_ms) {
    if (Controller* active = controller_for(to)) active->topics().handle(to, request, deadline_ms);
  }
  template <class Request>
  void operate(const ReplyTo& to, const Request& request, uint32_t deadline_ms) {
    if (Controller* active = controller_for(to))
      active->operations().handle(to, request, deadline_ms);
  }
  void balance(const ReplyTo& to, const wire::BalanceRequest& request, uint32_t deadline_ms);
  void report_sizes(const ReplyTo& to, const wire::ReportSizesRequest& request);
  /// Asks the controller to keep the balancer away from a partition after a manual transfer.
  void hold(const wire::TopicPartition& where);
  /// One attempt to reach the controller. The client repeats its trim until the log starts there.
  void set_log_starts(wire::SetLogStartRequest starts);
  /// The catalog itself can be recovered without a controller.
  void force_recovery(const ReplyTo& to, const wire::WriteOffRequest& request,
                      uint32_t deadline_ms);
  /// See ConfirmedReads::wait(). Requires follower().leads().
  void when_current(const ReplyTo& to, uint32_t deadline_ms, ConfirmedReads::Then then,
                    ConfirmedReads::Otherwise otherwise = {});

 private:
  /// Null unless this broker leads the catalog.
  Controller* controller();
  /// Like controller(), and fails the request if the result is null.
  Controller* controller_for(const ReplyTo& to);
  /// Null unless this broker is the controller, and knows the whole log.
  RepairSupervisor* repairs();
  void on_command(const wire::catalog::Command& command) override;
  void on_catalog_changed() override;
  void follow_controller();
  void send_reports();

  const ShardContext context_;
  const Self& self_;
  const Turn& turn_;
  BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  Catalog& catalog_;
  const PartitionLocator& locator_;
  FloorGate floor_gate_{context_};
  DutyTimer duty_;
  CatalogFollower follower_;
  CatalogServer server_;
  ReplicaLifecycle lifecycle_;
  GroupChanges changes_;
  SurvivorRecovery survivors_;
  StoreClaims claims_;
  CatalogRecovery recovery_;
  SizeReporter sizes_{replicas_};
  std::optional<Controller> controller_;
  bool needs_reconcile_ = false;  ///< the catalog was loaded, and not carried out yet
  Time next_tidying_;
  uint64_t replacements_seen_ = 0;
};

}  // namespace strandlog::broker
