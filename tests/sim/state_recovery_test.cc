// Forced recoveries whose result is not exact: their plans, their holds and their transactions
// (I54).
#include <gtest/gtest.h>

#include <algorithm>

#include "broker/catalog/backup_rows.h"
#include "store/archive/restore_point.h"
#include "tests/sim/state_model.h"

namespace strandlog::sim {
namespace {

class StateRecovery : public testing::Test {
 protected:
  void begin(size_t brokers = 3) {
    world.emplace(5, StateCluster::options(brokers, bucket));
    ASSERT_TRUE(admin().create_topic({"orders", 1, 3, {{"retention.bytes", "30000"}}}).ok());
    world->create_point();
  }
  void TearDown() override { EXPECT_EQ(world->cluster.violations(), std::vector<std::string>()); }

  client::AdminCore admin() { return world->cluster.admin(); }
  void stop(size_t broker) {
    world->cluster.run_ms(2000);
    world->cluster.broker(broker).kill();
    world->cluster.run_ms(3000);
  }
  void commit(const std::string& group, int64_t offset) {
    world->insist("commit", [&] {
      return admin().set_offsets(group, {{{"orders", 0}, offset}}).ok();
    });
  }
  void lift_limit() {
    world->insist("lift the limit", [&] {
      return admin().alter_topic({"orders", {{"retention.bytes", "-1"}}}).ok();
    });
  }
  std::string newest_url() {
    return bucket->list(StateCluster::kUrl + std::string("/points/")).value().back();
  }
  store::RestorePoint newest_point() {
    return store::RestorePoint::decode(bucket->objects.at(newest_url())).value();
  }
  std::string fact(const StateFact& wanted) { return world->observe()[wanted]; }
  bool has_condition(const std::string& name) {
    for (const std::string& address : world->cluster.client_addresses()) {
      const auto status = admin().broker_status(address);
      if (status.ok() &&
          std::ranges::count(status->conditions, name, &client::BrokerCondition::name) > 0)
        return true;
    }
    return false;
  }

