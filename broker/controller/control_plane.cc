#include "broker/controller/control_plane.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/version.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kTidyMs = 1000;
}  // namespace

ControlPlane::ControlPlane(const ShardContext& context)
    : context_(context),
      self_(context.self),
      turn_(context.turn),
      broker_state_(context.broker_state),
      store_(context.store),
      replicas_(context.replicas),
      peers_(context.peers),
      catalog_(context.catalog),
      locator_(context.locator),
      follower_(self_, turn_, broker_state_, store_, context.state_store, replicas_, peers_,
                catalog_, context.metrics, context.reporter, duty_, *this),
      server_(turn_, store_, replicas_, peers_, follower_),
      lifecycle_(context.config, self_, turn_, store_, replicas_, peers_, catalog_, context.leaders,
                 follower_, duty_, context.reporter.conditions()),
      changes_(replicas_, catalog_, context.health, context.reporter.conditions()),
      survivors_(broker_state_, replicas_, catalog_, context.health, context.reporter),
      claims_(turn_, catalog_),
      recovery_(self_, turn_, replicas_, catalog_, context.health, context.reporter, follower_,
                claims_, context.peers, store_) {}

void ControlPlane::join_if_founded(Founding& founding) {
  if (!founding.take_founded()) return;
  broker_state_.waits_until = {};  // that wait concerned another cluster, or none
  for (const auto& [uid, state] : store_.replicas()) {
    if (state.life == store::Life::kDead || replicas_.find(uid)) continue;
    replicas_.open(uid, state.life == store::Life::kLive);  // the bootstrap created it
    // A new catalog has no leader to wait for.
    if (founding.document()->founders.front().catalog_uid == uid) replicas_.campaign_first(uid);
  }
  begin(*founding.document());
  for (const auto& founder : founding.document()->founders) {
    if (founder.address.broker != self_.address.broker) peers_.meet(founder.address);
  }
}

void ControlPlane::begin(const wire::FoundingDocument& document) {
  follower_.begin(document);
  floor_gate_.begin_listening();
  floor_gate_.update();
  needs_reconcile_ = true;
}

Controller* ControlPlane::controller() {
  if (!follower_.leads()) return nullptr;
  if (!controller_)
    controller_.emplace(context_, duty_, follower_, lifecycle_, claims_, recovery_, floor_gate_);
  return &*controller_;
}

Controller* ControlPlane::controller_for(const ReplyTo& to) {
  Controller* active = controller();
  if (!active) to.fail(locator_.not_leader(follower_.group(), "the catalog"));
  return active;
}

void ControlPlane::lost_leadership() {
  if (controller_) controller_->end_term();
  controller_.reset();
}

void ControlPlane::tick() {
  if (!follower_.begun()) return;
  if (std::exchange(needs_reconcile_, false)) lifecycle_.reconcile();
  lifecycle_.tick();
  recovery_.tick();
  if (!follower_.leads()) lost_leadership();  // a closed replica sends no event
  if (controller_) controller_->confirmed_reads().expire();
  if (controller_) controller_->shorten_log();
  if (!duty_.take(turn_.now)) return;
  follower_.retry();
  if (Controller* active = controller()) active->lead();
  follow_controller();
  if (!floor_gate_.is_closed()) send_reports();
  if (controller_) controller_->expire_requests();
}

void ControlPlane::follow_controller() {
  // A removed replica may wait for its group forever, so every broker fetches from time to time.
  const bool tidies = turn_.now >= next_tidying_;
  const bool fetches = follower_.needs_fetch() || tidies;
  if (tidies) {
    next_tidying_ = turn_.now.plus_ms(kTidyMs);
    follower_.flush();
  }
  const wire::LeaderNotice* notice = leader();
  if (fetches && notice && notice->broker != self_.address.broker)
    follower_.fetch_from(notice->broker);
}

void ControlPlane::send_reports() {
  std::vector<wire::GroupMembers> members = changes_.step();
  for (auto& one : changes_.tidy(turn_.now)) members.push_back(std::move(one));
  const std::vector<wire::SurvivorReport> survivors = survivors_.tick(turn_.now);
  const wire::LeaderNotice* notice = leader();
  if (!notice) return;
  sizes_.tick(turn_.now, catalog_.shared_version(), context_.router);
  if (notice->broker == self_.address.broker) {
    for (const auto& one : members) on_members(one);
    for (const auto& one : survivors) on_survivor(one);
    return;
  }
  for (const auto& report : lifecycle_.open_reports()) peers_.report(notice->broker, report);
  for (auto& one : members) peers_.members(notice->broker, std::move(one));
  for (const auto& one : survivors) peers_.survivor(notice->broker, one);
}

