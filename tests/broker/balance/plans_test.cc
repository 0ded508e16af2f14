// The balancer's plans on made-up clusters.
#include <gtest/gtest.h>

#include <cmath>
#include <map>
#include <set>

#include "broker/balance/leader_plan.h"
#include "broker/balance/replica_plan.h"
#include "tests/broker/balance/sample_load.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

using LoadField = uint64_t ClusterLoad::Broker::*;

/// Plans again until a plan is empty, and returns all steps.
std::vector<BalanceStep> even_out_replicas(ClusterLoad& load) {
  std::vector<BalanceStep> all;
  for (int round = 0; round < 1000; ++round) {
    ReplicaPlan plan(load, {});
    EXPECT_TRUE(plan.advance(SIZE_MAX));
    if (plan.moves().empty()) return all;
    all.insert(all.end(), plan.moves().begin(), plan.moves().end());
  }
  ADD_FAILURE() << "the plans do not end";
  return all;
}

void even_out_leaders(ClusterLoad& load) {
  for (int round = 0; round < 1000; ++round) {
    LeaderPlan plan(load);
    EXPECT_TRUE(plan.advance(SIZE_MAX));
    if (plan.transfers().empty()) return;
  }
  ADD_FAILURE() << "the plans do not end";
}

double mean_of(const ClusterLoad& load, LoadField field) {
  double sum = 0;
  for (const auto& broker : load.brokers) sum += static_cast<double>(broker.*field);
  return sum / static_cast<double>(load.brokers.size());
}

double largest_deviation(const ClusterLoad& load, LoadField field) {
  double largest = 0;
  for (const auto& broker : load.brokers)
    largest =
        std::max(largest, std::abs(static_cast<double>(broker.*field) / mean_of(load, field) - 1));
  return largest;
}

size_t racks_of(ClusterLoad& load, const ClusterLoad::Partition& partition) {
  std::set<uint32_t> racks;
  for (const uint32_t broker : load.replicas_of(partition))
    racks.insert(load.brokers[broker].rack_number);
  return racks.size();
}

TEST(LeaderPlan, EvensOutEachTopicAndTheCluster) {
  ClusterLoad load = sample_load({.brokers = 3, .topics = 5, .partitions = 4});
  even_out_leaders(load);
  std::map<std::pair<TopicId, uint32_t>, int> led;
  for (const auto& partition : load.partitions) ++led[{partition.where.topic, partition.leader}];
  EXPECT_EQ(led.size(), 15U) << "every broker leads some partition of every topic";
  for (const auto& broker : load.brokers)
    EXPECT_NEAR(static_cast<double>(broker.leaders), 6.5, 0.5);
}

TEST(LeaderPlan, LeavesHeldPartitionsAndUnsettledBrokersAlone) {
  ClusterLoad load = sample_load({.brokers = 3});
  load.brokers[2].may_lead = false;
  for (size_t i = 0; i < 20; ++i) load.partitions[i].may_transfer = false;
  even_out_leaders(load);
  EXPECT_EQ(load.brokers[0].leaders, 20U);
  EXPECT_EQ(load.brokers[1].leaders, 10U);
  EXPECT_EQ(load.brokers[2].leaders, 0U);
}

TEST(ReplicaPlan, AGrownClusterEndsEvenWithoutWaste) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Dice dice(seed);
    LoadShape shape{.brokers = dice.pick<uint32_t>({4, 6, 9}),
                    .topics = dice.pick<uint32_t>({1, 4, 20}),
                    .partitions = dice.pick<uint32_t>({30, 100})};
    // Topics differ in size by up to 100 times, and their partitions by up to 3 times.
    shape.bytes = [&](uint32_t topic) {
      return (1 + Dice(seed * 100 + topic).below(100)) * (10 + dice.below(20)) << 20;
    };
    ClusterLoad load = sample_load(shape);
    const double needed =
        mean_of(load, &ClusterLoad::Broker::bytes) * (shape.brokers - shape.filled);
    double moved = 0;
    for (const BalanceStep& move : even_out_replicas(load))
      moved += static_cast<double>(move.bytes);
    EXPECT_LE(largest_deviation(load, &ClusterLoad::Broker::replicas), 0.1) << "seed " << seed;
    EXPECT_LE(largest_deviation(load, &ClusterLoad::Broker::bytes), 0.1) << "seed " << seed;
    EXPECT_LE(moved, 1.1 * needed) << "seed " << seed;
    for (const auto& partition : load.partitions) ASSERT_EQ(racks_of(load, partition), 3U);
  }
}

