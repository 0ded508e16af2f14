// ConfigWorkload: sets and deletes dynamic configs, and checks that every broker has the result.
#pragma once

#include <string>
#include <vector>

#include "tests/dice.h"
#include "tests/sim/cluster.h"

namespace strandlog::sim {

/// Each config has its own entity, so a request whose outcome is unknown leaves only that in doubt.
class ConfigWorkload {
 public:
  explicit ConfigWorkload(SimCluster& cluster) : cluster_(cluster) {}

  /// A group's config, or a client ID's quota.
  void add();
  void remove(size_t config);
  /// One of the two.
  void change(Dice& dice);
  /// The configs whose state is known.
  size_t certain() const;
  /// I39, in a healed cluster whose brokers have the same catalog.
  void check();

 private:
  struct Config {
    wire::ConfigEntity entity;
    broker::SettingMap values;
    bool is_certain = true;
  };

  void send(Config& config);

  SimCluster& cluster_;
  std::vector<Config> configs_;
};

}  // namespace strandlog::sim
