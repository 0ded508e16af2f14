#include "broker/api/partition_services.h"

#include <algorithm>

#include "broker/coordinator/offset_records.h"

namespace strandlog::broker {

PartitionServices::PartitionServices(const ShardContext& context, SpaceAccount& space,
                                     Worker* worker, JobPool* pool, store::ObjectStore* objects)
    : producer_ids(context.self, context.catalog),
      remote(context, objects),
      log(context.config, context.turn, context.store, context.replicas, context.catalog,
          context.health, &remote),
      key_context(context, log, pool),
      keys(key_context, space),
      key_lookups(key_context, keys),
      placement_changes(context.router),
      produce(context.config, producer_ids, context.turn, context.store, context.replicas,
              context.catalog, context.locator, context.health, context.metrics,
              context.reporter.conditions(), &keys),
      appends(context.config, context.turn, context.broker_state, context.store, context.replicas,
              context.metrics, produce, pool),
      fetch(context.config, context.turn, context.store, context.replicas, context.locator, log,
            context.metrics,
            [&catalog = context.catalog](const EntryView& entry) {
              return !offset_records(catalog, entry.header, entry.body).empty();
            }),
      list_offsets(context.config, context.turn, context.store, context.replicas, context.locator,
                   log),
      time_index(context.turn, context.store, context.state_store, context.replicas),
      time_lookups(context.config, context.turn, context.replicas, context.locator, log,
                   time_index),
      record_counts(context.turn, context.replicas, context.locator, log, time_index),
      retention(context.config, context.self, context.turn, context.broker_state, context.store,
                context.replicas, context.catalog, context.locator, context.health, context.metrics,
                context.reporter),
      deletion_times(context.store, context.replicas, context.catalog, time_index,
                     retention.batch_starts()),
      compactor({context.config, context.turn, context.store, context.replicas, context.catalog,
                 context.health, space, context.metrics, context.broker_state},
                context.locator, context.reporter, worker),
      eraser(context.turn, context.store, context.replicas, context.catalog,
             context.reporter.conditions()),
      queues(Queues::create(context, log, remote.sizes, keys, pool)) {}

void PartitionServices::on_read(const store::ReadDone& event) {
  log.on_read(event);
  fetch.on_read(event);
  time_lookups.on_read(event);
  record_counts.on_read(event);
  list_offsets.on_read(event);
  compactor.on_read(event);
  retention.on_read(event);
  queues->on_read(event);
  key_context.on_read(event);
}

void PartitionServices::tick() {
  log.tick();
  time_index.tick();
  remote.cache.tick();
  remote.sizes.tick();
  eraser.tick();
  queues->tick();
  keys.tick();
}

void PartitionServices::poll() { retention.tick(); }

void PartitionServices::on_event(const ReplicaEvent& event, const Replica* replica) {
  using Kind = ReplicaEvent::Kind;
  queues->on_event(event, replica);
  keys.on_event(event);
  // kLostLeadership reaches whoever still waits at a former leader.
  const bool leads = replica && replica->leads();
  switch (event.kind) {
    case Kind::kCommitted:
      if (leads) produce.advanced(*replica);
      if (leads || !replica || replica->has_follower_reads) fetch.advanced(event.uid);
      time_index.advanced(event.uid);
      remote.sizes.advanced(event.uid);
      break;
    case Kind::kDurable:
      if (leads) produce.advanced(*replica);
      break;
    case Kind::kLeads:
      compactor.on_elected(event.uid);
      break;
    case Kind::kLostLeadership:
      produce.lost_leadership(event.uid);
      fetch.advanced(event.uid);
      break;
    case Kind::kLeaderChanged:
    case Kind::kInSyncChanged:
      break;
    case Kind::kReadReady:
      fetch.on_read_index(event.read);
      list_offsets.on_read_index(event.read);
      produce.on_read_index(event.read);
      key_context.on_read_index(event.read);
      break;
  }
}

void PartitionServices::run() {
  time_lookups.run();
  record_counts.run();
  compactor.run();
  queues->run();
}

void PartitionServices::resume() {
  for (const Uid uid : remote.cache.run()) {
    log.on_download(uid);
    fetch.advanced(uid);
    list_offsets.on_download(uid);
    time_lookups.on_download(uid);
    key_context.on_download(uid);
  }
  fetch.run();
  queues->resume();
  key_context.resume();
  keys.resume();
  key_lookups.respond();
  placement_changes.resume();
}

void PartitionServices::expire() {
  produce.expire();
  fetch.expire();
  list_offsets.expire();
  queues->expire();
}

Time PartitionServices::next_deadline() const {
  if (appends.is_ready() || time_lookups.is_ready() || record_counts.is_ready() ||
      remote.cache.is_ready())
    return Time{};
  return std::min({produce.next_deadline(), fetch.next_deadline(), list_offsets.next_deadline(),
                   compactor.next_deadline(), queues->next_deadline(), keys.next_deadline(),
                   key_context.next_deadline()});
}

}  // namespace strandlog::broker
