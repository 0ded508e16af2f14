#include "broker/controller/catalog_voters.h"

#include <algorithm>
#include <tuple>

#include "base/quantity_text.h"

namespace strandlog::broker {
namespace {

constexpr size_t kFewestVoters = 3;

bool is_dead(const View& view, BrokerId broker) {
  return view.presence(broker) == Presence::kGone || view.is_failing(broker);
}

/// A broker that is only away counts, so that a restart changes nothing.
size_t usable_brokers(const Catalog& catalog, const View& view) {
  return static_cast<size_t>(std::ranges::count_if(catalog.brokers(), [&](const auto& entry) {
    return entry.second.wanted != wire::Wanted::kLeaving && !is_dead(view, entry.first);
  }));
}

std::optional<VoterChange> plan_rack_move(const Catalog& catalog, const View& view,
                                          const CatalogPartition& own,
                                          const wire::CatalogReplica& goes) {
  const ptrdiff_t neighbors = replicas_in_rack(catalog, own, goes.broker, goes.uid);
  ptrdiff_t fewest = neighbors;
  BrokerId to;
  for (const auto& [id, broker] : catalog.brokers()) {
    if (own.on(id) || broker.software.rack.empty() ||
        !view.can_take(catalog, id, ReplicaPurpose::kImprovement))
      continue;
    const ptrdiff_t there = replicas_in_rack(catalog, own, id, goes.uid);
    if (there >= fewest) continue;
    fewest = there;
    to = id;
  }
  if (to == BrokerId{}) return std::nullopt;
  return VoterChange{
      goes,
      to,
      {repairs::kCatalogRacks, name_of(goes.broker),
       "rack " + catalog.rack(goes.broker) + " has " + std::to_string(neighbors + 1) +
           " voters, and rack " + catalog.rack(to) + " has " + std::to_string(fewest)}};
}

}  // namespace

std::optional<VoterChange> plan_voter_change(const Catalog& catalog, const View& view) {
  const CatalogPartition* own = catalog.partition(kCatalogPartition);
  if (own == nullptr || !view.may_repair) return std::nullopt;
  std::vector<wire::CatalogReplica> sound = own->replicas;
  std::erase_if(sound, [&](const auto& voter) {
    return is_dead(view, voter.broker) || !view.is_sound(catalog, voter, *own);
  });
  if (sound.size() < kFewestVoters) return std::nullopt;
  for (const wire::CatalogReplica& voter : own->replicas) {
    if (!is_dead(view, voter.broker)) continue;
    return VoterChange{voter,
                       {},
                       {repairs::kCatalogVoters, name_of(voter.broker),
                        "it has been out of service for replace.after, no broker can replace it, "
                        "and " +
                            counted(sound.size(), "other voter") + " are in sync"}};
  }
  if (sound.size() < own->replicas.size()) return std::nullopt;
  const size_t brokers = usable_brokers(catalog, view);
  const bool has_too_many = sound.size() > std::max(kFewestVoters, catalog_voters_wanted(brokers));
  const wire::CatalogReplica goes = std::ranges::max(sound, {}, [&](const auto& voter) {
    return std::tuple(replicas_in_rack(catalog, *own, voter.broker, voter.uid),
                      catalog.wanted(voter.broker), view.is_slow(voter.broker),
                      voter.broker != view.controller, voter.broker);
  });
  if (has_too_many) {
    return VoterChange{goes,
                       {},
                       {repairs::kCatalogVoters, name_of(goes.broker),
                        counted(sound.size(), "voter") + " on " + counted(brokers, "live broker") +
                            " survive no more failures than one voter fewer"}};
  }
  if (!view.may_rearrange || view.is_held(*own)) return std::nullopt;
  return plan_rack_move(catalog, view, *own, goes);
}

}  // namespace strandlog::broker
