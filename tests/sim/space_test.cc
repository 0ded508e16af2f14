// The cluster's own work on brokers with little space.
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

constexpr uint64_t kSmallBudget = 100'000;

SimCluster::Options with_a_small_broker() {
  SimCluster::Options options{4, Story::small_files()};
  options.config.balance = {.is_enabled = true, .delay_ms = 1000, .hold_ms = 1000};
  options.config.retention_check_ms = 100;
  options.config.replace_after_ms = 5000;
  options.budgets[4] = kSmallBudget;
  return options;
}

uint64_t topic_bytes_on(Story& story, size_t broker) {
  uint64_t bytes = 0;
  for (const int partition : {0, 1}) {
    if (const auto* replica = story.find_replica(broker, partition)) bytes += replica->bytes;
  }
  return bytes;
}

void want(Story& story, int32_t broker, wire::Wanted wanted) {
  story.expect(story.cluster.admin().want_broker(broker, wanted).ok(),
               "a broker's state is refused");
}

/// Brokers 1 to 3 have both partitions, each larger than the budget of broker 4.
void fill_the_large_brokers(Story& story) {
  want(story, 4, wire::Wanted::kDraining);
  for (const int partition : {0, 1}) {
    for (int32_t to = 1; to <= 3 && story.find_replica(4, partition) != nullptr; ++to) {
      if (story.find_replica(static_cast<size_t>(to), partition) != nullptr) continue;
      CHECK(story.cluster.admin().move_replica("t", partition, 4, to, false).ok());
      story.expect_soon([&] { return story.find_replica(4, partition) == nullptr; },
                        "the replica stays on broker 4");
    }
  }
  for (const int partition : {0, 1}) story.send(partition, 300);
  want(story, 4, wire::Wanted::kActive);
}

std::vector<std::string> checked_end(Story& story) {
  story.cluster.expect_explained_deletions();
  return story.end();
}

TEST(Space, TheBalancerMovesNothingBeyondABudget) {
  tell(
      [] {
        Story story(with_a_small_broker());
        fill_the_large_brokers(story);
        story.wait_ms(60'000);
        story.expect(topic_bytes_on(story, 4) == 0, "broker 4 got a replica that does not fit");
        return checked_end(story);
      },
      Mutant::kCopiesIgnoreBudget);
}

TEST(Space, ARebuildThatDoesNotFitIsShownAndNotStarted) {
  tell([] {
    Story story(with_a_small_broker());
    fill_the_large_brokers(story);
    story.kill(3);
    story.wait_ms(40'000);
    story.expect(topic_bytes_on(story, 4) == 0, "broker 4 got a replica that does not fit");
    story.expect(story.events(1, "move-without-room") + story.events(2, "move-without-room") > 0,
                 "no event tells why the replicas are not rebuilt");
    story.start(3);
    return checked_end(story);
  });
}

// Each broker has room for its six partitions only, and a fourth replica of each waits for room.
TEST(Space, AWipedBrokerGetsItsOwnReplicasBeforeNewOnes) {
  tell([] {
    SimCluster::Options options = with_a_small_broker();
    options.config.balance.is_enabled = false;
    options.config.replace_after_ms = 600'000;
    for (size_t broker = 1; broker <= 4; ++broker) options.budgets[broker] = 720'000;
    Story story(options);
    story.cluster.create_topic("wide", {8, 3});
    for (int i = 0; i < 800; ++i) {
      story.client.produce({"wide", i % 8}, 8, 1000);
      story.wait_ms(5);
    }
    story.wait_ms(5000);
    const auto raised = story.cluster.admin().set_replication("wide", 4);
    story.expect(raised.ok(), "the replication factor is refused");
    for (size_t broker = 1; broker <= 4; ++broker) {
      story.wait_ms(20'000);
      story.kill(broker);
      story.cluster.broker(broker).wipe();
      story.start(broker);
      story.wait_ms(60'000);
    }
    story.cluster.expect_explained_deletions();
    return story.cluster.violations();
  });
}

TEST(Space, ReplicasLeaveABrokerThatOutgrowsItsBudget) {
  tell([] {
    Story story(with_a_small_broker());
    story.expect_soon([&] { return story.find_replica(4, 0) || story.find_replica(4, 1); },
                      "broker 4 gets no replica");
    for (const int partition : {0, 1}) story.send(partition, 300);
    story.cluster.wait_for(120'000, [&] { return topic_bytes_on(story, 4) == 0; });
    story.expect(topic_bytes_on(story, 4) == 0, "broker 4 stays above its budget");
    return checked_end(story);
  });
}

TEST(Space, ADeletionForTheBudgetIsAnEvent) {
  tell([] {
    SimCluster::Options options{1, with_a_small_broker().config};
    options.budgets[1] = kSmallBudget;
    Story story(options);
    story.send(0, 300);
    story.expect_soon([&] { return story.events(1, "budget-deleted") > 0; }, "no event tells");
    return story.cluster.violations();
  });
}

TEST(Space, TrimmedSegmentsAreDeleted) {
  tell(
      [] {
        broker::BrokerConfig config = Story::small_files();
        config.own_lifetimes.values.retention_bytes = 50'000;
        config.retention_check_ms = 100;
        Story story(3, config);
        story.send(0, 300);
        story.expect_soon([&] { return story.replica(1, 0).start.offset > Offset{200}; },
                          "retention deletes nothing");
        story.cluster.expect_space_freed();
        return checked_end(story);
      },
      Mutant::kTrimmedSegmentsStay);
}

// The leader removes itself with records in flight.
TEST(Space, AMoveOfTheLeaderMakesNoProducerSendAgain) {
  tell([] {
    Story story(4);
    for (int round = 0; round < 8; ++round) {
      const size_t from = story.leader(0);
      size_t to = 1;
      while (story.find_replica(to, 0) != nullptr) ++to;
      story.expect(
          story.cluster.admin()
              .move_replica("t", 0, static_cast<int32_t>(from), static_cast<int32_t>(to), false)
              .ok(),
          "the move is refused");
      for (int i = 0; i < 4000 && story.find_replica(from, 0) != nullptr; ++i) {
        story.client.produce({"t", 0}, 2, 10);
        story.wait_ms(2);
      }
      story.send(0, 1);
    }
    story.cluster.expect_undisturbed("t", false);
    return story.end();
  });
}

}  // namespace
}  // namespace strandlog::sim
