// What the brokers' timers decide. With real processes, a test of these would race the timer.
#include <gtest/gtest.h>

#include "tests/sim/backup_story.h"

namespace strandlog::sim {
namespace {

client::PartitionDescription first_partition_of(Story& story, const std::string& topic) {
  return story.cluster.admin().describe_topic(topic).value().partitions.at(0);
}

// The controller counts a silent broker as alive for a second, and places replicas on it.
std::vector<std::string> a_topic_is_placed_on_a_silent_broker() {
  broker::BrokerConfig config = Story::small_files();
  config.create_timeout_ms = 2000;
  Story story(4, config);
  SimCluster& cluster = story.cluster;
  const size_t silent = cluster.admin().describe_cluster().value().catalog_leader == 4 ? 3 : 4;
  cluster.broker(silent).pause();
  const Time began = cluster.schedule().now();
  cluster.create_topic("late", {4, 3});
  story.expect(cluster.schedule().now() >= began.plus_ms(config.create_timeout_ms),
               "the creation did not wait for the silent broker");
  cluster.broker(silent).resume();
  story.wait_ms(3000);
  const client::TopicDescription topic = cluster.admin().describe_topic("late").value();
  for (const auto& partition : topic.partitions) {
    story.expect(partition.replicas.size() == 3, "a partition lacks a replica");
    for (const auto& replica : partition.replicas)
      story.expect(static_cast<size_t>(replica.broker) != silent,
                   "the silent broker has a replica");
  }
  return story.end();  // which also finds a replica that a broker has and the catalog does not
}

TEST(Timers, ACreationThatWaitsForASilentBrokerRestartsElsewhere) {
  tell(a_topic_is_placed_on_a_silent_broker);
}

// `disturb` acts on a follower, or on all brokers, for longer than an election timeout.
std::vector<std::string> the_leader_stays(const std::function<void(Story&, size_t)>& disturb) {
  Story story;
  story.send(0, 5);
  const uint64_t term = first_partition_of(story, "t").term;
  disturb(story, story.followers(0).first);
  story.wait_ms(5000);
  story.send(0, 5);
  story.expect(first_partition_of(story, "t").term == term, "there was an election");
  return story.end();
}

void cut_off_for_a_while(Story& story, size_t broker, bool also_outbound) {
  const std::string& host = story.cluster.broker(broker).host();
  for (const auto& other : story.cluster.brokers()) {
    if (other->host() == host) continue;
    story.cluster.network().cut(other->host(), host);
    if (also_outbound) story.cluster.network().cut(host, other->host());
  }
  story.wait_ms(8000);
  story.send(0, 5);
  story.cluster.network().heal_all();
}

TEST(Timers, AnIsolatedFollowerCausesNoElection) {
  tell([] {
    return the_leader_stays(
        [](Story& story, size_t one) { cut_off_for_a_while(story, one, true); });
  });
}

TEST(Timers, AFollowerThatReceivesNothingCausesNoElection) {
  tell([] {
    return the_leader_stays(
        [](Story& story, size_t one) { cut_off_for_a_while(story, one, false); });
  });
}

TEST(Timers, AFollowersStalledDiskCausesNoElection) {
  tell([] {
    return the_leader_stays([](Story& story, size_t one) {
      story.cluster.broker(one).stall_disk(8000);
      story.send(0, 5);
      story.wait_ms(8000);
      story.expect(story.events(one, "disk-stalled") > 0, "the stall was not reported");
    });
  });
}

TEST(Timers, FlushesBelowDiskStallCauseNoElection) {
  tell([] {
    return the_leader_stays([](Story& story, size_t /*follower*/) {
      for (int round = 0; round < 10; ++round) {
        for (const auto& broker : story.cluster.brokers()) broker->stall_disk(700);
        story.send(0, 1);
      }
    });
  });
}

TEST(Timers, RestoredRecordsGetTheTimeThatTheySpentInTheArchive) {
  SimCluster::Options options = with_backups(kNoBackupDueMs, kNoBackupDueMs);
  options.config.own_lifetimes.values.retention_ms = 10'000;
  BackupStory story(options);
  story.send(0, 1);
  story.checker.create_point();
  story.wait_ms(20'000);
  ASSERT_EQ(first_partition_of(story, "t").start, 1);

  client::AdminCore admin = story.cluster.admin();
  const wire::BackupRequest restore{
      .action = wire::BackupRequest::Action::kRestore, .topic = "t", .new_name = "u"};
  ASSERT_TRUE(admin.backup(restore).ok());
  ASSERT_TRUE(story.cluster.wait_for(
      10'000, [&] { return admin.backup({}).value().restore.value().state == "done"; }));
  story.wait_ms(8000);
  EXPECT_EQ(first_partition_of(story, "u").start, 0);
  story.wait_ms(20'000);
  EXPECT_GT(first_partition_of(story, "u").start, 0);
}

}  // namespace
}  // namespace strandlog::sim
