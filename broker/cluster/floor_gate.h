// FloorGate: keeps a broker from serving until its cluster has reached the floor level.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// This build reads the data of every feature level, but writes only the floor's formats or newer
/// ones. So while the gate is closed, the broker runs only the catalog, and stores nothing that the
/// previous program could not read. An open gate never closes. ADR 70 has the reasons.
class FloorGate {
 public:
  /// A broker that is silent for this long is taken to have stopped.
  static constexpr int64_t kListenMs = 10'000;

  explicit FloorGate(const ShardContext& context);

  bool is_closed() const { return context_.broker_state.is_below_floor; }
  /// The catalog's level, but at least the floor once the gate is open.
  uint32_t level() const {
    return std::max(context_.catalog.feature_level(), is_closed() ? kFirstFeatureLevel : floor_);
  }
  /// Call it when the broker has joined its cluster.
  void begin_listening();
  /// Opens the gate if the data directory or the catalog has the floor level.
  void update();

  /// kUnsupported if the sender's software cannot work with this broker. False: ignore the message,
  /// because the sender's cap is not known yet.
  Result<bool> admit(const wire::PeerMessage& message);
  /// Names a running broker of this cluster that keeps the gate closed; empty if there is none.
  std::string obstacle() const;
  /// For the controller of a catalog below the floor: the level to propose now. `allowed_by_all` is
  /// the result of next_feature_level().
  std::optional<uint32_t> level_to_propose(std::optional<uint32_t> allowed_by_all) const;

 private:
  struct Process {
    BootId boot;
    StoreId store;
    uint32_t allowed_level = 0;
    Time heard;
  };

  std::optional<uint32_t> allowed_level_of(const wire::PeerMessage& message) const;
  std::string refusal_of(BrokerId broker, uint32_t allowed_level) const;

  const ShardContext context_;
  const uint32_t floor_;
  std::optional<Time> listens_until_;
  std::map<BrokerId, Process> processes_;  ///< of this cluster, while the gate is closed
};

}  // namespace strandlog::broker
