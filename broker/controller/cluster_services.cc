#include "broker/controller/cluster_services.h"

#include "broker/catalog/replication_throttle.h"
#include "broker/common/counters.h"

namespace strandlog::broker {

ClusterServices::ClusterServices(const ShardContext& context)
    : copy_guard(context.self.address.broker, context.replicas, context.catalog),
      founding(context.self, context.turn, context.broker_state, context.store, context.random,
               context.reporter),
      control(context),
      announcer(context.self, context.turn, context.replicas, context.peers, context.leaders),
      policy(context.self, context.turn, context.broker_state, context.replicas, context.catalog,
             context.health),
      transfers(context.config, context.self, context.turn, context.replicas, context.catalog,
                context.locator, context.health),
      machine(context.config, context.self, context.turn, context.store, context.replicas,
              context.peers, context.health, context.metrics, context.reporter, policy),
      expiry(context, founding),
      context_(context) {
  context.replicas.set_throttle([&context](const store::ReplicaSpec& spec, BrokerId follower) {
    return replication_throttle(context.catalog, {spec.topic, spec.partition}, context.config.id,
                                follower);
  });
}

void ClusterServices::on_read(const store::ReadDone& event) { control.on_read(event); }

void ClusterServices::tick() {
  machine.watch_clock();
  expiry.tick();
  watch_copy();
  if (context_.catalog.wanted(context_.self.address.broker) != wire::Wanted::kActive ||
      !context_.broker_state.unsupported_entry.empty()) {
    policy.drain();
  }
  if (machine.is_full()) policy.give_way_to_space();
  transfers.tick();
}

void ClusterServices::watch_copy() {
  if (copy_guard.held() == 0) return;
  copy_guard.tick();
  if (copy_guard.held() == 0) context_.reporter.tell(events::kCopyVerified, {});
}

void ClusterServices::poll() {
  machine.watch_disk();
  if (context_.broker_state.is_stopping) policy.hand_over();
  control.tick();
}

// The next step waits for the clock, which stands still within an iteration.
Time ClusterServices::next_deadline() const {
  const bool has_work = control.has_work() && context_.broker_state.outcast.empty();
  return has_work ? context_.turn.now.plus_ms(1) : Time{INT64_MAX};
}

void ClusterServices::on_event(const ReplicaEvent& event, const Replica* replica) {
  using Kind = ReplicaEvent::Kind;
  const bool is_catalog =
      control.follower().begun() && replica && replica->spec.group == control.follower().group();
  switch (event.kind) {
    case Kind::kCommitted:
    case Kind::kDurable:
      if (is_catalog) control.advanced();
      break;
    case Kind::kLeads:
      ++context_.metrics.counters[counter_name("elections_won_total")];
      if (replica && machine.is_stalled()) policy.resign_for_faster_disks(*replica);
      announcer.announce_leader(event.uid);
      break;
    case Kind::kLostLeadership:
      if (is_catalog) control.lost_leadership();
      announcer.announce_leader(event.uid);
      break;
    case Kind::kLeaderChanged:
    case Kind::kInSyncChanged:
      announcer.announce_leader(event.uid);
      break;
    case Kind::kReadReady:
      control.on_read_index(event.read);
      break;
  }
}

}  // namespace strandlog::broker
