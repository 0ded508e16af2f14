#include "broker/view/peer_links.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
// When a broker starts or dies, its peers notice that at slightly different times.
constexpr int64_t kBrokenLinkMs = 1500;
}  // namespace

void PeerLinks::observe(BrokerId peer, const std::optional<wire::LinkReport>& report) {
  if (report && peer != self_.address.broker) {
    reports_[peer] = *report;
  } else {
    reports_.erase(peer);
  }
}

void PeerLinks::update(Time now) {
  std::erase_if(reports_,
                [this](const auto& one) { return !catalog_.brokers().contains(one.first); });
  own_.reachable.clear();
  relays_.clear();
  auto was_broken = std::exchange(broken_since_, {});
  for (const auto& entry : catalog_.brokers()) {
    const BrokerId id = entry.first;
    if (id == self_.address.broker || replicas_.alive(id)) {
      own_.reachable.push_back(id);
      continue;
    }
    const auto relay = std::ranges::find_if(reports_, [&](const auto& one) {
      return replicas_.alive(one.first) && std::ranges::binary_search(one.second.reachable, id);
    });
    if (relay == reports_.end()) continue;
    const Time since = broken_since_[id] = was_broken.try_emplace(id, now).first->second;
    if (now >= since.plus_ms(kBrokenLinkMs)) relays_[id] = relay->first;
  }
}

std::optional<BrokerId> PeerLinks::route_to(BrokerId broker) const {
  if (broker == self_.address.broker || replicas_.alive(broker)) return broker;
  const auto relay = relays_.find(broker);
  return relay == relays_.end() ? std::nullopt : std::optional(relay->second);
}

std::vector<BrokerId> PeerLinks::peers_without(BrokerId broker) const {
  std::vector<BrokerId> peers;
  for (const auto& [id, report] : reports_) {
    if (id != broker && replicas_.alive(id) &&
        !std::ranges::binary_search(report.reachable, broker))
      peers.push_back(id);
  }
  return peers;
}

bool PeerLinks::is_stopping(BrokerId broker) const {
  const auto report = reports_.find(broker);
  return report != reports_.end() && report->second.is_stopping;
}

}  // namespace strandlog::broker
