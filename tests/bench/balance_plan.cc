// Prints how long the balancer's plans hold the event loop, for 100 brokers and 100,000 partitions.
#include <chrono>
#include <cstdio>

#include "broker/balance/leader_plan.h"
#include "broker/balance/replica_plan.h"
#include "tests/broker/balance/sample_load.h"

namespace strandlog::broker {
namespace {

template <class Plan>
void measure(const char* name, Plan plan) {
  using Clock = std::chrono::steady_clock;
  std::chrono::duration<double, std::milli> longest{}, total{};
  int steps = 0;
  for (bool is_done = false; !is_done; ++steps) {
    const auto began = Clock::now();
    is_done = plan.advance(kPlanWorkPerStep);
    const decltype(total) took = Clock::now() - began;
    longest = std::max(longest, took);
    total += took;
  }
  std::printf("%-28s %4d steps, %7.1f ms in all, longest step %.2f ms\n", name, steps,
              total.count(), longest.count());
}

}  // namespace
}  // namespace strandlog::broker

int main() {
  using namespace strandlog::broker;
  for (const uint32_t filled : {50U, 100U}) {
    std::printf("replicas on %u of 100 brokers\n", filled);
    ClusterLoad load = sample_load(
        {100, filled, 5, 100, 1000, [](uint32_t topic) { return uint64_t{topic + 1} << 24; }});
    measure("  leaders", LeaderPlan(load));
    measure("  replicas", ReplicaPlan(load, {}));
  }
}
