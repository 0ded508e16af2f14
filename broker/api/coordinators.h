// Coordinators: the parts that keep their state in the logs of __groups.
#pragma once

#include "broker/api/backups.h"
#include "broker/api/links.h"
#include "broker/api/transaction_gate.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/offset_sweeper.h"
#include "broker/coordinator/queue_coordinator.h"
#include "broker/coordinator/transaction_coordinator.h"
#include "broker/view/service.h"

namespace strandlog::broker {

struct PartitionServices;

/// Per thread.
struct Coordinators : Service {
  Coordinators(const ShardContext& context, PartitionServices& partitions,
               store::ObjectStore* objects, SourceNetwork* sources);

  void on_read(const store::ReadDone& event) override;
  void tick() override;
  void poll() override;
  void on_event(const ReplicaEvent& event, const Replica* replica) override;
  void resume() override;
  Time next_deadline() const override;

  CoordinatorLogs logs;
  OffsetSweeper sweeper;
  Groups groups;
  TransactionCoordinator transactions;
  TransactionGate transaction_gate;
  QueueCoordinator queues;
  /// A Service of its own, which needs the coordinators for its restore points.
  std::unique_ptr<Backups> backups;
  /// Likewise, for the offsets that it copies.
  std::unique_ptr<Links> links;
};

}  // namespace strandlog::broker
