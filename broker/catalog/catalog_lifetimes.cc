// Catalog: the lifetimes that the brokers' settings agree on.
#include "broker/catalog/catalog.h"
#include "broker/common/lifetimes.h"

namespace strandlog::broker {

void Catalog::apply_one(const wire::catalog::ReportLifetimes& command) {
  const auto found = brokers_.find(command.broker);
  if (found == brokers_.end()) return;
  found->second.lifetimes = command.report;
  changes_.brokers.insert(command.broker);
  // The lost commands may have raised a value, and the lost brokers cannot repeat their reports.
  if (lifetimes_ && awaits_recovery()) {
    for (const LifetimeSetting& setting : kLifetimeSettings) {
      int64_t& value = *lifetimes_.*setting.field;
      if (setting.is_stated_in(command.report))
        value = longer_limit(value, command.report.values.*setting.field);
    }
  }
  update_lifetimes();
}

void Catalog::update_lifetimes() {
  std::vector<wire::LifetimeReport> reports;
  for (const auto& [id, broker] : brokers_) {
    if (!broker.lifetimes) return;
    reports.push_back(*broker.lifetimes);
  }
  if (!reports.empty()) lifetimes_ = agree_on_lifetimes(lifetimes_, reports);
}

}  // namespace strandlog::broker
