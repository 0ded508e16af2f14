// Retries and dead jobs in pages, through trims, full disks, corruption, restores and links.
#include "client/admin/log_trim.h"
#include "store/format/segment_format.h"
#include "tests/sim/backup_story.h"
#include "tests/sim/job_queue.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

constexpr int kScatteredJobs = 900;

broker::BrokerConfig with_small_queues(broker::BrokerConfig config = Story::small_files()) {
  config.queues = kSmallQueues;
  config.cleaner = {.backoff_ms = 500, .part_bytes = 2000, .step_bytes = 20'000};
  return config;
}

/// A third is accepted, a third waits for an hour, and a third is dead.
void scatter_jobs(JobQueue& queue) {
  queue.send(JobQueue::jobs(0, kScatteredJobs));
  const auto by_thirds = [](client::QueueConsumer& worker, const client::Job& job) {
    if (job.offset % 3 == 0) worker.accept(job);
    if (job.offset % 3 == 1) worker.release(job);
    if (job.offset % 3 == 2) worker.reject(job);
  };
  EXPECT_EQ(queue.work(by_thirds).size(), kScatteredJobs) << "I76: the queue has stopped";
}

void expect_scattered_jobs(SimCluster& cluster) {
  JobQueue queue(cluster);
  const client::QueueProgress jobs = queue.progress();
  EXPECT_EQ(std::tuple(jobs.waiting, jobs.delayed, jobs.revivable), std::tuple(0, 300, 300))
      << "I76: the state is not whole";
  ASSERT_TRUE(cluster.admin().redrive_queue(JobQueue::kName, {}).ok());
  const std::vector<int> revived = queue.work();
  EXPECT_EQ(revived.size(), 300U) << "I76: the redrive has not returned exactly the dead jobs";
  EXPECT_TRUE(std::ranges::all_of(revived, [](int number) { return number % 3 == 2; }));
  EXPECT_THAT(cluster.violations(), testing::IsEmpty());
}

TEST(QueuePages, AnOrderedQueueLivesThroughFaultsWithFewSlots) {
  Story story(3, with_small_queues());
  QueueWorkload queue(story.cluster, 2, 3, 200);
  for (const size_t broker : {1U, 2U, 3U, 1U}) {
    story.wait_ms(6000);
    story.kill(broker);
    story.wait_ms(2500);
    story.start(broker);
  }
  queue.finish();
  EXPECT_GE(queue.confirmed(), 300U);
  EXPECT_THAT(story.end(), testing::IsEmpty());
}

TEST(QueuePages, TheyOutliveCompactionAndElections) {
  for (const char* is_ordered : {"false", "true"}) {
    Story story(3, with_small_queues());
    JobQueue queue(story.cluster, {{wire::kQueueKeyOrder, is_ordered}},
                   {{"cleanup.policy", "compact"},
                    {"min.compaction.lag.ms", "60000"},
                    {"max.compaction.lag.ms", "61000"}});
    scatter_jobs(queue);
    const Index scattered = queue.log().last;
    story.wait_ms(60'000);
    story.expect_soon([&] { return queue.log().start.offset == Offset{kScatteredJobs}; },
                      "no compaction");
    ASSERT_GT(queue.log().start.index.value, scattered.value / 2);
    queue.restart_leader();
    const Index settled = queue.log().last;
    story.wait_ms(30'000);

    EXPECT_EQ(queue.log().last, settled) << "compaction must not take the pages for garbage";
    expect_scattered_jobs(story.cluster);
  }
}

constexpr int kHalfDeadJobs = 6000;

/// Its dead jobs have letters, so they hold no retention and outlive their records.
JobQueue half_dead_queue(SimCluster& cluster) {
  EXPECT_TRUE(cluster.admin().create_topic({"letters", 1, 0, {}}).ok());
  JobQueue queue(cluster, {{wire::kDeadLetterTopic, "letters"}});
  queue.send(JobQueue::jobs(0, kHalfDeadJobs));
  const auto by_halves = [](client::QueueConsumer& worker, const client::Job& job) {
    job.offset % 2 == 0 ? worker.accept(job) : worker.reject(job);
  };
  EXPECT_EQ(queue.work(by_halves).size(), kHalfDeadJobs);
  return queue;
}

void trim_dead_jobs(Story& story, JobQueue& queue) {
  ASSERT_TRUE(client::trim_logs(story.cluster.port(), {{{JobQueue::kName, 0}, kHalfDeadJobs}},
                                false, 30'000)
                  .ok());
  story.expect_soon([&] { return queue.log().start.offset == Offset{kHalfDeadJobs}; }, "no trim");
  queue.restart_leader();
  EXPECT_EQ(queue.progress().revivable, kHalfDeadJobs / 2) << "I76: the state is not whole";
}

TEST(QueuePages, ATrimMovesTheSnapshotThatItDeletes) {
  Story story(3, with_small_queues());
  JobQueue queue = half_dead_queue(story.cluster);
  queue.send({JobQueue::job(kHalfDeadJobs)});

  trim_dead_jobs(story, queue);
}

TEST(QueuePages, ATrimMovesThePagesThatALaterSnapshotNames) {
  Story story(1, with_small_queues());
  JobQueue queue = half_dead_queue(story.cluster);
  const Index before = queue.log().last;
  queue.send(JobQueue::jobs(kHalfDeadJobs, kHalfDeadJobs + 50));
  ASSERT_EQ(queue.work(&client::QueueConsumer::accept, 50, 1).size(), 50U);
  ASSERT_GT(queue.log().queue_entries.newest_snapshot().index, before.plus(10));

  trim_dead_jobs(story, queue);
}

TEST(QueuePages, ATrimOfAnIdleLogFollowsItsSnapshotAndHappensOnce) {
  Story story(1, with_small_queues());
  JobQueue queue = half_dead_queue(story.cluster);

  ASSERT_TRUE(story.cluster.admin().alter_topic({JobQueue::kName, {{"retention.ms", "1"}}}).ok());

  story.expect_soon([&] { return queue.log().start.offset == Offset{kHalfDeadJobs}; }, "no trim");
  const Index last = queue.log().last;
  story.wait_ms(30'000);
  EXPECT_EQ(queue.log().last, last) << "I76: a trim comes before the snapshot that it needs";
  EXPECT_EQ(queue.log().queue_entries.newest_snapshot().index, last.previous())
      << "I76: the trim is not the entry after its snapshot";
  EXPECT_EQ(queue.progress().revivable, kHalfDeadJobs / 2);
}

TEST(QueuePages, ASnapshotCostsWhatHasChanged) {
  broker::BrokerConfig config = with_small_queues();
  config.queues.page_rows = 64;
  Story story(1, config);
  JobQueue queue(story.cluster, {{wire::kQueueKeyOrder, "true"}});
  scatter_jobs(queue);
  queue.send(JobQueue::jobs(1000, 1300));
  const uint64_t before = queue.log().bytes;

  ASSERT_EQ(queue.work(&client::QueueConsumer::accept, 300, 1).size(), 300U);

  // The keys of the waiting jobs take 2,400 bytes, and there are about 70 snapshots.
  EXPECT_LT(queue.log().bytes - before, 300 * 300U) << "I76: snapshots repeat unchanged pages";
}

TEST(QueuePages, DeliveriesGoOnWhileASnapshotCannotBeWritten) {
  Story story(1, with_small_queues());
  JobQueue queue(story.cluster, {});
  queue.send(JobQueue::jobs(0, 400));
  story.disk(1).leave_free(Story::small_files().store.reserve_bytes * 3 / 4);
  story.expect_soon([&] { return story.cluster.broker(1).shard().is_full(); },
                    "the disk is not full");
  const auto rejects_odd = [](client::QueueConsumer& worker, const client::Job& job) {
    job.offset % 2 == 1 ? worker.reject(job) : worker.accept(job);
  };

  EXPECT_EQ(queue.work(rejects_odd, 400, 4).size(), 400U) << "I76: a snapshot stops the deliveries";

  EXPECT_GT(queue.log().queue_entries.list.size(), 16 * kSmallQueues.change_entries);
}

TEST(QueuePages, AnUnreadablePageRepeatsJobsAndSkipsNone) {
  Story story(1, with_small_queues());
  JobQueue queue(story.cluster, {{wire::kQueueRetryDelays, "300000"}});
  scatter_jobs(queue);
  const std::string folder = store::segment_directory(queue.log().spec.uid) + "/";
  story.send(1, 1500);
  const std::string header{'S', 'L', EntryHeader::kVersion,
                           static_cast<char>(EntryKind::kQueuePages)};
  for (const std::string& path : story.disk(1).files()) {
    const std::vector<uint8_t> bytes = story.disk(1).bytes_of(path);
    for (size_t at = 0; path.starts_with(folder) &&
                        (at = text_of(bytes).find(header, at + 1)) != std::string::npos;)
      story.disk(1).flip(path, at + kEntryHeaderBytes + 2);
  }
  queue.restart_leader();
  story.wait_ms(400'000);
  ASSERT_TRUE(story.cluster.admin().redrive_queue(JobQueue::kName, {}).ok());

  const std::vector<int> numbers = queue.work();

  EXPECT_GE(story.events(1, "queue-state-lost"), 1U);
  const std::set<int> ran(numbers.begin(), numbers.end());
  EXPECT_EQ(std::ranges::count_if(ran, [](int number) { return number % 3 != 0; }), 600)
      << "I76: a lost page has skipped jobs";
  EXPECT_THAT(story.cluster.violations(), testing::Not(has_line("I74")));
}

TEST(QueuePages, ALeaderWhoseCacheFailsLoadsThemFromItsLog) {
  Story story(1, with_small_queues());
  JobQueue queue(story.cluster, {});
  scatter_jobs(queue);
  store::StateStore& state = story.cluster.broker(1).state();
  size_t dropped = 0;
  for (const std::string& machine : state.machines().value())
    dropped += machine.starts_with("pages-") && state.drop(machine).ok() ? 1 : 0;
  ASSERT_EQ(dropped, 1U);

  ASSERT_TRUE(story.cluster.admin().list_jobs(JobQueue::kName, {.limit = 1000}).ok());

  expect_scattered_jobs(story.cluster);
}

TEST(QueuePages, ARestorePointHasThem) {
  SimCluster::Options options = with_backups(kNoBackupDueMs, kNoBackupDueMs);
  options.config = with_small_queues(options.config);
  BackupStory story(options);
  JobQueue queue(story.cluster, {});
  scatter_jobs(queue);
  story.checker.create_point();
  ASSERT_TRUE(story.cluster.admin().delete_topic(JobQueue::kName).ok());
  wire::BackupRequest request{wire::BackupRequest::Action::kRestore};
  request.topic = request.new_name = JobQueue::kName;

  story.expect_soon([&] { return story.cluster.admin().backup(request).ok(); }, "no restore");

  story.wait_ms(20'000);
  queue.restart_leader();
  expect_scattered_jobs(story.cluster);
}

TEST(QueuePages, ALinkCopiesThemInParts) {
  SmallLink story(
      [](SmallLink& link) {
        JobQueue queue(link.east, {{wire::kQueueKeyOrder, "true"}});
        scatter_jobs(queue);
      },
      {}, [](broker::BrokerConfig& config, bool) { config.queues = kSmallQueues; });
  story.settle();

  story.reach(story.west, LinkAction::kFailOver, "failed-over");

  story.restart_copy();
  expect_scattered_jobs(story.west);
}

}  // namespace
}  // namespace strandlog::sim
