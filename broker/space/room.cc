#include "broker/space/room.h"

#include <algorithm>

#include "base/mutant.h"
#include "base/quantity_text.h"

namespace strandlog::broker {
namespace {

uint64_t rest_of(uint64_t whole, uint64_t taken) { return whole - std::min(whole, taken); }

// Where disk.budget serves as retention, it holds every copy at the limit, and the logs swing
// around it. A rebuild in place only gives the broker back what its own budget was limiting.
bool is_cut_by_smaller_budget(const PeerHealth& health, const CatalogPartition& partition,
                              BrokerId to) {
  const wire::SpaceReport* target = health.space(to);
  return target != nullptr && std::ranges::any_of(partition.replicas, [&](const auto& replica) {
           const wire::SpaceReport* other = health.space(replica.broker);
           return replica.broker != to && other != nullptr && other->budget != 0 &&
                  other->budget <= target->budget && other->used >= other->budget / 10 * 9;
         });
}

}  // namespace

uint64_t capacity_of(const wire::SpaceReport& space) {
  const uint64_t disk = space.used + space.disk_room;
  return space.budget == 0 ? disk : std::min(disk, space.budget);
}

uint64_t room_for(const wire::SpaceReport& space, SpacePurpose purpose) {
  const uint64_t on_disk = rest_of(space.disk_room, space.for_copies + space.for_compaction);
  if (purpose == SpacePurpose::kCompaction || purpose == SpacePurpose::kRepair ||
      is_mutant(Mutant::kCopiesIgnoreBudget))
    return on_disk;
  const uint64_t capacity = capacity_of(space);
  const uint64_t limit = purpose == SpacePurpose::kMove ? capacity / 10 * 9 : capacity;
  return std::min(on_disk, rest_of(limit, space.used + space.for_copies));
}

std::optional<SpacePurpose> purpose_of_copy(const Catalog& catalog, const PeerHealth& health,
                                            const wire::TopicPartition& where, Uid from,
                                            BrokerId to) {
  const CatalogTopic* topic = catalog.topic(where.topic);
  if (topic == nullptr) return std::nullopt;
  const CatalogPartition& partition = topic->partitions.at(where.partition);
  const wire::CatalogReplica* replaced = partition.find(from);
  const bool is_in_place = replaced != nullptr && replaced->broker == to;
  const bool restores_redundancy =
      replaced == nullptr || catalog.is_lost(*replaced) || !health.is_reachable(replaced->broker);
  if (topic->name == wire::kGroupsTopic && (is_in_place || restores_redundancy))
    return std::nullopt;
  if (!is_in_place) return SpacePurpose::kMove;
  if (!restores_redundancy || is_cut_by_smaller_budget(health, partition, to))
    return SpacePurpose::kRepair;
  return SpacePurpose::kRebuild;
}

Reservation reservation_of(const PeerHealth& health, BrokerId broker, Uid replica,
                           bool is_for_compaction) {
  const wire::SpaceReport* space = health.space(broker);
  if (space == nullptr) return Reservation::kPending;
  const auto verdict = std::ranges::find_if(space->verdicts, [&](const wire::SpaceClaim& claim) {
    return claim.replica == replica &&
           (claim.purpose == SpacePurpose::kCompaction) == is_for_compaction;
  });
  if (verdict == space->verdicts.end()) return Reservation::kPending;
  return verdict->is_granted ? Reservation::kGranted : Reservation::kRefused;
}

std::string lack_of_room(const PeerHealth& health, BrokerId broker, SpacePurpose purpose,
                         uint64_t bytes) {
  const wire::SpaceReport* space = health.space(broker);
  if (space != nullptr && purpose == SpacePurpose::kMove && bytes <= room_for(*space, purpose))
    return name_of(broker) + " keeps its room for its lost replicas or for other copies";
  return name_of(broker) + " has room for " + human_bytes(space ? room_for(*space, purpose) : 0) +
         ", and " + human_bytes(bytes) + " are needed";
}

}  // namespace strandlog::broker
