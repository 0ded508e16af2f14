// The verdict on a cluster, from what it says about itself.
#include "tools/cli/admin/health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace strandlog::tools {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

/// Three living brokers and six whole partitions.
HealthFindings well() {
  HealthFindings findings;
  findings.cluster.cluster = "c";
  findings.cluster.catalog_leader = 1;
  for (int32_t broker : {1, 2, 3}) {
    findings.cluster.brokers.push_back(
        {broker, "b" + std::to_string(broker) + ":1", "", true, 0, 0});
    client::BrokerStatus status;
    status.broker = broker;
    status.counters = {{"disk_free_bytes", 1u << 30}, {"replicas_faulty", 0}};
    findings.statuses.emplace(broker, status);
  }
  findings.partitions.total = 6;
  return findings;
}

client::BrokerStatus& status(HealthFindings& findings, int32_t broker) {
  return findings.statuses.at(broker).value();
}

TEST(Health, IsHealthyWithoutAReason) {
  const Health health = judge(well());
  EXPECT_EQ(health.exit, Exit::kDone);
  EXPECT_EQ(health.state(), "healthy");
  EXPECT_THAT(health.reasons, IsEmpty());
  EXPECT_EQ(health.document["disk_full"], Json::array());
}

TEST(Health, CountsTheFailuresThatTheWeakestPartitionSurvives) {
  auto findings = well();
  findings.catalog.note_replicas("__catalog", 0, 5, 5);
  EXPECT_EQ(judge(findings).margin, "can survive 2 broker failures (limited by __catalog/0)");
  findings.partitions.note_replicas("orders", 0, 3, 3);
  EXPECT_EQ(judge(findings).document["survivable_failures"], 1);
  findings.partitions.note_replicas("orders", 1, 2, 3);
  findings.partitions.note_replicas("orders", 2, 3, 3);
  EXPECT_EQ(judge(findings).margin, "can survive 0 broker failures (limited by orders/1)");
  findings.unlisted = "a timeout";
  EXPECT_EQ(judge(findings).margin, "");
}

TEST(Health, IsDegradedByABrokerThatRefusesWrites) {
  auto findings = well();
  status(findings, 2).counters["disk_full"] = 1;
  const Health health = judge(findings);
  EXPECT_EQ(health.exit, Exit::kDegraded);
  EXPECT_THAT(health.reasons,
              ElementsAre("broker 2 at b2:1 rejects writes: its disk is full (1.0 GiB free) "
                          "[docs/runbooks/disks.md#a-disk-is-full]"));
  EXPECT_EQ(health.document["disk_full"], Json::array({2}));
  status(findings, 2).counters["disk_full"] = 0;
  EXPECT_EQ(judge(findings).exit, Exit::kDone);
}

TEST(Health, DoesNotTakeTheNewOwnerOfAnAddressForTheOldOne) {
  auto findings = well();
  findings.cluster.brokers[1].alive = false;
  findings.cluster.brokers[1].address = findings.cluster.brokers[2].address;
  EXPECT_THAT(judge(findings).reasons,
              ElementsAre("broker 2 at b3:1 is unreachable, and broker 3 has its address now"));
}

TEST(Health, SaysWhatASilentBrokerThatRunsSaysItself) {
  auto findings = well();
  findings.cluster.brokers[1].alive = findings.cluster.brokers[2].alive = false;
  status(findings, 2).state = "this store is an older copy";
  findings.statuses.at(3) = client::Error{};
  EXPECT_THAT(judge(findings).reasons,
              ElementsAre("broker 2 at b2:1 is unreachable, but its process is running: this store "
                          "is an older copy",
                          "broker 3 at b3:1 is unreachable"));
}

TEST(Health, IsDegradedByABrokerWithHardlyAnySpace) {
  auto findings = well();
  status(findings, 3).counters["disk_free_bytes"] = 1u << 20;
  EXPECT_THAT(judge(findings).reasons,
              ElementsAre("broker 3 at b3:1 is almost out of disk space (1.0 MiB free) "
                          "[docs/runbooks/disks.md#a-disk-is-full]"));
}

