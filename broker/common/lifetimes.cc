#include "broker/common/lifetimes.h"

#include <algorithm>

#include "base/result.h"

namespace strandlog::broker {

wire::Lifetimes longest(wire::Lifetimes a, const wire::Lifetimes& b) {
  for (const LifetimeSetting& setting : kLifetimeSettings)
    a.*setting.field = longer_limit(a.*setting.field, b.*setting.field);
  return a;
}

wire::Lifetimes agree_on_lifetimes(const std::optional<wire::Lifetimes>& before,
                                   const std::vector<wire::LifetimeReport>& reports) {
  CHECK(!reports.empty());
  wire::Lifetimes agreed = before.value_or(reports.front().values);
  if (!before) {
    for (const wire::LifetimeReport& report : reports) agreed = longest(agreed, report.values);
    return agreed;
  }
  for (const LifetimeSetting& setting : kLifetimeSettings) {
    const int64_t value = reports.front().values.*setting.field;
    const auto states_it = [&](const wire::LifetimeReport& report) {
      return setting.is_stated_in(report) && report.values.*setting.field == value;
    };
    if (std::ranges::all_of(reports, states_it)) agreed.*setting.field = value;
  }
  return agreed;
}

}  // namespace strandlog::broker