TEST(ReplicaPlan, SwapsReplicasWhenASingleMoveWouldUnbalanceTheCounts) {
  ClusterLoad load = sample_load({.brokers = 2, .topics = 0});
  std::set<std::pair<wire::TopicPartition, BrokerId>> pinned;
  const std::vector<uint64_t> sizes[] = {{33, 33, 33, 33, 33, 33}, {33, 33, 33, 13, 13, 13, 13}};
  for (const uint32_t broker : {0U, 1U}) {
    for (const uint64_t size : sizes[broker]) {
      const wire::TopicPartition where{{}, static_cast<uint32_t>(load.partitions.size())};
      load.add_partition({where, size << 20, broker, ClusterLoad::kNone, true, true},
                         std::vector{broker});
      if (broker == 1) pinned.emplace(where, BrokerId{2});  // as on a broker that has just joined
    }
  }

  ReplicaPlan for_counts(load, {.count_trigger = -1, .bytes_trigger = 10, .pinned = &pinned});
  ASSERT_TRUE(for_counts.advance(SIZE_MAX));
  EXPECT_TRUE(for_counts.moves().empty());

  ReplicaPlan plan(load, {.pinned = &pinned});
  ASSERT_TRUE(plan.advance(SIZE_MAX));

  EXPECT_EQ(plan.moves().size(), 2U);
  EXPECT_LE(largest_deviation(load, &ClusterLoad::Broker::bytes), 0.05);
  EXPECT_EQ(load.brokers[0].replicas, 6U);
}

TEST(ReplicaPlan, ARunForCountsCanEndWithASwap) {
  ClusterLoad load = sample_load({.brokers = 2, .topics = 0});
  for (uint32_t partition = 0; partition < 24; ++partition) {
    const uint32_t broker = partition / 12;
    const uint64_t size = partition % 12 < (broker == 0 ? 5 : 3) ? 295 : 60;
    load.add_partition({{{}, partition}, size << 20, broker, ClusterLoad::kNone, true, true},
                       std::vector{broker});
  }
  for (const bool swaps : {false, true}) {
    ReplicaPlan plan(load, {.moves_for_bytes = false, .always_swaps = swaps});
    ASSERT_TRUE(plan.advance(SIZE_MAX));
    EXPECT_EQ(plan.moves().size(), swaps ? 2U : 0U);
  }
  EXPECT_EQ(load.brokers[0].bytes, load.brokers[1].bytes);
  EXPECT_EQ(load.brokers[0].replicas, 12U);
}

TEST(ReplicaPlan, AFewLargePartitionsAmongManyEmptyOnesAreSpread) {
  ClusterLoad load = sample_load({.topics = 500, .partitions = 6, .bytes = [](uint32_t topic) {
                                    return topic == 77 ? uint64_t{1} << 36 : 0;
                                  }});
  even_out_replicas(load);
  EXPECT_LE(largest_deviation(load, &ClusterLoad::Broker::bytes), 0.01);
  EXPECT_LE(largest_deviation(load, &ClusterLoad::Broker::replicas), 0.06);
}

TEST(ReplicaPlan, NewBrokersGetAShareOfEveryTopic) {
  ClusterLoad load = sample_load({.topics = 4, .partitions = 12});
  even_out_replicas(load);
  std::map<std::pair<TopicId, uint32_t>, int> held;
  for (const auto& partition : load.partitions) {
    for (const uint32_t broker : load.replicas_of(partition))
      ++held[{partition.where.topic, broker}];
  }
  EXPECT_EQ(held.size(), 24U);
  for (const auto& [where, count] : held) EXPECT_NEAR(count, 6, 3);
}

TEST(ReplicaPlan, LeavesNoMajorityOfFiveReplicasInOneRack) {
  ClusterLoad load = sample_load({.brokers = 7, .racks = 3, .topics = 0});
  for (uint32_t number = 0; number < 20; ++number) {
    load.add_partition({{TopicId{}, number}, 1U << 30, 0, ClusterLoad::kNone, true, true},
                       std::vector<uint32_t>{0, 3, 6, 1, 2});
  }
  even_out_replicas(load);
  const auto rack_of = [&](uint32_t broker) { return load.brokers[broker].rack_number; };
  for (const auto& partition : load.partitions) {
    for (uint32_t rack = 0; rack < 3; ++rack)
      EXPECT_LE(std::ranges::count(load.replicas_of(partition), rack, rack_of), 2);
  }
}

TEST(ReplicaPlan, RacksComeBeforeEvenness) {
  // Brokers 1 to 3 use two racks. The third rack has one broker only, which must take a third.
  ClusterLoad load = sample_load({.brokers = 5});
  for (size_t i = 0; i < 5; ++i) load.brokers[i].rack_number = i == 4 ? 2 : i % 2;
  even_out_replicas(load);
  for (const auto& partition : load.partitions) EXPECT_EQ(racks_of(load, partition), 3U);
  EXPECT_EQ(load.brokers[4].replicas, 30U);
  EXPECT_NEAR(static_cast<double>(load.brokers[3].replicas), 15, 1);
}