TEST(Health, IsDegradedByDamageAndByAbsence) {
  auto findings = well();
  status(findings, 1).counters["replicas_faulty"] = 2;
  findings.cluster.brokers[1].alive = false;
  findings.statuses.erase(2);
  findings.statuses.erase(3);
  findings.statuses.emplace(3, client::Error{client::Code::kTimeout, {}, {}, "no answer"});
  findings.partitions.under_replicated = 4;
  const Health health = judge(findings);
  EXPECT_EQ(health.exit, Exit::kDegraded);
  EXPECT_THAT(health.reasons,
              ElementsAre(HasSubstr("2 replicas out of service"), "broker 2 at b2:1 is unreachable",
                          HasSubstr("does not respond: no answer"),
                          "4 of 6 partitions are under-replicated"));
  EXPECT_EQ(health.document["brokers_alive"], 2);
}

client::TopicDescription topic_on(const std::vector<std::string>& states) {
  client::TopicDescription topic{"t", "", {}, {}};
  auto& partition = topic.partitions.emplace_back();
  partition.leader = 1;
  for (const auto& state : states) {
    const auto broker = static_cast<int32_t>(partition.replicas.size() + 1);
    partition.replicas.push_back({broker, 0, state, 0});
  }
  return topic;
}

TEST(Health, CountsAPartitionAsFailedBelowItsMinimumInSync) {
  auto topic = topic_on({"in_sync", "in_sync", "in_sync"});
  auto findings = well();
  findings.partitions.add(topic);
  EXPECT_EQ(judge(findings).document["survivable_failures"], 1);
  topic.settings["min.insync.replicas"] = "3";
  findings.partitions.add(topic);
  EXPECT_EQ(judge(findings).document["survivable_failures"], 0);
}

TEST(Health, IsDegradedWhenTheCatalogsOwnGroupLacksAReplica) {
  auto findings = well();
  findings.catalog.add(topic_on({"in_sync", "in_sync", "lost"}));
  const Health health = judge(findings);
  EXPECT_EQ(health.exit, Exit::kDegraded);
  EXPECT_THAT(health.reasons, ElementsAre("the catalog is under-replicated"));
}

TEST(Health, NamesWhatWouldHaveNoMajorityWithoutABroker) {
  auto findings = well();
  findings.in_danger.broker = 2;
  findings.in_danger.add(topic_on({"in_sync", "in_sync", "in_sync"}), 2);
  findings.in_danger.add(topic_on({"offline"}), 2);  // it has no part in it
  EXPECT_EQ(judge(findings).exit, Exit::kDone);
  EXPECT_EQ(judge(findings).document["without_majority"], Json::array());

  findings.in_danger.add(topic_on({"in_sync", "in_sync", "offline"}), 2);

  const Health health = judge(findings);
  EXPECT_EQ(health.exit, Exit::kDegraded);
  EXPECT_THAT(health.reasons,
              ElementsAre("without broker 2, 1 partition would have no majority: t/0"));
  EXPECT_EQ(health.document["without_majority"], Json::array({"t/0"}));
}

TEST(Health, DoesNotCountAReplicaOnAFullDiskTowardTheMajority) {
  auto findings = well();
  findings.statuses.at(3)->counters["disk_full"] = 1;

  findings.in_danger.add(topic_on({"in_sync", "in_sync", "in_sync"}), 3, findings.statuses);
  EXPECT_THAT(findings.in_danger.partitions, IsEmpty());
  findings.in_danger.add(topic_on({"in_sync", "in_sync", "in_sync"}), 2, findings.statuses);
  EXPECT_THAT(findings.in_danger.partitions, ElementsAre("t/0"));
}

TEST(Health, IsUnavailableWithoutLeadersWhateverElseIsWrong) {
  auto findings = well();
  findings.partitions.leaderless = 1;
  findings.cluster.brokers[0].alive = false;
  EXPECT_EQ(judge(findings).exit, Exit::kUnavailable);
  findings = well();
  findings.cluster.catalog_leader = 0;
  EXPECT_EQ(judge(findings).state(), "unavailable");
  EXPECT_EQ(unavailable("why").document["reasons"], Json::array({"why"}));
}

TEST(Health, DoesNotCountAReplicaThatIsBehind) {
  const auto topic = topic_on({"in_sync", "in_sync", "behind"});
  InDanger danger;
  danger.add(topic, 2);
  EXPECT_THAT(danger.partitions, ElementsAre("t/0"));
  EXPECT_TRUE(is_under_replicated(topic.partitions.at(0)));
}

TEST(Health, AStopMustLeaveMinInSyncReplicas) {
  auto topic = topic_on({"in_sync", "in_sync", "in_sync"});
  topic.settings["min.insync.replicas"] = "3";
  InDanger danger;
  danger.add(topic, 2);
  EXPECT_THAT(danger.partitions, ElementsAre("t/0"));
}

}  // namespace
}  // namespace strandlog::tools
