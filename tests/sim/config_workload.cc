#include "tests/sim/config_workload.h"

#include <algorithm>

#include "broker/common/dynamic_config_table.h"

namespace strandlog::sim {

// An attempt without a response may still arrive after any later change.
void ConfigWorkload::send(Config& config) {
  constexpr int64_t kRequestMs = 3000;
  const auto reply = cluster_.port().ask_any(
      wire::ChangeConfigs{config.entity, config.values, {}, true}, kRequestMs, 0);
  if (reply.failure || reply.repeated) config.is_certain = false;
  cluster_.note("change the configs of " + config.entity.name + ": " +
                (reply.failure ? reply.failure->text : "done"));
}

void ConfigWorkload::add() {
  using enum wire::ConfigEntity::Kind;
  const bool is_group = configs_.size() % 2 == 0;
  const std::string value = std::to_string(45'000 + configs_.size());
  send(configs_.emplace_back(
      Config{{is_group ? kGroup : kClient, "entity-" + std::to_string(configs_.size())},
             {{is_group ? broker::kGroupSessionMs : broker::kProducerByteRate, value}}}));
}

void ConfigWorkload::remove(size_t config) {
  configs_.at(config).values.clear();
  send(configs_[config]);
}

void ConfigWorkload::change(Dice& dice) {
  const size_t chosen = dice.below(configs_.size() + 1);
  if (chosen == configs_.size() || configs_[chosen].values.empty()) return add();
  remove(chosen);
}

size_t ConfigWorkload::certain() const {
  return static_cast<size_t>(std::ranges::count(configs_, true, &Config::is_certain));
}

void ConfigWorkload::check() {
  for (const auto& broker : cluster_.brokers()) {
    for (const Config& config : configs_) {
      const auto& stored = broker->shard().catalog().configs().of(config.entity);
      if (!config.is_certain || stored == config.values) continue;
      return cluster_.violated("I39: " + broker::name_of(broker->config().id) +
                               " does not have the acknowledged configs of " + config.entity.name);
    }
  }
}

}  // namespace strandlog::sim
