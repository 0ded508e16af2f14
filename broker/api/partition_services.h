// PartitionServices: the parts that serve and maintain the records of partitions.
#pragma once

#include "broker/api/append_queue.h"
#include "broker/compaction/compactor.h"
#include "broker/keys/key_lookups.h"
#include "broker/keys/placement_changes.h"
#include "broker/log/remote_reader.h"
#include "broker/partition/deletion_times.h"
#include "broker/partition/fetch.h"
#include "broker/partition/list_offsets.h"
#include "broker/partition/produce.h"
#include "broker/partition/record_counts.h"
#include "broker/partition/retention.h"
#include "broker/partition/time_lookups.h"
#include "broker/queue/queues.h"
#include "broker/space/eraser.h"
#include "broker/view/service.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// Per thread. A new part needs a member here, and a line in each method whose call it needs.
struct PartitionServices : Service {
  /// Without a `worker`, compaction scans on the event loop. Without a `pool`, so does Produce.
  PartitionServices(const ShardContext& context, SpaceAccount& space, Worker* worker, JobPool* pool,
                    store::ObjectStore* objects);

  void on_read(const store::ReadDone& event) override;
  void tick() override;
  void poll() override;
  void on_event(const ReplicaEvent& event, const Replica* replica) override;
  void run() override;
  void resume() override;
  void expire() override;
  Time next_deadline() const override;

  ProducerIds producer_ids;
  RemoteReader remote;
  PartitionLog log;
  KeyContext key_context;
  KeyIndexes keys;
  KeyLookups key_lookups;
  PlacementChanges placement_changes;
  Produce produce;
  AppendQueue appends;
  Fetch fetch;
  ListOffsets list_offsets;
  TimeIndex time_index;
  TimeLookups time_lookups;
  RecordCounts record_counts;
  Retention retention;
  DeletionTimes deletion_times;
  Compactor compactor;
  Eraser eraser;
  std::unique_ptr<Queues> queues;
};

}  // namespace strandlog::broker
