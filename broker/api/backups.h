// Backups: the parts that archive partitions, create restore points and restore them (ADR 57).
#pragma once

#include <memory>

#include "broker/view/service.h"
#include "broker/view/shard_context.h"

namespace strandlog::store {
class ObjectStore;
}

namespace strandlog::broker {

class CoordinatorLogs;
class PartitionLog;
class TransactionCoordinator;

class Backups : public Service {
 public:
  /// `objects` may be null. Nobody may poll it once this object is destroyed.
  static std::unique_ptr<Backups> create(const ShardContext& context, store::ObjectStore* objects,
                                         PartitionLog& partitions, CoordinatorLogs& logs,
                                         TransactionCoordinator& transactions);

  virtual void handle(const ReplyTo& to, wire::BackupRequest request) = 0;
  virtual void handle(const ReplyTo& to, wire::BackupStepRequest request) = 0;
  /// An operator's abort of a transaction in some partitions.
  virtual void handle(const ReplyTo& to, wire::WriteMarkersRequest request) = 0;
};

}  // namespace strandlog::broker
