#include "broker/balance/cluster_load.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {

void ClusterLoad::add_broker(Broker broker) {
  const auto same_rack =
      broker.rack.empty() ? brokers.end() : std::ranges::find(brokers, broker.rack, &Broker::rack);
  broker.rack_number = static_cast<uint32_t>(same_rack - brokers.begin());
  brokers.push_back(std::move(broker));
}

void ClusterLoad::add_partition(Partition partition, std::span<const uint32_t> replica_brokers) {
  partition.first_replica = static_cast<uint32_t>(replicas.size());
  partition.replica_count = static_cast<uint32_t>(replica_brokers.size());
  for (const uint32_t broker : replica_brokers) {
    replicas.push_back(broker);
    ++brokers[broker].replicas;
    brokers[broker].bytes += partition.bytes;
  }
  if (partition.leader != kNone) ++brokers[partition.leader].leaders;
  partitions.push_back(partition);
}

uint32_t ClusterLoad::position_of(BrokerId id) const {
  const auto found = std::ranges::lower_bound(brokers, id, {}, &Broker::id);
  if (found == brokers.end() || found->id != id) return kNone;
  return static_cast<uint32_t>(found - brokers.begin());
}

}  // namespace strandlog::broker
