#include "broker/api/coordinators.h"

#include "broker/api/partition_services.h"

namespace strandlog::broker {

Coordinators::Coordinators(const ShardContext& context, PartitionServices& partitions,
                           store::ObjectStore* objects, SourceNetwork* sources)
    : logs(context),
      sweeper(context, logs),
      groups(context.config, context.turn, context.random, context.replicas, context.catalog, logs,
             context.metrics, context.reporter.conditions()),
      transactions(context.config, context.turn, context.catalog, logs, partitions.producer_ids,
                   context.router, context.metrics, context.reporter),
      transaction_gate(context.config, context.turn, context.catalog, context.locator,
                       partitions.appends, partitions.produce, groups, context.router),
      queues(context, logs),
      backups(Backups::create(context, objects, partitions.log, logs, transactions)),
      links(Links::create(context, sources)) {}

void Coordinators::on_read(const store::ReadDone& event) { logs.on_read(event); }

void Coordinators::tick() {
  transactions.tick();
  queues.tick();
  sweeper.tick();
}

void Coordinators::poll() {
  logs.tick();
  groups.tick();
}

void Coordinators::on_event(const ReplicaEvent& event, const Replica* replica) {
  using Kind = ReplicaEvent::Kind;
  const bool has_advanced = event.kind == Kind::kCommitted || event.kind == Kind::kDurable;
  if (has_advanced && replica) logs.advanced(*replica);
  if (event.kind == Kind::kLostLeadership) logs.lost_leadership(event.uid);
  if (event.kind == Kind::kReadReady) groups.on_read_index(event.read);
}

Time Coordinators::next_deadline() const {
  return transactions.is_ready() || transaction_gate.is_ready() ? Time{} : Time{INT64_MAX};
}

void Coordinators::resume() {
  transactions.run();
  transaction_gate.run();
}

}  // namespace strandlog::broker
