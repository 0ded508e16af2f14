#include "broker/cluster/floor_gate.h"

#include <algorithm>

#include "broker/catalog/feature_level.h"

namespace strandlog::broker {

FloorGate::FloorGate(const ShardContext& context)
    : context_(context), floor_(context.config.floor_feature_level) {
  context.broker_state.is_below_floor = true;
  update();
  if (is_closed()) context.replicas.hold_partitions(true);
}

void FloorGate::begin_listening() { listens_until_ = context_.turn.now.plus_ms(kListenMs); }

// The catalog's level starts at 1 when its tables are rebuilt, and can fall in a forced recovery.
// The directory's level may not have been written before a crash.
void FloorGate::update() {
  const uint32_t highest =
      std::max(context_.config.directory_level, context_.catalog.feature_level());
  if (highest >= kLevelSalvage) context_.store.enable_summaries();
  if (!is_closed() || highest < floor_) return;
  context_.broker_state.is_below_floor = false;
  context_.store.enable_current_formats();
  context_.replicas.hold_partitions(false);
  processes_.clear();
}

// Only a build whose highest level is the floor can have a cap below it. Its heartbeats carry its
// registration, but its other messages do not.
std::optional<uint32_t> FloorGate::allowed_level_of(const wire::PeerMessage& message) const {
  if (message.supported_level != floor_) return message.supported_level;
  if (message.registration) return message.registration->software.allowed_level;
  const auto known = processes_.find(message.from);
  if (known != processes_.end() && known->second.boot == message.boot_id)
    return known->second.allowed_level;
  const auto row = context_.catalog.brokers().find(message.from);
  if (row != context_.catalog.brokers().end() && row->second.address.store == message.store &&
      row->second.boot_epoch == message.boot_epoch)
    return row->second.software.allowed_level;
  return std::nullopt;
}

std::string FloorGate::refusal_of(BrokerId broker, uint32_t allowed_level) const {
  return name_of(broker) + " allows only feature level " + std::to_string(allowed_level) +
         ", and this version needs level " + std::to_string(floor_) + ": " + kUpgradeRoutes;
}

Result<bool> FloorGate::admit(const wire::PeerMessage& message) {
  if (!is_closed()) {
    const auto fit = check_feature_level(level(), message.supported_level);
    if (fit.ok()) return true;
    return Error{fit.error().code, fit.error().text + ": upgrade it"};
  }
  const std::optional<uint32_t> allowed = allowed_level_of(message);
  if (!allowed) return false;
  const ClusterId& cluster = context_.broker_state.cluster;
  if (cluster.is_nil() || message.cluster == cluster) {
    if (processes_.size() >= Peers::kMostPeers && !processes_.contains(message.from))
      processes_.erase(processes_.begin());
    processes_[message.from] = {message.boot_id, message.store, *allowed, context_.turn.now};
  }
  if (*allowed >= floor_) return true;
  return Error{Code::kUnsupported, refusal_of(message.from, *allowed)};
}

std::string FloorGate::obstacle() const {
  for (const auto& [broker, process] : processes_) {
    if (process.allowed_level < floor_ && context_.turn.now < process.heard.plus_ms(kListenMs) &&
        !context_.catalog.is_barred(process.store))
      return refusal_of(broker, process.allowed_level);
  }
  return {};
}

// A majority is enough, because a dead broker must not keep the cluster from serving. Raft would be
// safe without the wait: it lets an operator undo a rolling upgrade that was begun by mistake.
std::optional<uint32_t> FloorGate::level_to_propose(std::optional<uint32_t> allowed_by_all) const {
  if (!obstacle().empty()) return std::nullopt;
  if (allowed_by_all >= floor_) return allowed_by_all;
  if (!is_closed() || (listens_until_ && context_.turn.now >= *listens_until_)) return floor_;
  return std::nullopt;
}

}  // namespace strandlog::broker
