#include "broker/controller/broker_registry.h"

#include <algorithm>
#include <set>

#include "broker/catalog/feature_level.h"

namespace strandlog::broker {

void BrokerRegistry::on_registration(const wire::RegisterReport& report) {
  if (!catalog_.founding()) return;
  const StoreId& store = report.address.store;
  const uint32_t level = std::max(catalog_.feature_level(), proposed_level_);
  if (report.software.supported_level < level) return;
  const auto& brokers = catalog_.brokers();
  auto found = brokers.find(report.address.broker);
  bool own = report.address.broker == self_.address.broker;
  if (found != brokers.end()) {
    bool current =
        found->second.address == report.address && found->second.boot_epoch >= report.boot_epoch;
    if (current) return;
    // Another disk claims this broker's place: not while the old one is still heard from.
    bool other_store = found->second.address.store != report.address.store;
    if (other_store && !own && replicas_.is_heard(report.address.broker)) return;
  } else if (brokers.size() >= Peers::kMostPeers) {
    return;
  }
  const bool has_new_disk = found != brokers.end() && found->second.address.store != store;
  const bool is_new = writer_.propose_once(
      "register " + std::to_string(report.address.broker.value),
      wire::catalog::RegisterBroker{report.address, report.boot_epoch, report.software});
  if (is_new && has_new_disk) {
    reporter_.tell(events::kDiskReplaced, {kv("broker", report.address.broker), kv("store", store),
                                           kv("was", found->second.address.store)});
  }
}

// No registration of an older broker may come between the decision and the command: so the log must
// be applied to its end, and on_registration() honours the level from the proposal on.
void BrokerRegistry::raise_feature_level() {
  if (!writer_.leads() || writer_.replica().group->last() != catalog_.applied()) return;
  auto level = next_feature_level(
      catalog_, [this](BrokerId broker) { return health_.running_software(broker); });
  if (writer_.is_below_floor()) level = floor_gate_.level_to_propose(level);
  // An uncapped broker of the previous release can still lead the cluster at its old level.
  if (!floor_gate_.obstacle().empty()) {
    replicas_.hand_over(writer_.replica(), [this](const raft::Member& member) {
      const auto software = health_.running_software(member.broker);
      return software && software->supported_level < self_.software.supported_level;
    });
  }
  if (level && writer_.propose(wire::catalog::SetFeatureLevel{*level}).ok())
    proposed_level_ = *level;
}

// Who is silent confirms no destruction: it is not waited for.
void BrokerRegistry::forget_brokers() {
  std::set<BrokerId> destroying;
  for (const auto& [topic, tombstone] : catalog_.tombstones()) {
    for (const auto& replica : tombstone.waiting) destroying.insert(replica.broker);
  }
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (broker.wanted != wire::Wanted::kLeaving || catalog_.names(id)) continue;
    if (destroying.contains(id) && health_.is_reachable(id)) continue;
    writer_.propose_once("forget " + std::to_string(id.value),
                         wire::catalog::ForgetBroker{id, broker.address.store});
  }
}

}  // namespace strandlog::broker
