// Least loaded first, leaders rotating; see placement.h.
#include "broker/controller/placement.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

/// Puts the first broker of each rack before the second broker of any rack, and so on.
void alternate_racks(std::vector<BrokerId>& order, const std::map<BrokerId, std::string>& racks) {
  std::map<std::string_view, size_t> seen;
  std::vector<std::pair<size_t, BrokerId>> ranked;
  for (const BrokerId broker : order) {
    const auto rack = racks.find(broker);
    ranked.emplace_back(rack == racks.end() ? 0 : seen[rack->second]++, broker);
  }
  std::ranges::stable_sort(ranked, {}, &std::pair<size_t, BrokerId>::first);
  for (size_t i = 0; i < order.size(); ++i) order[i] = ranked[i].second;
}

}  // namespace

Result<std::vector<std::vector<BrokerId>>> place(std::map<BrokerId, uint64_t> load,
                                                 uint32_t partitions, uint32_t replication,
                                                 const std::map<BrokerId, std::string>& racks,
                                                 std::map<BrokerId, uint64_t> leaders) {
  if (replication == 0 || replication > load.size()) {
    return Error{
        Code::kInvalidArgument,
        "replication " + std::to_string(replication) + " needs that many live brokers; " +
            std::to_string(load.size()) +
            " are alive and accept replicas (start more brokers, or request fewer replicas)"};
  }
  std::vector<std::vector<BrokerId>> result;
  std::map<BrokerId, uint64_t> preferred;
  for (uint32_t p = 0; p < partitions; ++p) {
    std::vector<BrokerId> order;
    for (const auto& [broker, count] : load) order.push_back(broker);
    std::stable_sort(order.begin(), order.end(),
                     [&](BrokerId a, BrokerId b) { return load[a] < load[b]; });
    if (!racks.empty()) alternate_racks(order, racks);
    order.resize(replication);
    auto first = std::min_element(order.begin(), order.end(), [&](BrokerId a, BrokerId b) {
      return std::pair(preferred[a], leaders[a]) < std::pair(preferred[b], leaders[b]);
    });
    std::iter_swap(order.begin(), first);
    ++preferred[order.front()];
    for (BrokerId broker : order) ++load[broker];
    result.push_back(std::move(order));
  }
  return result;
}

uint32_t replicas_at_first(uint32_t copies, size_t brokers) {
  const bool are_enough = brokers > copies / 2;
  return are_enough ? static_cast<uint32_t>(std::min<size_t>(copies, brokers)) : copies;
}

}  // namespace strandlog::broker
