// What fits on a broker, by its account of disk space (ADR 54).
#pragma once

#include <optional>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

using SpacePurpose = wire::SpaceClaim::Purpose;

/// What all logs of the broker can have: the smaller of its budget and its disk.
uint64_t capacity_of(const wire::SpaceReport& space);

/// The bytes that further work can reserve:
/// - compaction and repairs, all that is free on the disk, because the budget does not count them;
/// - a rebuild, all of the capacity;
/// - a move, nine tenths of it.
uint64_t room_for(const wire::SpaceReport& space, SpacePurpose purpose);

/// Why the partition gets a new replica on broker `to`, in the place of replica `from` or beside
/// the others. Nothing for a log that the cluster cannot work without, which needs no reservation.
std::optional<SpacePurpose> purpose_of_copy(const Catalog& catalog, const PeerHealth& health,
                                            const wire::TopicPartition& where, Uid from,
                                            BrokerId to);

enum class Reservation : uint8_t { kPending, kGranted, kRefused };

/// The broker's verdict on the claim for its replica. A version without an account grants all.
Reservation reservation_of(const PeerHealth& health, BrokerId broker, Uid replica,
                           bool is_for_compaction);

/// For people: "broker 4 has room for 8 MiB, and 30 MiB are needed".
std::string lack_of_room(const PeerHealth& health, BrokerId broker, SpacePurpose purpose,
                         uint64_t bytes);

}  // namespace strandlog::broker
