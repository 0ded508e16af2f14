// The shares of memory.budget.
#include "broker/common/memory_budget.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

constexpr uint64_t kOneMiB = 1u << 20;

BrokerConfig with_budget(uint64_t budget) {
  BrokerConfig config;
  apply_memory_budget(budget, config);
  return config;
}

/// Of a broker with two peers.
uint64_t sum_of_limits(const BrokerConfig& config) {
  const TransportLimits& transport = config.transport;
  return config.store.tail_cache_bytes + config.store.cache_overflow_bytes +
         config.store.read_bytes + 2 * config.max_deferred_bytes + config.max_fetch_bytes +
         config.kafka.max_unsent_bytes + transport.unsent_to_clients +
         2 * transport.unsent_per_link + 2 * transport.received_per_listener;
}

TEST(MemoryBudget, HoldsAllLimitsTogetherOnceTheFloorsAreSmallBesideIt) {
  for (uint64_t budget = 640 * kOneMiB; budget <= 8192 * kOneMiB; budget += 128 * kOneMiB) {
    EXPECT_LE(sum_of_limits(with_budget(budget)), budget);
  }
}

TEST(MemoryBudget, OfTheDefaultSizeLowersNoLimit) {
  EXPECT_EQ(sum_of_limits(with_budget(4096 * kOneMiB)), sum_of_limits(BrokerConfig{}));
}

TEST(MemoryBudget, OfTheSmallestSizeLeavesRoomForTheLargestMessageAndForARebuild) {
  const BrokerConfig config = with_budget(kMinMemoryBudget);

  EXPECT_GE(config.transport.unsent_per_link, 16 * kOneMiB);
  EXPECT_GE(config.transport.unsent_to_clients / 4 * 3, 16 * kOneMiB);
  EXPECT_GE(config.rebuild_window_bytes, 2 * config.store.settled_bytes);
}

TEST(MemoryBudget, AContainerShrinksCachesAndQueuesButNoRequest) {
  BrokerConfig config;

  apply_container_limit(512 * kOneMiB, config);

  EXPECT_EQ(sum_of_limits(config), sum_of_limits(with_budget(256 * kOneMiB)));
  EXPECT_EQ(config.kafka.max_request_bytes, BrokerConfig{}.kafka.max_request_bytes);
  EXPECT_EQ(max_unpacked_request_bytes(config), BrokerConfig{}.max_unpacked_bytes);
}

}  // namespace
}  // namespace strandlog::broker
