// Catalog: the lifetimes that the brokers' settings agree on.
#include <utility>

#include "broker/catalog/catalog.h"
#include "broker/common/lifetimes.h"

namespace strandlog::broker {

void Catalog::apply_one(const wire::catalog::ReportLifetimes& command) {
  const auto found = brokers_.find(command.broker);
  if (found == brokers_.end()) return;
  const auto before = std::exchange(found->second.lifetimes, command.report);
  uint32_t restated = 0;
  // A new broker's first report changes no file, so it confirms no shorter value.
  for (const LifetimeSetting& setting : kLifetimeSettings) {
    if (before && (!setting.is_stated_in(*before) ||
                   before->values.*setting.field != command.report.values.*setting.field))
      restated |= setting.bit;
  }
  changes_.brokers.insert(command.broker);
  // The lost commands may have raised a value, and the lost brokers cannot repeat their reports.
  if (lifetimes_ && awaits_recovery()) {
    for (const LifetimeSetting& setting : kLifetimeSettings) {
      int64_t& value = *lifetimes_.*setting.field;
      if (setting.is_stated_in(command.report))
        value = longer_limit(value, command.report.values.*setting.field);
    }
  }
  update_lifetimes(restated);
}

void Catalog::update_lifetimes(uint32_t restated) {
  std::vector<wire::LifetimeReport> reports;
  for (const auto& [id, broker] : brokers_) {
    if (!broker.lifetimes) return;
    reports.push_back(*broker.lifetimes);
  }
  if (reports.empty()) return;
  wire::Lifetimes agreed = agree_on_lifetimes(lifetimes_, reports);
  for (const LifetimeSetting& setting : kLifetimeSettings) {
    int64_t& value = agreed.*setting.field;
    if (lifetimes_ && (restated & setting.bit) == 0)
      value = longer_limit(value, *lifetimes_.*setting.field);
  }
  lifetimes_ = agreed;
}

}  // namespace strandlog::broker
