// Backups through faults of brokers and of the bucket. These tests must notice mutants 55 to 60.
#include <gtest/gtest.h>

#include "broker/catalog/backup_rows.h"
#include "tests/sim/backup_story.h"
#include "tests/sim/bank_workload.h"

namespace strandlog::sim {
namespace {

std::vector<std::string> bank_is_backed_up_through_faults() {
  BackupStory story(with_backups(1000, 5000));
  story.bucket.fault_percent = 2;
  BankWorkload bank(story.cluster, 1, 3, 5);
  for (size_t broker = 1; broker <= 3; ++broker) {
    story.send(0, 40);
    story.wait_ms(8000);
    story.kill(broker);
    story.wait_ms(3000);
    if (broker == 2) story.cluster.broker(broker).wipe();
    story.start(broker);
    story.cluster.expect_redundancy();
  }
  bank.finish();
  story.expect(story.checker.points() >= 10,
               "only " + std::to_string(story.checker.points()) + " restore points");
  return story.restore_all();
}

TEST(Backup, EveryRestorePointHasWholeTransactions) {
  tell(bank_is_backed_up_through_faults,
       {Mutant::kFailedUploadCounts, Mutant::kRestoreTrustsDownloads,
        Mutant::kRestoreLeavesTransactionsOpen});
}

// On a slow network, the steps of a restore point take as long as a transaction.
std::vector<std::string> restore_points_overlap_commits() {
  BackupStory story(with_backups(100, 5000));
  BankWorkload bank(story.cluster, 1, 3, 5);
  story.cluster.network().weather().extra_latency_us = 20'000;
  story.wait_ms(20'000);
  story.cluster.network().weather() = {};
  return story.restore_all();
}

TEST(Backup, CommitsWaitForARestorePoint) {
  tell(restore_points_overlap_commits, Mutant::kBackupHoldsNoCommits);
}

std::vector<std::string> old_objects_expire(bool has_conditions) {
  SimCluster::Options options = with_backups(kNoBackupDueMs, 5000);
  options.config.own_lifetimes.values.retention_bytes = 40'000;
  options.bucket->ignores_conditions = !has_conditions;
  BackupStory story(options);
  story.send(0, 20);
  story.checker.create_point();
  const std::vector<std::string> first = story.list("/");
  for (int round = 0; round < 6; ++round) {
    story.send(0, 60);
    story.wait_ms(2000);
    story.checker.create_point();
  }
  for (const std::string& url : first)
    story.expect(story.bucket.objects.contains(url) == url.ends_with("/identity"),
                 "wrong expiry of " + url);
  return story.restore_all();
}

TEST(Backup, OnlyWhatNoRestorePointNeedsExpires) {
  tell([] { return old_objects_expire(true); }, Mutant::kExpiryIgnoresOldPoints);
}
TEST(Backup, ObjectsAlsoExpireWithoutConditionalWrites) {
  tell([] { return old_objects_expire(false); });
}

std::vector<std::string> a_clone_with_a_short_retention(bool claims_first) {
  SimCluster::Options options = with_backups(kNoBackupDueMs, kNoBackupDueMs);
  BackupStory story(options);
  story.send(0, 30);
  story.checker.create_point();
  options.config.archive.interval_ms = options.config.own_lifetimes.values.restore_point_ms = 1000;
  SimCluster clone(2, options);
  for (size_t broker = 1; broker <= 3; ++broker)
    clone.broker(broker).restore(story.cluster.broker(broker).backup());
  story.send(0, 30);
  if (!claims_first) story.checker.create_point();
  const std::vector<std::string> before = story.list("/");

  story.bucket.on_new_object = {};
  clone.run_ms(60'000);
  for (const auto& broker : clone.brokers()) broker->start();
  clone.run_ms(10'000);
  story.expect(clone.admin().delete_topic("t").ok(), "the clone does not run");
  clone.run_ms(40'000);
  for (const std::string& url : before)
    story.expect(story.bucket.objects.contains(url), "I45: the clone deleted " + url);
  story.checker.create_point();
  const auto own = clone.admin().backup({}).value();
  story.expect(
      !own.points.empty() && own.archive != story.cluster.admin().backup({}).value().archive,
      "I45: two clusters share an archive");
  return story.restore_all();
}

TEST(Backup, ACloneStartsItsOwnArchive) {
  tell([] { return a_clone_with_a_short_retention(false); }, Mutant::kArchiveIgnoresClones);
}
TEST(Backup, ACloneThatClaimsFirstExpiresNothingEarly) {
  tell([] { return a_clone_with_a_short_retention(true); });
}

TEST(Backup, ADeadBucketStopsNoProducerAndItsGapIsReported) {
  tell([] {
    SimCluster::Options options = with_backups(5000, kNoBackupDueMs);
    options.config.own_lifetimes.values.retention_bytes = 40'000;
    BackupStory story(options);
    story.send(0, 20);
    story.checker.create_point();
    story.bucket.is_down = true;
    story.send(0, 300);
    for (const char* event : {"archive-failed", "archive-gap", "backup-failed"})
      story.expect_soon([&] { return story.all_events(event) > 0; }, event);
    return story.restore_all();
  });
}

TEST(Backup, AGapSmallerThanAnObjectIsReportedToo) {
  SimCluster::Options options = with_backups(2000, kNoBackupDueMs);
  options.config.own_lifetimes.values.retention_ms = 5000;
  BackupStory story(options);
  for (const bool is_down : {false, true}) {
    story.bucket.is_down = is_down;
    story.send(0, 2);
    story.wait_ms(10'000);
    EXPECT_EQ(story.all_events("archive-gap") > 0, is_down);
  }
}

TEST(Backup, ALostObjectIsUploadedAgainAndElectionsCauseNoUpload) {
  tell([] {
    BackupStory story(with_backups(kNoBackupDueMs, kNoBackupDueMs));
    story.send(0, 60);
    story.checker.create_point();
    story.bucket.objects.erase(story.list("/logs/").at(2));
    story.checker.create_point();
    story.expect(story.all_events("archive-object-missing") == 1, "the loss was not reported");
    const std::vector<std::string> before = story.list("/logs/");
    story.make_leader(story.followers(0).first, 0);
    story.checker.create_point();
    story.expect(story.list("/logs/") == before, "an idle partition was uploaded");
    return story.restore_all();
  });
}

TEST(Backup, AFailedSweepIsRepeatedBeforeTheNextInterval) {
  BackupStory story(with_backups(kNoBackupDueMs, 2 * kNoBackupDueMs));
  story.send(0, 10);
  story.checker.create_point();
  story.wait_ms(5000);
  const auto point = [&] {
    return broker::ArchiveRow::of(story.cluster.broker(1).shard().catalog()).point;
  };
  const auto earlier = point();
  ASSERT_TRUE(story.cluster.admin().backup({wire::BackupRequest::Action::kCreate}).ok());
  ASSERT_TRUE(story.cluster.wait_for(60'000, [&] { return point() > earlier; }));
  story.bucket.is_down = true;
  ASSERT_TRUE(
      story.cluster.wait_for(60'000, [&] { return story.all_events("backup-failed") > 0; }));

  story.bucket.is_down = false;
  story.wait_ms(6000);

  story.cluster.expect_healthy();
  EXPECT_EQ(story.cluster.violations(), std::vector<std::string>());
}

}  // namespace
}  // namespace strandlog::sim