  /// Sends a record and the group's offset 7, and commits if that is set later.
  void begin_transaction(const std::string& id, const std::string& group) {
    auto is_sent = std::make_shared<bool>(false);
    world->add_process().start([=, this](ClientProcess& self) {
      auto producer =
          self.client
              .producer({.transactional_id = id, .transaction_timeout = std::chrono::minutes(15)})
              .value();
      *is_sent =
          producer.init_transactions().ok() && producer.begin_transaction().ok() &&
          (group != "reader" || producer.send_sync({"orders", 0, {}, "1000", {}, {}}).ok()) &&
          producer.send_offsets({{{"orders", 0}, 7}}, {group}).ok();
      while (!commits) self.runtime->pause(100);
      (void)producer.commit_transaction().ok();
    });
    ASSERT_TRUE(world->cluster.wait_for(30'000, [&] { return *is_sent; }));
  }

  const std::shared_ptr<SimBucket> bucket = std::make_shared<SimBucket>();
  bool commits = false;
  std::optional<StateCluster> world;
};

TEST_F(StateRecovery, ATopicThatExceededItsRecoveredLimitKeepsItsRecordsUntilTheLimitIsSet) {
  begin();
  ASSERT_TRUE(admin().create_topic({"rolling", 1, 3, {{"retention.bytes", "30000"}}}).ok());
  world->produce("rolling", 0, 600);
  world->create_point();
  stop(3);
  lift_limit();  // no restore point has it, but the records are uploaded
  world->produce("orders", 0, 600);
  world->cluster.run_ms(5000);
  world->produce("orders", 600, 20);
  world->lose_disks({1, 2});
  const client::StatePlan plan = world->plan_recovery();
  ASSERT_TRUE(world->force_recovery());

  EXPECT_TRUE(find_effect(plan, "deleted", "orders"));
  EXPECT_FALSE(find_effect(plan, "held", "rolling"));
  EXPECT_EQ(world->read("orders").begin()->second, 0);
  EXPECT_TRUE(has_condition("retention-held"));
  EXPECT_EQ(world->catalog().recovering().size(), 1U);

  ASSERT_TRUE(admin().alter_topic({"orders", {{"retention.ms", "-1"}}}).ok());
  EXPECT_EQ(world->catalog().recovering().size(), 1U);
  ASSERT_TRUE(
      admin().alter_topic({"orders", {{"retention.bytes", "30000"}}, {"retention.ms"}}).ok());
  world->cluster.run_ms(5000);
  EXPECT_GT(admin().describe_topic("orders").value().partitions[0].start, 500);
  world->cluster.expect_healthy();
}

TEST_F(StateRecovery, ARevivedCompactionPolicyIsHeld) {
  begin();
  const std::map<std::string, std::string> compacted{{"cleanup.policy", "compact"},
                                                     {"segment.ms", "2000"}};
  ASSERT_TRUE(admin().create_topic({"history", 1, 3, compacted}).ok());
  world->create_point();
  stop(3);
  ASSERT_TRUE(admin().alter_topic({"history", {{"cleanup.policy", "delete"}}}).ok());
  for (int first = 0; first < 600; first += 200) {
    world->produce("history", first, 200);
    world->cluster.run_ms(15'000);
  }
  world->lose_disks({1, 2});
  ASSERT_TRUE(world->force_recovery());
  const auto is_compacted = [&] {
    return std::ranges::any_of(world->cluster.broker(3).store().replicas(), [](const auto& one) {
      return one.second.spec.topic_name == "history" && one.second.prefix;
    });
  };

  world->cluster.run_ms(40'000);
  EXPECT_FALSE(is_compacted()) << "I54: an outdated policy has compacted the topic";
  EXPECT_TRUE(has_condition("retention-held"));

  ASSERT_TRUE(
      admin().alter_topic({"history", {{"retention.ms", "-1"}, {"retention.bytes", "-1"}}}).ok());
  EXPECT_TRUE(world->cluster.wait_for(60'000, is_compacted));
}

TEST_F(StateRecovery, ThePlanNamesOnlyTheGroupsThatCanRepeat) {
  begin();
  lift_limit();
  world->produce("orders", 0, 10);
  commit("reader", 4);
  commit("idle", 0);
  ASSERT_TRUE(admin().delete_group("idle").ok());
  world->create_point();
  world->produce("orders", 10, 10);
  ASSERT_TRUE(admin().create_topic({"table", 1, 3, {{"cleanup.policy", "compact"}}}).ok());
  world->run([](client::Client& client) {
    EXPECT_TRUE(client.producer({}).value().send_sync({"table", 0, "key", "1", {}, {}}).ok());
  });
  commit("finished", 22);
  stop(3);
  commit("reader", 15);
  world->lose_disks({1, 2});
  const client::StatePlan plan = world->plan_recovery();
  ASSERT_TRUE(world->force_recovery());

  const auto* repeated = find_effect(plan, "repeated", "reader");
  ASSERT_TRUE(repeated && repeated->ranges.size() == 1);
  EXPECT_EQ(std::pair(repeated->ranges[0].begin, repeated->ranges[0].end),
            std::pair(int64_t{4}, int64_t{22}));
  EXPECT_EQ(fact({"group", "reader", "offset"}), "4");
  EXPECT_FALSE(find_effect(plan, "repeated", "finished") || find_effect(plan, "repeated", "idle") ||
               find_effect(plan, "missing", "reader"));
  EXPECT_TRUE(find_effect(plan, "missing", "finished"));
  EXPECT_TRUE(find_effect(plan, "deleted", "table"));
}

TEST_F(StateRecovery, GroupsComeBackThatTheSurvivorHasNeverHeardOf) {
  begin();
  stop(3);
  world->produce("orders", 0, 10);
  commit("reader", 6);
  world->create_point();
  world->lose_disks({1, 2});
  EXPECT_TRUE(world->plan_recovery().is_exact);
  ASSERT_TRUE(world->force_recovery());

  EXPECT_EQ(fact({"group", "reader", "offset"}), "6");
}

TEST_F(StateRecovery, AReleasedRestorePointIsOrderedByItsClaimAndItsCommitTimes) {
  begin();
  world->produce("orders", 0, 10);
  commit("reader", 8);
  stop(3);
  lift_limit();
  commit("reader", 2);
  world->create_point();
  store::RestorePoint point = newest_point();
  point.catalog.reset();  // which makes it one of format 2
  bucket->objects.at(newest_url()) = point.encode();
  world->lose_disks({1, 2});
  ASSERT_TRUE(world->force_recovery());

  EXPECT_EQ(fact({"group", "reader", "offset"}), "2");
  EXPECT_EQ(fact({"topic", "orders", "configs"}), "retention.bytes=-1 ");
}

TEST_F(StateRecovery, WaitsForAnUnreadableArchiveUntilTheOperatorGivesItUp) {
  begin();
  commit("reader", 0);
  stop(3);
  lift_limit();
  world->create_point();
  world->lose_disks({1, 2});
  bucket->is_down = true;
  ASSERT_TRUE(admin().write_off("__catalog", 0, client::ArchiveUse::kRequired).ok());
  world->cluster.run_ms(30'000);

  EXPECT_TRUE(has_condition("recovery-unfinished"));
  EXPECT_FALSE(admin().alter_topic({"orders", {{"retention.ms", "-1"}}}).ok());
  ASSERT_TRUE(world->force_recovery(client::ArchiveUse::kIgnored));
  EXPECT_EQ(fact({"topic", "orders", "configs"}), "retention.bytes=30000 ");
}

TEST_F(StateRecovery, AReleasedProgramIsNotStoppedByAnUnreadableArchive) {
  begin();
  commit("reader", 0);
  stop(3);
  world->lose_disks({1, 2});
  bucket->is_down = true;

  ASSERT_TRUE(world->force_recovery(client::ArchiveUse::kIfReadable));

  EXPECT_EQ(fact({"group", "reader", "offset"}), "0");
}

TEST_F(StateRecovery, ATransactionCommitsIfAPartitionHasItsMarker) {
  begin();
  lift_limit();
  world->produce("orders", 0, 10);
  begin_transaction("app", "reader");
  stop(3);
  commits = true;
  world->cluster.run_ms(2000);
  world->produce("orders", 10, 40);  // an upload has the marker
  world->lose_disks({1, 2});
  ASSERT_TRUE(world->force_recovery());

  EXPECT_EQ(world->read("orders").at(11), 1000);
  EXPECT_EQ(fact({"group", "reader", "offset"}), "7");
}

// Its producer's previous transaction has the same epoch, and has committed.
TEST_F(StateRecovery, ATransactionWithoutItsOwnMarkerAborts) {
  begin();
  world->run([&](client::Client& client) {
    auto producer =
        client
            .producer({.transactional_id = "app", .transaction_timeout = std::chrono::minutes(15)})
            .value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send({"orders", 0, {}, "1", {}, {}}).ok() &&
                producer.commit_transaction().ok() && producer.begin_transaction().ok() &&
                producer.send_sync({"orders", 0, {}, "2", {}, {}}).ok());
    for (const size_t broker : {3U, 1U, 2U}) world->cluster.broker(broker).kill();
  });
  world->lose_disks({1, 2});
  const client::StatePlan plan = world->plan_recovery();
  ASSERT_TRUE(world->force_recovery());

  EXPECT_TRUE(find_effect(plan, "aborted", "orders"));
  EXPECT_EQ(world->read("orders"), (std::map<int64_t, int>{{0, 1}}));
}

TEST_F(StateRecovery, OffsetsOfALostTransactionDoNotStayPendingInALiveLog) {
  begin(5);
  commit("first", 0);
  const broker::CatalogTopic groups = *world->catalog().topic_named(wire::kGroupsTopic);
  const auto log_of = [&](const std::string& name) -> const broker::CatalogPartition& {
    return groups.partitions[wire::partition_of_group(
        name, static_cast<uint32_t>(groups.partitions.size()))];
  };
  // The lagging broker and the first lost one hold no replica of the group's log.
  std::string id, group = "audit";
  std::vector<size_t> lost;
  for (int number = 0; number < 200 && lost.size() != 3; ++number) {
    id = "app" + std::to_string(number);
    lost.clear();
    for (const wire::CatalogReplica& replica : log_of(id).replicas)
      lost.insert(log_of(group).on(replica.broker) ? lost.end() : lost.begin(),
                  replica.broker.value);
    if (log_of(group).on(BrokerId{lost[1]})) lost.clear();
  }
  ASSERT_EQ(lost.size(), 3U);
  commit(group, 0);
  stop(lost[0]);
  begin_transaction(id, group);
  world->lose_disks({lost[1], lost[2]});
  ASSERT_TRUE(world->force_recovery());

  EXPECT_EQ(fact({"group", group, "offset"}), "0");
  commits = true;
}

TEST_F(StateRecovery, GroupsWithoutAnyReplicaComeBackFromTheRestorePoint) {
  begin(5);
  world->produce("orders", 0, 10);
  commit("reader", 6);
  world->create_point();
  const broker::CatalogTopic& groups = *world->catalog().topic_named(wire::kGroupsTopic);
  const auto count = static_cast<uint32_t>(groups.partitions.size());
  std::vector<size_t> lost;
  for (const auto& replica : groups.partitions[wire::partition_of_group("reader", count)].replicas)
    lost.push_back(replica.broker.value);
  world->cluster.run_ms(15'000);
  world->lose_disks(lost);
  ASSERT_TRUE(world->force_recovery());

  EXPECT_EQ(fact({"group", "reader", "offset"}), "6");
  world->produce("orders", 10, 1);
  world->cluster.expect_healthy();
}

TEST_F(StateRecovery, APartitionThatOnlyTheRestorePointHasUsesNoOffsetTwice) {
  begin();
  const auto send = [&] {
    int64_t offset = -1;
    world->run([&](client::Client& client) {
      offset = client.producer({}).value().send_sync({"orders", 1, {}, "1", {}, {}}).value().offset;
    });
    return offset;
  };
  stop(3);
  ASSERT_TRUE(admin().alter_topic({"orders", {}, {}, 2}).ok());
  const int64_t before = send();
  world->create_point();
  world->lose_disks({1, 2});
  ASSERT_TRUE(world->force_recovery());

  EXPECT_GT(send(), before + 1'000'000'000);
}

TEST_F(StateRecovery, ARestorePointUnderTrafficIsExactOnlyIfItsObjectsEndWithIt) {
  begin();
  lift_limit();
  stop(3);
  world->add_process().start([this](ClientProcess& self) {
    auto producer = self.client.producer({}).value();
    while (!commits && producer.send_sync({"orders", 0, {}, "1", {}, {}}).ok())
      self.runtime->pause(5);
  });
  world->cluster.run_ms(100);
  world->create_point();
  commits = true;
  const auto point_end =
      static_cast<size_t>(newest_point().topics.at(0).partitions.at(0).end.value);
  world->lose_disks({1, 2});
  const client::StatePlan plan = world->plan_recovery();
  ASSERT_TRUE(world->force_recovery());

  EXPECT_GT(world->read("orders").size(), point_end);
  EXPECT_FALSE(plan.is_exact);
}

TEST_F(StateRecovery, EachRestoredTopicOfADeletedQueueKeepsItsJobs) {
  begin();
  ASSERT_TRUE(admin().create_topic({"more", 1, 3, {}}).ok());
  ASSERT_TRUE(
      admin().create_queue({"work", {"orders", "more"}, {{wire::kQueueReset, "latest"}}}).ok());
  for (const char* topic : {"orders", "more"}) world->produce(topic, 0, 4);

  world->create_point();
  ASSERT_TRUE(admin().delete_queue("work").ok() && admin().delete_topic("orders").ok() &&
              admin().delete_topic("more").ok());

  for (const char* topic : {"orders", "more"})
    EXPECT_FALSE(find_effect(world->restore({.topic = topic}), "dropped", "work"));

  EXPECT_EQ(fact({"queue", "work", "unfinished"}), "8");
}

TEST_F(StateRecovery, ACancelledRestoreShowsInHealthUntilItsTopicIsDeleted) {
  begin();
  world->produce("orders", 0, 20);
  world->create_point();
  std::erase_if(bucket->objects,
                [](const auto& one) { return one.first.find("/logs/") != std::string::npos; });
  ASSERT_TRUE(
      admin().backup(client::restore_request({.topic = "orders", .new_name = "copy"})).ok());
  world->cluster.run_ms(3000);
  ASSERT_TRUE(admin().backup({wire::BackupRequest::Action::kCancelRestore}).ok());
  world->cluster.run_ms(3000);

  EXPECT_TRUE(has_condition("restore-incomplete"));
  ASSERT_TRUE(admin().delete_topic("copy").ok());
  world->cluster.run_ms(3000);
  EXPECT_FALSE(has_condition("restore-incomplete"));
}

TEST_F(StateRecovery, AnAdoptionIncludesWhatItsArchivesClusterHadAdopted) {
  begin();
  const std::string first = admin().backup({}).value().archive;
  const auto adopt = [](StateCluster& one, const std::string& archive) {
    one.restore({"", archive});
    one.create_point();
    EXPECT_TRUE(broker::other_archives(one.catalog()).adopted.empty());  // a drill expires nothing
    one.ask(wire::BackupRequest{.action = wire::BackupRequest::Action::kAdopt, .archive = archive});
    one.create_point();
  };
  StateCluster second(1, StateCluster::options(1, bucket)),
      third(2, StateCluster::options(1, bucket));
  adopt(second, first);
  adopt(third, second.cluster.admin().backup({}).value().archive);

  EXPECT_EQ(broker::other_archives(third.catalog()).adopted.size(), 2U);
  EXPECT_TRUE(broker::other_archives(third.catalog()).adopted.contains(first));
}

}  // namespace
}  // namespace strandlog::sim
