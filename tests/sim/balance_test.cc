// The balancer and changes of the replication factor, in a simulated cluster.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

constexpr const char* kWide = "wide";

broker::BrokerConfig balancing() {
  broker::BrokerConfig config = Story::small_files();
  config.balance = {.is_enabled = true, .delay_ms = 2000, .hold_ms = 60'000};
  return config;
}

client::BalanceDescription balance_of(Story& story) {
  auto balance = story.cluster.admin().describe_balance();
  return balance.ok() ? *balance : client::BalanceDescription{};
}

/// The difference between the broker with the most and the broker with the fewest.
uint64_t spread(Story& story, uint64_t client::BalanceDescription::Broker::*field) {
  const auto brokers = balance_of(story).brokers;
  if (brokers.empty()) return UINT64_MAX;
  const auto [least, most] = std::ranges::minmax(brokers, {}, field);
  return most.*field - least.*field;
}

size_t controller_of(Story& story) {
  return static_cast<size_t>(story.cluster.admin().describe_cluster().value().catalog_leader);
}

void restart(Story& story, size_t broker) {
  story.kill(broker);
  story.wait_ms(2000);
  story.start(broker);
}

/// Creates 24 partitions while only brokers 1 to 3 take replicas.
void fill_three_brokers(Story& story) {
  const auto want_others = [&](wire::Wanted wanted) {
    for (size_t broker = 4; broker <= story.cluster.broker_count(); ++broker) {
      story.expect(story.cluster.admin().want_broker(static_cast<int32_t>(broker), wanted).ok(),
                   "a broker cannot be drained or undrained");
    }
  };
  want_others(wire::Wanted::kDraining);
  story.cluster.create_topic(kWide, {24, 3});
  want_others(wire::Wanted::kActive);
}

std::vector<std::string> a_cluster_grows() {
  Story story(6, balancing());
  story.send(0, 20);
  fill_three_brokers(story);
  for (int i = 0; i < 100 && balance_of(story).moves_started == 0; ++i) story.wait_ms(100);
  story.begin_send(1, 20);
  restart(story, controller_of(story));
  restart(story, 5);
  story.cluster.expect_balance();
  story.expect(spread(story, &client::BalanceDescription::Broker::replicas) <= 1,
               "the replicas are uneven");
  story.expect(spread(story, &client::BalanceDescription::Broker::leaders) <= 2,
               "the leaders are uneven");
  story.read();
  return story.end();
}

TEST(Balance, AGrownClusterEvensOutWhileBrokersFail) {
  tell(a_cluster_grows, Mutant::kBalancerRemovesFirst);
}

TEST(Balance, NothingMovesAfterItReportsBalanced) {
  tell([] {
    Story story(6, balancing());
    const auto want = [&](int32_t broker, wire::Wanted wanted) {
      story.expect(story.cluster.admin().want_broker(broker, wanted).ok(),
                   "a broker is not changed");
    };
    for (const int32_t broker : {4, 5, 6}) want(broker, wire::Wanted::kDraining);
    story.cluster.create_topic(kWide, {72, 1});  // no leader transfers, which also count as work
    // Broker 4 has received more than a sixth of the replicas when the other two join the run.
    want(4, wire::Wanted::kActive);
    for (int i = 0; i < 600 && balance_of(story).moves_started < 18; ++i) story.wait_ms(100);
    for (const int32_t broker : {5, 6}) want(broker, wire::Wanted::kActive);
    for (int i = 0; i < 1200 && balance_of(story).state != "balanced"; ++i) story.wait_ms(100);
    const auto balanced = balance_of(story);
    story.expect(balanced.state == "balanced", "it never reports balanced");
    story.wait_ms(10'000);
    story.expect(balance_of(story).moves_started == balanced.moves_started,
                 "it moves more replicas");
    return story.end();
  });
}

/// Rises with every move that makes the replica counts less even.
uint64_t squared_counts(Story& story) {
  uint64_t sum = 0;
  for (const auto& broker : balance_of(story).brokers) sum += broker.replicas * broker.replicas;
  return sum;
}

// Evening out bytes can leave the counts uneven. That must not end the rest after a series.
TEST(Balance, ChangingSizesMoveNothingForBytesDuringTheRest) {
  tell([] {
    constexpr int kWidePartitions = 24;
    broker::BrokerConfig config = balancing();
    config.balance.min_mean_bytes = 64U << 10;
    Story story(3, config);
    story.cluster.create_topic(kWide, {kWidePartitions, 1});
    const auto grow = [&](int partition, int records) {
      for (int i = 0; i < records; ++i) {
        story.expect(story.client.produce({kWide, partition}, kWidePartitions, 1000), "not sent");
        story.wait_ms(2);
      }
    };
    for (int partition = 0; partition < kWidePartitions; ++partition) grow(partition, 20);
    grow(0, 400);
    story.expect_soon([&] { return balance_of(story).moves_started > 0; }, "nothing moves");
    story.expect_soon([&] { return balance_of(story).state == "balanced"; }, "it does not end");
    story.expect(spread(story, &client::BalanceDescription::Broker::replicas) > 2,
                 "the counts are even");

    uint64_t before = squared_counts(story);
    for (const int partition : {1, 2}) {
      grow(partition, 700 * partition);
      for (int look = 0; look < 12; ++look) {
        story.wait_ms(1000);
        const uint64_t now = squared_counts(story);
        story.expect(now <= before, "a move made the counts less even");
        before = now;
      }
    }
    const uint64_t moves = balance_of(story).moves_started;
    story.wait_ms(60'000);
    story.expect(balance_of(story).moves_started > moves, "the rest does not end");
    return story.end();
  });
}

TEST(Balance, ReplicasLeaveASharedRack) {
  tell([] {
    Story story(6, balancing(), 3);
    client::AdminCore admin = story.cluster.admin();
    for (const int32_t broker : {3, 6})
      story.expect(admin.want_broker(broker, wire::Wanted::kDraining).ok(), "not drained");
    story.cluster.create_topic(kWide, {6, 3});  // in two racks
    story.cluster.let_all_take_part();
    story.cluster.expect_balance();
    story.expect(balance_of(story).moves_started >= 6, "the replicas did not move");
    return story.end();
  });
}

TEST(Balance, APauseOutlivesTheController) {
  tell([] {
    Story story(4, balancing());
    story.expect(story.cluster.admin().pause_balancing(true).ok(), "not paused");
    fill_three_brokers(story);
    restart(story, controller_of(story));
    story.wait_ms(20'000);
    const auto paused = balance_of(story);
    story.expect(paused.state == "paused" && paused.moves_started == 0, "it moved during a pause");
    story.expect(!paused.moves.empty(), "it shows no plan during a pause");
    story.cluster.expect_balance();
    story.expect(balance_of(story).moves_started > 0, "it did not resume");
    return story.end();
  });
}

TEST(Balance, AManualTransferStandsUntilItsHoldEnds) {
  tell([] {
    Story story(3, balancing());
    story.wait_ms(10'000);
    const size_t both = story.leader(0);
    story.expect(story.cluster.admin().transfer_leader("t", 0, static_cast<int32_t>(both)).ok() &&
                     story.cluster.admin().transfer_leader("t", 1, static_cast<int32_t>(both)).ok(),
                 "the transfers failed");
    const size_t controller = controller_of(story);
    story.expect(story.cluster.admin()
                     .transfer_leader("__catalog", 0, static_cast<int32_t>(controller % 3 + 1))
                     .ok(),
                 "the controller did not change");
    story.wait_ms(40'000);
    story.expect(story.leader(0) == both && story.leader(1) == both, "a transfer was undone");
    story.wait_ms(30'000);
    story.expect(story.leader(0) != story.leader(1), "the hold did not end");
    return story.end();
  });
}

TEST(Balance, LeadersStayForAWhileWhenTopicsKeepChanging) {
  tell([] {
    Story story(3, balancing());
    story.cluster.create_topic(kWide, {24, 3});
    restart(story, controller_of(story) % 3 + 1);
    const auto spread_after = [&](int changes) {
      for (int i = 0; i < changes; ++i) {
        story.expect(story.cluster.admin().create_topic({"brief", 1, 3, {}}).ok(), "not created");
        story.wait_ms(500);
        story.expect(story.cluster.admin().delete_topic("brief").ok(), "not deleted");
        story.wait_ms(500);
      }
      return spread(story, &client::BalanceDescription::Broker::leaders);
    };
    story.expect(spread_after(15) > 5, "leaders moved while topics changed");
    story.expect(spread_after(40) <= 2, "changing topics stop the balancer for too long");
    return story.end();
  });
}

TEST(Balance, TheReplicationFactorRisesAndFalls) {
  tell([] {
    Story story(5);
    story.send(0, 20);
    for (const uint32_t replication : {5U, 1U, 3U}) {
      story.expect(story.cluster.admin().set_replication("t", replication).ok(), "refused");
      story.begin_send(1, 10);
      const auto has_changed = [&] {
        const auto topic = story.cluster.admin().describe_topic("t");
        return topic.ok() && std::ranges::all_of(topic->partitions, [&](const auto& partition) {
                 return partition.replicas.size() == replication && partition.missing == 0;
               });
      };
      for (int i = 0; i < 60 && !has_changed(); ++i) story.wait_ms(500);
      story.wait_ms(2000);
      story.expect(has_changed(), "the factor is not " + std::to_string(replication));
      story.send(0, 5);
    }
    const auto refused = story.cluster.admin().set_replication("t", 6);
    story.expect(!refused.ok() && refused.error().code == client::Code::kInvalidArgument,
                 "6 replicas were accepted on 5 brokers");
    story.read();
    return story.end();
  });
}

TEST(Balance, NewTopicsBeginWithEvenLeadersAndWaitForNoTimer) {
  Story story;
  std::map<size_t, int> leaders;
  ++leaders[story.leader(0)];
  ++leaders[story.leader(1)];
  for (int i = 0; i < 16; ++i) {
    const std::string name = "new" + std::to_string(i);
    const Time began = story.cluster.schedule().now();
    story.cluster.create_topic(name, {1, 3});
    EXPECT_LT(story.cluster.schedule().now().us - began.us, 600'000);
    ++leaders[static_cast<size_t>(
        story.cluster.admin().describe_topic(name).value().partitions.at(0).leader.value())];
  }
  EXPECT_EQ(leaders, (std::map<size_t, int>{{1, 6}, {2, 6}, {3, 6}}));
}

}  // namespace
}  // namespace strandlog::sim
