#include "broker/controller/controller.h"

#include "broker/catalog/internal_replicas.h"
#include "broker/controller/deleted_topics.h"
#include "broker/view/lifetime_view.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kSuperviseMs = 1000;
}  // namespace

Controller::Controller(const ShardContext& context, DutyTimer& duty,
                       const CatalogFollower& follower, const ReplicaLifecycle& lifecycle,
                       StoreClaims& claims, CatalogRecovery& recovery, const FloorGate& floor_gate)
    : config_(context.config),
      self_(context.self),
      turn_(context.turn),
      catalog_(context.catalog),
      health_(context.health),
      follower_(follower),
      lifecycle_(lifecycle),
      claims_(claims),
      recovery_(recovery),
      writer_(context, follower),
      confirmed_(context.turn, context.replicas, context.catalog, context.locator),
      balancer_(context.config, context.turn, context.catalog, context.locator, context.health,
                context.reporter, writer_, context.client),
      planner_(context.config, context.random, context.catalog, context.health, context.locator,
               balancer_.survey(), context.reporter.conditions()),
      topics_(context.config, context.turn, context.random, context.catalog, context.leaders,
              context.health, duty, writer_, confirmed_, planner_),
      operations_(context.config, context.turn, context.catalog, context.health, writer_,
                  confirmed_, context.reporter),
      registry_(context.self, context.replicas, context.catalog, context.health, context.reporter,
                writer_, floor_gate),
      room_(context.turn, context.catalog, context.health, balancer_.survey(), context.reporter),
      supervisor_(context.config, context.turn, context.replicas, context.catalog, context.health,
                  context.reporter, writer_, planner_, room_, context.locator, balancer_.survey()),
      repairs_(context, writer_, supervisor_, balancer_.survey()) {}

void Controller::lead() {
  writer_.expire();
  if (!writer_.replica().group->committed_in_term() || follower_.is_stopped()) return;
  if (!catalog_.founding()) {
    writer_.propose_once("found", wire::catalog::Found{follower_.document()});
    return;
  }
  const wire::RegisterReport own{self_.address, self_.boot_epoch, self_.software};
  if (claims_.accept(own, turn_.now)) on_registration(own);
  // A recovery of the catalog ends at the level at which it began.
  recovery_.tell_what_is_written_off(writer_);
  registry_.raise_feature_level();
  if (writer_.is_below_floor()) return;
  for (const auto& report : unstored_lifetimes(config_, catalog_, health_))
    writer_.propose_once("lifetimes " + std::to_string(report.broker.value), report);
  for (const auto& report : lifecycle_.open_reports()) on_report(report);
  // Moves take the next uids before topics do, because a topic that loses them is replanned at
  // once.
  if (turn_.now >= next_supervision_) {
    next_supervision_ = turn_.now.plus_ms(kSuperviseMs);
    if (auto items = plan_groups_growth(catalog_, turn_.wall_ms); !items.empty())
      writer_.propose_once("grow groups", wire::catalog::Reassign{std::move(items), 0});
    supervisor_.replace_replicas();
    repairs_.tick();
    registry_.forget_brokers();
    supervisor_.cancel_moves();
    for (const auto& purge : plan_purges(config_, catalog_, health_, lifecycle_))
      writer_.propose_once("purge " + std::to_string(purge.deletion.value), purge);
  } else {
    balancer_.tick();  // not together with the supervisor: both would propose the same uids
  }
  topics_.next_topic_change();
}

void Controller::on_registration(const wire::RegisterReport& report) {
  if (!follower_.is_stopped()) registry_.on_registration(report);
}

void Controller::on_report(const wire::ReplicaReport& report) {
  std::string key =
      (report.destroyed ? "destroyed " : "created ") + std::to_string(report.uid.value);
  if (report.destroyed) {
    writer_.propose_once(key, wire::catalog::ReplicaDestroyed{report.uid, report.store});
  } else {
    writer_.propose_once(key,
                         wire::catalog::ReplicaCreated{report.uid, report.store, report.creation});
  }
}

void Controller::on_members(const wire::GroupMembers& members) {
  const CatalogPartition* partition = catalog_.partition(members.where);
  if (!partition || members.configuration < partition->configuration) return;
  bool news = members.configuration > partition->configuration || members.without != Uid{} ||
              members.reached > partition->offset_floor ||
              partition->written_off.contains(CatalogPartition::kMissingEntries);
  if (!news) return;
  writer_.propose_once(
      "members " + members.where.topic.text() + " " + std::to_string(members.where.partition) +
          " " + std::to_string(members.configuration.value) + " " +
          std::to_string(members.without.value) + " " + std::to_string(members.reached.value),
      members);
}

RepairSupervisor* Controller::repairs() {
  return writer_.replica().group->committed_in_term() && !writer_.is_below_floor() ? &repairs_
                                                                                   : nullptr;
}

void Controller::on_command(const wire::catalog::Command& command) {
  operations_.settle_operation(command);
  topics_.settle_requests(command);
}

void Controller::expire_requests() {
  topics_.expire();
  operations_.expire_operations();
}

void Controller::end_term() {
  // The next controller may still commit what this one proposed.
  const wire::WireError moved{
      Code::kStale, "the controller changed: the request may or may not have been applied", {}, {}};
  confirmed_.refuse_all();
  topics_.fail_requests(moved);
  operations_.fail_requests(moved);
}

void Controller::shorten_log() {
  if (!writer_.leads()) return;            // a proposal may have found the replica faulty
  if (catalog_.awaits_recovery()) return;  // its log shows whether a restore point is newer
  if (writer_.replica().group->committed_in_term() && catalog_.founding() &&
      !follower_.is_stopped() && !writer_.is_below_floor())
    writer_.shorten_log(catalog_.applied());
}

}  // namespace strandlog::broker
