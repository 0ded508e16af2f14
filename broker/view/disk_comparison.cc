#include "broker/view/disk_comparison.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr uint64_t kMuchFasterTimes = 3;
constexpr uint64_t kLongStallMs = 2000;
constexpr uint64_t kLongWaitMs = 1000;
}  // namespace

void DiskComparison::update(const std::set<BrokerId>& reachable) {
  std::erase_if(reports_, [&](const auto& entry) { return !reachable.contains(entry.first); });
  outliers_.clear();
  for (const BrokerId broker : reachable) {
    if (!is_slow(broker)) continue;
    const auto better = static_cast<size_t>(std::ranges::count_if(reachable, [&](BrokerId other) {
      return !is_slow(other) ||
             (report_of(broker).wait_ms >= kLongWaitMs && is_much_faster(other, broker));
    }));
    if (2 * better >= reachable.size()) outliers_.insert(broker);
  }
}

wire::DiskReport DiskComparison::report_of(BrokerId broker) const {
  const auto found = reports_.find(broker);
  return found == reports_.end() ? wire::DiskReport{} : found->second;
}

bool DiskComparison::is_stalled(BrokerId broker) const {
  const wire::DiskReport report = report_of(broker);
  return is_outlier(broker) && report.stalling_ms >= kLongStallMs && report.wait_ms >= kLongWaitMs;
}

bool DiskComparison::is_much_faster(BrokerId broker, BrokerId other) const {
  return report_of(broker).wait_ms < report_of(other).wait_ms / kMuchFasterTimes;
}

}  // namespace strandlog::broker
