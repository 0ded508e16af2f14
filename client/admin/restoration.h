// Restoration: which replicas are on their way or should be, as metadata tells it.
#pragma once

#include <vector>

#include "strandlog/admin.h"
#include "wire/messages.h"

namespace strandlog::client {

struct KnownMove {
  wire::TopicPartition where;
  BrokerId leader;  ///< of the partition, who knows how far the learner is; 0: none known
  Uid learner;      ///< 0: nobody comes, or not yet
  MoveDescription shown;
};

/// Moves under way, and for each other replica that is not in its place why nothing takes it. Pure.
std::vector<KnownMove> moves_of(const wire::MetadataAnswer& metadata);

/// The catalog's own group, listed like a topic.
constexpr const char* kCatalogTopic = "__catalog";
/// All topics and the catalog's own group. `complete`: from a broker that knows them all.
wire::MetadataRequest about_everything(bool complete);

/// Brokers that are heard from.
bool is_alive(const wire::MetadataAnswer& metadata, BrokerId broker);
/// Its replica is there and in service.
bool is_whole(const wire::MetadataAnswer& metadata, const wire::MetadataAnswer::Replica& replica);
/// Enough of them to elect a leader.
bool has_majority(const wire::MetadataAnswer& metadata,
                  const wire::MetadataAnswer::Partition& partition);
wire::Wanted wanted(const wire::MetadataAnswer& metadata, BrokerId broker);

}  // namespace strandlog::client
