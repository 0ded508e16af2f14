// Replacing, cancelling and priorities, and the order of keys when records or partitions change.
#include "broker/common/dynamic_config_table.h"
#include "tests/sim/backup_story.h"
#include "tests/sim/identity_workload.h"
#include "tests/sim/job_queue.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using QueueAction = wire::QueueOffsetsRequest::Action;
using FoundState = client::FoundJob::State;

JobQueue::Settings replaces_by_key() { return {{wire::kQueueReplacesByKey, "true"}}; }
client::Header in_year_2100() { return {client::kNotBeforeHeader, "2100-01-01T00:00:00Z"}; }
client::Header with_priority(int priority) {
  return {client::kPriorityHeader, std::to_string(priority)};
}

std::optional<FoundState> change_job_at(SimCluster& cluster, QueueAction action, int64_t offset) {
  const auto found = cluster.admin().change_job(JobQueue::kName, action,
                                                client::JobPosition{{JobQueue::kName, 0}, offset});
  return found.ok() ? std::optional(found->was) : std::nullopt;
}

TEST(QueueIdentity, NoCancelledJobRunsThroughFaults) {
  for (const uint64_t seed : {1U, 2U, 3U}) {
    broker::BrokerConfig config = Story::small_files();
    if (seed != 3) config.queues = kSmallQueues;
    Story story(3, config);
    IdentityWorkload jobs(story.cluster, seed, 3, 150);
    for (const size_t broker : {1U, 2U, 3U}) {
      story.wait_ms(12'000);
      story.kill(broker);
      story.wait_ms(2500);
      story.start(broker);
    }
    jobs.finish();
    EXPECT_GT(jobs.accepted(), 50U);
    EXPECT_THAT(story.end(), IsEmpty());
  }
}

// The window reads only committed records, so an open transaction keeps it from the tombstone.
TEST(QueueIdentity, ACancellationWinsAlthoughTheWindowHasNotReadIt) {
  Story story(1);
  JobQueue queue(story.cluster, replaces_by_key());
  queue.send(JobQueue::jobs(0, 4));
  bool is_done = false;
  ClientProcess writer(story.cluster, Dice(1), 4900);
  writer.start([&](ClientProcess& process) {
    auto producer = process.client.producer({.transactional_id = "t"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send(JobQueue::tombstone(2)).ok());
    while (!is_done) process.runtime->pause(100);
    EXPECT_TRUE(producer.abort_transaction().ok());
  });
  story.wait_ms(5000);
  queue.send({JobQueue::tombstone(1)});

  EXPECT_THAT(queue.work(), ElementsAre(0, 3))
      << "I75: a cancelled job, or one of an open transaction";
  is_done = true;
  EXPECT_THAT(queue.work(), ElementsAre(2)) << "I75: an aborted tombstone has cancelled a job";
}

TEST(QueueIdentity, ACancellationWinsBehindALongBacklogAndAfterAnElection) {
  Story story(3);
  JobQueue queue(story.cluster, replaces_by_key());
  std::vector<client::Record> records = JobQueue::jobs(0, 6000);
  for (int number = 0; number < 6000; number += 2) records.push_back(JobQueue::tombstone(number));
  queue.send(records);
  queue.restart_leader();

  const std::vector<int> numbers = queue.work(&client::QueueConsumer::accept, SIZE_MAX, 500);

  EXPECT_EQ(numbers.size(), 3000U);
  EXPECT_TRUE(std::ranges::all_of(numbers, [](int number) { return number % 2 == 1; })) << "I75";
  EXPECT_EQ(queue.progress().unfinished(), 0U);
}

/// Job 0 is replaced, 1 cancelled by a tombstone, 2 cancelled by an operator, and 3 made due.
void change_reminders(SimCluster& cluster) {
  JobQueue queue(cluster, replaces_by_key());
  std::vector<client::Record> records;
  for (const int number : {4, 0, 1, 2, 3})
    records.push_back(JobQueue::job(number, {in_year_2100()}));
  records.push_back(JobQueue::job(0));
  records.push_back(JobQueue::tombstone(1));
  queue.send(records);
  EXPECT_EQ(change_job_at(cluster, QueueAction::kCancel, 3), FoundState::kWaiting);
  EXPECT_EQ(change_job_at(cluster, QueueAction::kMakeDue, 4), FoundState::kWaiting);
}

void expect_changed_reminders(SimCluster& cluster) {
  JobQueue queue(cluster);
  EXPECT_THAT(queue.work(), testing::UnorderedElementsAre(3, 0)) << "I75: a change was not carried";
  for (const int64_t offset : {1, 2, 3})
    EXPECT_EQ(change_job_at(cluster, QueueAction::kMakeDue, offset), FoundState::kFinished)
        << "I75";
  EXPECT_EQ(queue.progress().delayed, 1U);
  EXPECT_THAT(cluster.violations(), IsEmpty());
}

TEST(QueueIdentity, ARestoreKeepsCancellations) {
  BackupStory story(with_backups(kNoBackupDueMs, kNoBackupDueMs));
  change_reminders(story.cluster);
  story.checker.create_point();
  ASSERT_TRUE(story.cluster.admin().delete_topic(JobQueue::kName).ok());
  wire::BackupRequest request{wire::BackupRequest::Action::kRestore};
  request.topic = request.new_name = JobQueue::kName;

  story.expect_soon([&] { return story.cluster.admin().backup(request).ok(); }, "no restore");

  story.wait_ms(20'000);
  expect_changed_reminders(story.cluster);
}

TEST(QueueIdentity, AFailoverKeepsCancellations) {
  SmallLink story([](SmallLink& link) { change_reminders(link.east); });
  story.settle();

  story.reach(story.west, LinkAction::kFailOver, "failed-over");

  expect_changed_reminders(story.west);
}

TEST(QueueIdentity, AfterAnElectionAWaitingJobMayHaveStarted) {
  Story story(3);
  JobQueue queue(story.cluster, {});
  queue.send({JobQueue::job(0), JobQueue::job(1, {in_year_2100()})});
  story.wait_ms(2000);
  queue.restart_leader();
  queue.send({JobQueue::job(2)});

  EXPECT_EQ(change_job_at(story.cluster, QueueAction::kCancel, 0), FoundState::kMayHaveStarted)
      << "I75";
  EXPECT_EQ(change_job_at(story.cluster, QueueAction::kCancel, 1), FoundState::kWaiting);
  EXPECT_EQ(change_job_at(story.cluster, QueueAction::kCancel, 2), FoundState::kWaiting);
  EXPECT_EQ(change_job_at(story.cluster, QueueAction::kCancel, 3), std::nullopt);
  EXPECT_THAT(queue.work(), IsEmpty());
}

TEST(QueueIdentity, UrgentJobsComeFirstAtEveryLeaderAndLeaveATenth) {
  Story story(3);
  JobQueue queue(story.cluster, {{wire::kQueuePriorities, "true"}});
  std::vector<client::Record> records = JobQueue::jobs(0, 5000);
  for (int number = 5000; number < 5900; ++number)
    records.push_back(JobQueue::job(number, {with_priority(3)}));
  queue.send(records);
  story.wait_ms(2000);
  queue.restart_leader();

  const std::vector<int> numbers = queue.work(&client::QueueConsumer::accept, 500, 50);

  ASSERT_EQ(numbers.size(), 500U);
  EXPECT_EQ(numbers.front(), 5000) << "I77: an urgent job has waited";
  const auto others = std::ranges::count_if(numbers, [](int number) { return number < 5000; });
  EXPECT_THAT(others, testing::AllOf(testing::Ge(44), testing::Le(50))) << "I77: not a tenth";
}

TEST(QueueOrder, ARunningJobHoldsItsKeyThroughCompactionAndAnElection) {
  broker::BrokerConfig config = Story::small_files();
  config.cleaner.backoff_ms = 200;
  Story story(3, config);
  JobQueue queue(story.cluster, {{wire::kQueueKeyOrder, "true"}, {wire::kQueueLockMs, "600000"}},
                 {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "1000"}});
  queue.send({JobQueue::job(7)});
  bool is_done = false;
  ClientProcess first(story.cluster, Dice(1), 4900);
  first.start([&](ClientProcess& process) {
    auto worker = process.client.queue_consumer(JobQueue::kName).value();
    const client::Job job = worker.poll(1, client::milliseconds(5000)).value().at(0);
    while (!is_done) process.runtime->pause(100);
    worker.accept(job);
    EXPECT_THAT(worker.commit(), IsEmpty());
  });
  story.wait_ms(2000);
  queue.send({JobQueue::job(7)});
  story.expect_soon([&] { return queue.log().start.offset == Offset{2}; }, "no compaction");
  ASSERT_EQ(queue.log().prefix->parts.size(), 1U);
  ASSERT_EQ(queue.log().prefix->parts.front().records, 1U);
  story.wait_ms(1000);  // until the followers have removed the record too
  queue.restart_leader();

  EXPECT_THAT(queue.work(), IsEmpty()) << "I43: two jobs of one key run at once";
  is_done = true;
  EXPECT_THAT(queue.work(), ElementsAre(7));
  EXPECT_THAT(story.cluster.violations(), IsEmpty());
}

JobQueue::Settings allows_growth() {
  return {{wire::kQueueKeyOrder, "true"}, {broker::kQueueAllowsGrowth, "true"}};
}

TEST(QueueOrder, OnlyAnEmptyTopicGetsMorePartitionsByDefault) {
  Story story(1);
  JobQueue queue(story.cluster, {{wire::kQueueKeyOrder, "true"}});
  ASSERT_TRUE(story.cluster.admin().alter_topic({.name = JobQueue::kName, .partitions = 2}).ok());
  queue.send({JobQueue::job(0)});
  ASSERT_THAT(queue.work(), ElementsAre(0));

  const auto grown = story.cluster.admin().alter_topic({.name = JobQueue::kName, .partitions = 4});

  ASSERT_FALSE(grown.ok()) << "I43: a producer with stale metadata could reorder a key";
  EXPECT_EQ(grown.error().code, client::Code::kConflict);
}

TEST(QueueOrder, MorePartitionsAreRefusedForALongDelayBehindTheBacklog) {
  Story story(1);
  JobQueue queue(story.cluster, allows_growth());
  queue.send(JobQueue::jobs(0, 3000));
  queue.send({JobQueue::job(3000, {in_year_2100()})});

  const auto grown = story.cluster.admin().alter_topic({.name = JobQueue::kName, .partitions = 4});

  ASSERT_FALSE(grown.ok());
  EXPECT_EQ(grown.error().code, client::Code::kConflict);
}

TEST(QueueOrder, MorePartitionsAreRefusedForALongDelayAndWaitForAShortOne) {
  Story story(1);
  JobQueue queue(story.cluster, allows_growth());
  const int64_t soon_ms = story.cluster.broker(1).clock().wall_ms() + 60'000;
  std::vector<client::Record> records{JobQueue::job(99, {in_year_2100()})};
  for (int number = 0; number < 10; ++number)
    records.push_back(JobQueue::job(number, {{client::kNotBeforeHeader, std::to_string(soon_ms)}}));
  queue.send(records);
  story.wait_ms(2000);
  const client::TopicChange growth{.name = JobQueue::kName, .partitions = 4};
  const auto refused = story.cluster.admin().alter_topic(growth);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, client::Code::kConflict);
  ASSERT_EQ(change_job_at(story.cluster, QueueAction::kCancel, 0), FoundState::kWaiting);

  ASSERT_TRUE(story.cluster.admin().alter_topic(growth).ok());

  story.wait_ms(3000);
  queue.send(JobQueue::jobs(0, 10));
  EXPECT_THAT(queue.work(), IsEmpty()) << "I43: a job has overtaken a scheduled one of its key";
  story.wait_ms(60'000);
  EXPECT_EQ(queue.work().size(), 20U);
}

}  // namespace
}  // namespace strandlog::sim
