// Scheduled jobs of an ordered queue through elections, lost disks and the archive.
#include <gtest/gtest.h>

#include "tests/sim/backup_story.h"
#include "tests/sim/reminder_workload.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

/// Every broker leads once with an index that it has followed, and once with a rebuilt one.
void lead_reminders_everywhere(Story& story) {
  for (const bool wipes : {false, true}) {
    for (const size_t broker : {1U, 2U, 3U}) {
      story.wait_ms(4000);
      story.kill(broker);
      story.wait_ms(2500);
      if (wipes) story.cluster.broker(broker).wipe();
      story.start(broker);
      story.cluster.expect_redundancy();
      story.expect_soon(
          [&] {
            return story.cluster.admin()
                .transfer_leader(ReminderWorkload::kName, 0, static_cast<int32_t>(broker))
                .ok();
          },
          "no transfer");
    }
  }
}

TEST(Reminders, EachKeyKeepsItsOrderAtEveryLeader) {
  Story story(3);
  ReminderWorkload reminders(story.cluster, 1, 3, 200);

  lead_reminders_everywhere(story);
  reminders.finish();

  EXPECT_GT(reminders.accepted(), 500U);
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

TEST(Reminders, TheirIndexIsBuiltFromTheArchive) {
  BackupStory story(with_backups(500, kNoBackupDueMs));
  ReminderWorkload reminders(
      story.cluster, 2, 3, 200,
      {{"remote.storage.enable", "true"}, {"local.retention.ms", "0"}, {"segment.ms", "1000"}});

  lead_reminders_everywhere(story);
  reminders.finish();

  EXPECT_GT(story.cluster.admin()
                .describe_topic(ReminderWorkload::kName)
                .value()
                .partitions.at(0)
                .local_start,
            300);
  EXPECT_GT(reminders.accepted(), 500U);
  EXPECT_EQ(story.cluster.violations(), std::vector<std::string>());
}

}  // namespace
}  // namespace strandlog::sim
