// Every kind of state through every move, against a model (I54).
#include <gtest/gtest.h>

#include "broker/catalog/leader_epochs.h"
#include "broker/catalog/queue_registry.h"
#include "tests/sim/sources.h"
#include "tests/sim/state_model.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

/// A cluster with one of everything, whose third broker then misses a change of everything.
class StateMoves : public testing::TestWithParam<uint64_t> {
 protected:
  StateMoves() {
    source_.come_to_life();
    source_.run_ms(3000);
    CHECK(source_.admin().create_topic({"copied", 1, 0, {}}).ok());
    model.emplace(world, bucket.get(), Dice(GetParam()));
    world.create_point();
    world.cluster.run_ms(2000);
  }
  // The links have connections in the source's network.
  ~StateMoves() override {
    for (const auto& broker : world.cluster.brokers()) broker->kill();
  }

  void change_while_a_broker_lags(bool adds_topic) {
    world.cluster.broker(3).kill();
    world.cluster.run_ms(3000);
    model->change_everything(adds_topic);
    world.create_point();
  }

  static uint64_t epoch_of(StateCluster& one) {
    return broker::LeaderEpochs(one.catalog(), one.catalog().topic_named("orders")->id).base();
  }

  void expect_model(StateCluster& one, const client::StatePlan& plan) {
    StateModel::check(one, model->facts(), plan);
    model->check_applications(one);
    EXPECT_EQ(one.cluster.violations(), Violations());
  }

  SimCluster::Options options(size_t brokers, bool has_links) {
    SimCluster::Options options = StateCluster::options(brokers, bucket);
    options.schedule = &schedule_;
    if (has_links)
      options.sources = [this](std::function<void()> wake) {
        return std::make_unique<SimSources>(source_, schedule_, is_cut_, std::move(wake));
      };
    return options;
  }

 private:
  Schedule schedule_{GetParam()};
  bool is_cut_ = false;
  SimCluster source_{GetParam(), {.brokers = 1, .config = {}, .schedule = &schedule_}};

 protected:
  const std::shared_ptr<SimBucket> bucket = std::make_shared<SimBucket>();
  StateCluster world{GetParam() + 100, options(3, true)};
  std::optional<StateModel> model;
};

TEST_P(StateMoves, AForcedRecoveryAtTheRestorePointIsExact) {
  change_while_a_broker_lags(false);
  world.lose_disks({1, 2});
  const client::StatePlan plan = world.plan_recovery();
  ASSERT_TRUE(world.force_recovery());

  EXPECT_TRUE(plan.is_exact);
  for (const client::StatePlan::Effect& one : plan.effects)
    EXPECT_TRUE(one.effect == "changed" || one.effect == "stale") << one.text;
  expect_model(world, plan);
}

TEST_P(StateMoves, AForcedRecoveryOffersWhatOnlyTheRestorePointHas) {
  change_while_a_broker_lags(true);
  world.lose_disks({1, 2});
  const client::StatePlan plan = world.plan_recovery();
  ASSERT_TRUE(world.force_recovery());

  EXPECT_FALSE(plan.is_exact);
  EXPECT_TRUE(find_effect(plan, "restorable", "late") &&
              find_effect(plan, "restorable", "letters"));
  world.restore({.archive = plan.archive, .topic = "late"});
  EXPECT_EQ(world.read("late").size(), 3U);
  expect_model(world, plan);
}

TEST_P(StateMoves, AForcedRecoveryKeepsASurvivorThatIsNewer) {
  model->change_everything(true);
  world.lose_disks({1, 2});
  const client::StatePlan plan = world.plan_recovery();
  ASSERT_TRUE(world.force_recovery());

  EXPECT_FALSE(plan.is_exact);
  EXPECT_TRUE(find_effect(plan, "repeated", "reader") && find_effect(plan, "repeated", "work"));
  expect_model(world, {});
}

TEST_P(StateMoves, AForcedRecoveryGoesOnAfterACrashOfItsController) {
  change_while_a_broker_lags(false);
  world.lose_disks({1, 2});
  const client::StatePlan plan = world.plan_recovery();
  ASSERT_TRUE(world.cluster.admin().write_off("__catalog", 0, client::ArchiveUse::kRequired).ok());
  // It has applied some of the restore point's state.
  ASSERT_TRUE(world.cluster.wait_for(
      10'000, [&] { return world.catalog().access().user("user2") != nullptr; }));
  world.cluster.broker(3).lose_power({});
  world.cluster.broker(3).start();
  ASSERT_TRUE(world.force_recovery());

  expect_model(world, plan);
}

TEST_P(StateMoves, TwoRestoresOfTheClusterKeepEverythingAndRaiseTheEpochs) {
  change_while_a_broker_lags(true);
  world.lose_disks({1, 2});
  const client::StatePlan recovery = world.plan_recovery();
  ASSERT_TRUE(world.force_recovery());  // which adds a million terms
  world.restore({.archive = recovery.archive, .topic = "late"});
  ASSERT_TRUE(world.cluster.admin().delete_topic("spare1").ok());
  world.create_point();
  const TopicId first_id = world.catalog().topic_named("jobs")->id;

  StateCluster small(1, options(1, false));
  client::StatePlan plan = small.restore({"", world.cluster.admin().backup({}).value().archive});
  small.create_point();
  StateCluster large(2, options(3, false));
  large.restore({"", small.cluster.admin().backup({}).value().archive});

  EXPECT_GT(epoch_of(small), epoch_of(world) + 1'000'000);
  EXPECT_GT(epoch_of(large), epoch_of(small));
  EXPECT_TRUE(find_effect(plan, "changed", "orders"));
  EXPECT_EQ(large.catalog().topic_named("orders")->partitions[0].replicas.size(), 3U);
  const auto former =
      broker::former_ids_of(large.catalog(), "work", large.catalog().topic_named("jobs")->id);
  ASSERT_EQ(former.size(), 2U);
  EXPECT_TRUE(former[0].starts_with(first_id.text()));
  expect_model(small, plan);
  expect_model(large, plan);
}

TEST_P(StateMoves, ARestoreOfTopicsBringsTheirGroupsAndQueues) {
  change_while_a_broker_lags(false);
  world.cluster.broker(3).start();
  auto admin = world.cluster.admin();
  ASSERT_TRUE(admin.delete_queue("work").ok() && admin.delete_topic("orders").ok() &&
              admin.delete_topic("jobs").ok());
  world.cluster.run_ms(3000);

  for (const char* topic : {"orders", "jobs"}) world.restore({.topic = topic});

  expect_model(world, {});
}

TEST_P(StateMoves, AnUndeletionKeepsEverything) {
  change_while_a_broker_lags(false);
  const uint64_t epoch = epoch_of(world);
  auto admin = world.cluster.admin();
  for (const char* topic : {"orders", "jobs"}) ASSERT_TRUE(admin.delete_topic(topic).ok());
  world.cluster.broker(3).start();
  world.cluster.run_ms(70'000);  // the offsets' sweep has run

  for (const char* topic : {"orders", "jobs"}) ASSERT_TRUE(admin.undelete_topic(topic, "").ok());
  world.cluster.run_ms(3000);

  EXPECT_GT(epoch_of(world), epoch);
  expect_model(world, {});
}

INSTANTIATE_TEST_SUITE_P(Seeds, StateMoves, testing::Values(1, 2));

}  // namespace
}  // namespace strandlog::sim
