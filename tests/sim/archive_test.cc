// Wrong locations, packs, old partitions and recovery. These tests must notice mutants 73 and 74.
#include <gtest/gtest.h>

#include "tests/sim/backup_story.h"
#include "tests/sim/bank_workload.h"
#include "tests/sim/location_faults.h"
#include "tests/sim/tier_workload.h"

namespace strandlog::sim {
namespace {

SimCluster::Options with_packs(int64_t interval_ms, int64_t retention_ms) {
  SimCluster::Options options = with_backups(interval_ms, retention_ms);
  options.config.archive.object_bytes = 1u << 20;
  return options;
}

std::vector<std::string> every_wrong_location() {
  BackupStory story(with_packs(6000, 20'000));
  story.checker.create_point();
  TierWorkload tiers(story.cluster, story.bucket, 1);
  tiers.finish();
  LocationFaults faults(story.cluster, story.bucket);
  for (uint64_t i = 0; i < 2 * LocationFaults::kKinds && story.cluster.violations().empty(); ++i) {
    const size_t raised = story.all_events("condition-raised");
    faults.begin(static_cast<LocationFaults::Kind>(i / 2), i % 2 == 0 ? 0 : story.leader(0));
    story.send(0, 20);
    story.wait_ms(15'000);
    story.expect(story.all_events("condition-raised") > raised,
                 "I45: fault " + std::to_string(i) + " is not reported");
    faults.end();
    story.checker.create_point();
    story.wait_ms(5000);
  }
  story.read();
  story.expect(tiers.evicted().contains("t"), "nothing was evicted");
  story.expect(story.all_events("archive-forked") == 0, "the cluster has left its archive");
  return story.restore_all();
}

TEST(Archive, AWrongLocationIsReportedAndLosesNothing) {
  tell(every_wrong_location, Mutant::kArchiveTrustsAnyLocation);
}

std::vector<std::string> tails_are_packed_merged_and_expired() {
  BackupStory story(with_packs(kNoBackupDueMs, 4000));
  std::string first;
  for (int round = 0; round < 24; ++round) {
    story.send(0, 1);
    story.send(1, 1);
    story.checker.create_point();
    if (round == 0) first = story.list("/logs/").at(0);
    if (round == 10) story.make_leader(story.followers(0).first, 0);
    story.wait_ms(1000);
  }
  for (const std::string& url : story.list("/logs/"))
    story.expect(store::PackName::parse(url) && url != first, "it should not have " + url);
  return story.restore_all();
}

TEST(Archive, SmallTailsSharePacks) {
  tell(tails_are_packed_merged_and_expired, Mutant::kExpiryIgnoresPacks);
}

TEST(Archive, AnIdleTailGetsItsOwnObjectAndFreesItsPack) {
  BackupStory story(with_packs(100, 1000));
  story.bucket.on_new_object = {};
  story.send(0, 1);
  story.wait_ms(2000);
  EXPECT_TRUE(store::PackName::parse(story.list("/logs/").at(0)));
  story.wait_ms(150'000);
  ASSERT_EQ(story.list("/logs/").size(), 1U);
  EXPECT_TRUE(store::LogObject::parse(story.list("/logs/").at(0)));
}

TEST(Archive, ALostPackIsReplaced) {
  BackupStory story(with_packs(kNoBackupDueMs, kNoBackupDueMs));
  story.bucket.on_new_object = {};
  story.send(0, 3);
  story.checker.create_point();
  story.bucket.objects.erase(story.list("/logs/").at(0));
  story.checker.create_point();
  const auto newest = store::PointName::parse(story.list("/points/").back()).value();
  EXPECT_EQ(restore_and_read(story.bucket.objects, newest, Dice(1))
                .partitions.at({"t", 0})
                .records.size(),
            3U);
}

TEST(Archive, AClockThatJumpsExpiresNothing) {
  constexpr int64_t kMonthMs = 30 * int64_t{86'400'000};
  BackupStory story(with_packs(1000, 60'000));
  story.bucket.on_new_object = {};
  story.wait_ms(5000);
  const std::string first = story.list("/points/").at(0);
  for (const int64_t offset_ms : {kMonthMs, -kMonthMs, int64_t{0}}) {
    for (const auto& broker : story.cluster.brokers()) broker->set_wall_offset(offset_ms);
    story.wait_ms(15'000);
    EXPECT_EQ(story.list("/points/").at(0), first);
  }
  const std::string last = story.list("/points/").back();
  story.wait_ms(100'000);
  EXPECT_GT(story.list("/points/").at(0), last);  // those from the future have expired too
}

TEST(Archive, PartitionsWithoutALeaderDelayNoOthers) {
  tell([] {
    BackupStory story(with_packs(4000, kNoBackupDueMs));
    BankWorkload bank(story.cluster, 1, 1, 200);
    story.checker.create_point();
    story.kill(2);
    const size_t before = story.checker.points();
    story.send(0, 10);
    story.wait_ms(25'000);
    story.expect(story.checker.points() > before + 1, "restore points have stopped");
    story.expect(!story.cluster.admin().backup({}).value().old.empty(), "nothing is marked as old");
    story.start(2);
    bank.finish();
    return story.restore_all();
  });
}

// The survivor was a leader, and has entries that were never committed.
TEST(Archive, AForcedRecoveryTakesWhatTheSurvivorLacks) {
  SimCluster::Options options = with_packs(kNoBackupDueMs, kNoBackupDueMs);
  options.brokers = 5;  // the catalog keeps its majority
  BackupStory story(options);
  story.send(0, 10);
  story.checker.create_point();
  const size_t survivor = story.leader(0);
  std::vector<size_t> others;
  for (size_t broker = 1; broker <= options.brokers; ++broker) {
    if (broker != survivor && story.find_replica(broker, 0)) others.push_back(broker);
  }
  for (const size_t broker : others) story.kill(broker);
  story.begin_send(0, 3);
  story.wait_ms(200);
  story.kill(survivor);
  for (const size_t broker : others) story.start(broker);
  for (const int records : {60, 2}) {  // an object, and a slice
    story.send(0, records);
    story.checker.create_point();
  }
  const store::ReplicaState& leader = story.replica(story.leader(0), 0);
  const auto expected = std::pair(leader.next_offset, leader.chain);
  for (const size_t broker : others) story.kill(broker);
  story.start(survivor);
  story.wait_ms(5000);

  client::ArchiveRecovery recovery{.is_running = true};
  for (int i = 0; i < 100 && recovery.is_running; ++i, story.wait_ms(100)) {
    const auto now = story.cluster.admin().recover_from_archive("t", 0, false);
    ASSERT_TRUE(now.ok()) << now.error().text;
    recovery = *now;
  }

  EXPECT_EQ(recovery.end, 75);
  const store::ReplicaState& recovered = story.replica(survivor, 0);
  EXPECT_EQ(std::pair(recovered.next_offset, recovered.chain), expected);
  // It is safe even if the other disks return instead.
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

}  // namespace
}  // namespace strandlog::sim
