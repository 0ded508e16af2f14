#include "broker/view/session_history.h"

#include <algorithm>
#include <functional>

namespace strandlog::broker {
namespace {
constexpr size_t kMostSessions = 2000;
constexpr size_t kMostOutlived = 16;
constexpr int64_t kOutlivesByMs = 1000;
}  // namespace

void SessionHistory::observe(const wire::PeerMessage& message, Time now) {
  if (sessions_.size() >= kMostSessions && !sessions_.contains(message.store)) {
    const auto oldest = std::ranges::min_element(
        sessions_, {}, [](const auto& entry) { return entry.second.alive_at; });
    std::erase_if(current_, [&](const auto& entry) { return entry.second == oldest->first; });
    sessions_.erase(oldest);
  }
  Session& session = sessions_[message.store];
  if (session.boot != message.boot_id) session = {message.from, message.boot_id, now, {}, {}};
  session.alive_at = std::max(session.alive_at, message.heard_at);
  session.witness = {};  // whoever saw it fall silent has not seen its last contact
  current_[message.from] = message.store;
  for (const StoreId& store : message.outlived) {
    const auto silent = sessions_.find(store);
    if (silent != sessions_.end() && silent->second.broker != message.from)
      silent->second.witness = message.from;
  }
}

std::vector<StoreId> SessionHistory::outlived_by(BrokerId broker) const {
  std::vector<StoreId> stores;
  const auto current = current_.find(broker);
  if (current == current_.end()) return stores;
  const Session& survivor = sessions_.at(current->second);
  for (const auto& [store, other] : sessions_) {
    const bool knew_it_before = survivor.since <= other.alive_at;
    if (knew_it_before && survivor.alive_at >= other.alive_at.plus_ms(kOutlivesByMs))
      stores.push_back(store);
  }
  std::ranges::stable_sort(stores, std::greater(),
                           [this](const StoreId& store) { return sessions_.at(store).alive_at; });
  stores.resize(std::min(stores.size(), kMostOutlived));
  return stores;
}

BrokerId SessionHistory::witness_for(const StoreId& store) const {
  const auto found = sessions_.find(store);
  return found == sessions_.end() ? BrokerId{} : found->second.witness;
}

}  // namespace strandlog::broker