void ControlPlane::on_command(const wire::catalog::Command& command) {
  if (controller_) controller_->on_command(command);
  if (wire::catalog::deleted_by(command)) peers_.speak_now();  // the controller waits to hear it
  if (std::holds_alternative<wire::catalog::WriteOff>(command)) {
    next_tidying_ = turn_.now;
    changes_.hurry();
  }
  if (std::holds_alternative<wire::catalog::BarReplica>(command)) survivors_.hurry();
  // Reports become commands one at a time. The next run finds those that are still open.
  if (std::holds_alternative<wire::catalog::ReplicaCreated>(command) ||
      std::holds_alternative<wire::catalog::Found>(command)) {
    duty_.wake();
  }
}

void ControlPlane::on_peer_progress() {
  if (controller_) controller_->settle_deletions();
}

void ControlPlane::on_catalog_changed() {
  floor_gate_.update();
  if (controller_) controller_->confirmed_reads().applied();
  // A snapshot or a reset may have removed rows without naming them.
  if (std::exchange(replacements_seen_, follower_.replacements()) != follower_.replacements()) {
    needs_reconcile_ = true;
  }
  if (std::exchange(needs_reconcile_, false)) return lifecycle_.reconcile();
  lifecycle_.reconcile(catalog_.changes());
}

void ControlPlane::on_read(const store::ReadDone& event) {
  follower_.on_read(event);
  server_.on_read(event);
}

void ControlPlane::on_read_index(const raft::ReadReady& ready) {
  if (controller_) controller_->confirmed_reads().on_read_index(ready);
}

void ControlPlane::on_registration(const wire::RegisterReport& report, Time said_after) {
  if (!claims_.accept(report, said_after)) return;
  if (Controller* active = controller()) active->on_registration(report);
}

void ControlPlane::on_report(const wire::ReplicaReport& report) {
  if (Controller* active = controller()) active->on_report(report);
}

void ControlPlane::on_members(const wire::GroupMembers& members) {
  if (Controller* active = controller()) active->on_members(members);
}

RepairSupervisor* ControlPlane::repairs() {
  Controller* active = controller();
  return active ? active->repairs() : nullptr;
}

void ControlPlane::on_survivor(const wire::SurvivorReport& report) {
  if (RepairSupervisor* active = repairs()) active->on_survivor(report);
}

bool ControlPlane::can_spare(BrokerId broker, const StoreId& store, bool is_doubled) {
  RepairSupervisor* active = repairs();
  return active && active->releases_stale(broker, store, is_doubled);
}

bool ControlPlane::lets_resume(BrokerId broker, const StoreId& store) {
  RepairSupervisor* active = repairs();
  return active && active->lets_resume(broker, store);
}

void ControlPlane::force_recovery(const ReplyTo& to, const wire::WriteOffRequest& request,
                                  uint32_t deadline_ms) {
  if (request.where != kCatalogPartition || !follower_.begun() || leader() != nullptr)
    return operate(to, request, deadline_ms);
  wire::WriteOffRequest own = request;
  // After a crash, the tables may lack the level that the data directory has reached.
  if (std::max(catalog_.feature_level(), context_.config.directory_level) < kLevelSalvage)
    own.forced.reset();
  const bool is_from_survivor = to.principal.kind == Principal::Kind::kBroker;
  // The election needs all survivors, and the command may not know them, or may die.
  for (const wire::CatalogReplica& survivor : recovery_.write_off_catalog(to, own)) {
    if (!is_from_survivor && survivor.broker != self_.address.broker)
      context_.client.send({survivor.broker, own});
  }
}

void ControlPlane::balance(const ReplyTo& to, const wire::BalanceRequest& request,
                           uint32_t deadline_ms) {
  if (request.action != wire::BalanceRequest::Action::kDescribe)
    return operate(to, request, deadline_ms);
  if (Controller* active = controller_for(to)) to.answer(active->balancer().describe());
}

void ControlPlane::report_sizes(const ReplyTo& to, const wire::ReportSizesRequest& request) {
  Controller* active = controller_for(to);
  if (!active) return;
  active->balancer().on_sizes(request);
  to.answer(wire::DoneAnswer{});
}

void ControlPlane::hold(const wire::TopicPartition& where) {
  if (where == kCatalogPartition) return;
  (void)context_.router
      .send_to_leader(kCatalogPartition, {{}, wire::ReassignRequest{{{where}}}}, {})
      .ok();
}

void ControlPlane::set_log_starts(wire::SetLogStartRequest starts) {
  (void)context_.router.send_to_leader(kCatalogPartition, {{}, std::move(starts)}, {}).ok();
}

void ControlPlane::when_current(const ReplyTo& to, uint32_t deadline_ms, ConfirmedReads::Then then,
                                ConfirmedReads::Otherwise otherwise) {
  Controller* active = controller();
  CHECK(active);
  active->confirmed_reads().wait(to, *follower_.own(), turn_.now.plus_ms(deadline_ms),
                                 std::move(then), std::move(otherwise));
}

}  // namespace strandlog::broker