TEST(ReplicaPlan, SkipsHeldPartitionsAndBrokersThatTakeNothing) {
  ClusterLoad load = sample_load({});
  load.brokers[3].has_room = false;
  load.brokers[4].is_active = false;
  for (size_t i = 0; i < 25; ++i) load.partitions[i].may_move = false;
  const auto moves = even_out_replicas(load);
  EXPECT_EQ(moves.size(), 5U);
  for (const BalanceStep& move : moves) {
    EXPECT_GE(move.where.partition, 25U);
    EXPECT_EQ(move.to, BrokerId{6});
  }
}

TEST(ReplicaPlan, ASmallImbalanceStartsNothing) {
  ClusterLoad load = sample_load({.brokers = 10, .filled = 10, .partitions = 1000});
  load.brokers[0].bytes += load.brokers[0].bytes / 12;
  ReplicaPlan plan(load, {.count_trigger = 0.1, .bytes_trigger = 0.1});
  EXPECT_TRUE(plan.advance(SIZE_MAX));
  EXPECT_TRUE(plan.moves().empty());
}

TEST(ReplicaPlan, ALargePlanComesInSmallStepsWithTheSameResult) {
  const LoadShape shape{.brokers = 100, .filled = 90, .topics = 100, .partitions = 1000};
  ClusterLoad at_once = sample_load(shape), in_steps = at_once;
  ReplicaPlan whole(at_once, {}), stepped(in_steps, {});
  ASSERT_TRUE(whole.advance(SIZE_MAX));
  size_t steps = 1;
  while (!stepped.advance(10'000)) ++steps;
  EXPECT_GE(steps, at_once.replicas.size() / 10'000);
  EXPECT_EQ(stepped.moves().size(), ReplicaPlan::kMaxMoves);
  EXPECT_EQ(in_steps.replicas, at_once.replicas);
}

TEST(ReplicaPlan, SharesFollowTheCapacities) {
  constexpr uint64_t kGiB = uint64_t{1} << 30;
  ClusterLoad load = sample_load({.brokers = 6, .partitions = 200});
  for (auto& broker : load.brokers) broker.capacity = 1000 * kGiB;
  load.brokers[4].capacity = 400 * kGiB;
  load.brokers[5].capacity = kGiB;
  even_out_replicas(load);
  EXPECT_NEAR(
      static_cast<double>(load.brokers[4].bytes) / static_cast<double>(load.brokers[3].bytes), 0.5,
      0.06);
  EXPECT_EQ(load.brokers[5].replicas, 0u) << "no partition fits";
}

TEST(ReplicaPlan, EmptiesAFillingBrokerAndFillsNoOther) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Dice dice(seed);
    ClusterLoad load = sample_load({.racks = dice.pick<uint32_t>({0, 3}),
                                    .topics = 6,
                                    .partitions = 10,
                                    .bytes = [&](uint32_t) { return 1 + dice.below(1000); }});
    for (auto& broker : load.brokers) broker.capacity = 30'000 + dice.below(60'000);
    load.brokers[0].capacity = load.brokers[0].bytes * 9 / 10;
    const auto before = load.brokers;
    even_out_replicas(load);
    for (size_t i = 0; i < before.size(); ++i) {
      const auto& broker = load.brokers[i];
      ASSERT_LE(broker.bytes, std::max(before[i].bytes, broker.capacity * 8 / 10))
          << "seed " << seed;
    }
    ASSERT_LE(load.brokers[0].bytes, load.brokers[0].capacity * 9 / 10) << "seed " << seed;
  }
}

TEST(ReplicaPlan, ARunEndsAlthoughSizesKeepChanging) {
  Dice dice(1);
  ClusterLoad load = sample_load({.brokers = 5, .partitions = 4});
  std::set<std::pair<wire::TopicPartition, BrokerId>> placed;
  size_t moves = 0;
  for (int round = 0; round < 100; ++round) {
    for (auto& partition : load.partitions) {
      const uint64_t bytes = 1 + dice.below(1 << 20);
      for (const uint32_t broker : load.replicas_of(partition))
        load.brokers[broker].bytes += bytes - partition.bytes;
      partition.bytes = bytes;
    }
    ReplicaPlan plan(load, {.pinned = &placed});
    ASSERT_TRUE(plan.advance(SIZE_MAX));
    for (const BalanceStep& step : plan.moves()) placed.emplace(step.where, step.to);
    moves += plan.moves().size();
  }
  EXPECT_GT(moves, 0u);
  EXPECT_LE(moves, 2 * load.replicas.size());
}

}  // namespace
}  // namespace strandlog::broker
