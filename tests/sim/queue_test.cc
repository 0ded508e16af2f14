// Queues through kills, trims, checkpoints, partitions, corruption and full disks.
#include <gtest/gtest.h>

#include "client/admin/log_trim.h"
#include "store/format/segment_format.h"
#include "tests/sim/backup_story.h"
#include "tests/sim/job_workload.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

std::vector<std::string> queue_lives_through_faults() {
  broker::BrokerConfig config = Story::small_files();
  config.cleaner = {.backoff_ms = 500, .part_bytes = 500, .step_bytes = 4000};
  Story story(4, config);
  QueueWorkload queue(story.cluster, 1, 3, 200);
  for (size_t broker : {1U, 2U, 3U, 4U, 1U, 2U, 3U}) {
    story.wait_ms(4000);
    story.kill(broker);
    story.wait_ms(2500);
    if (broker == 4) story.cluster.broker(broker).wipe();
    story.start(broker);
    if (broker != 4) continue;
    story.cluster.expect_redundancy();
    story.expect(story.cluster.admin().want_broker(1, wire::Wanted::kDraining).ok(), "no drain");
  }
  queue.finish();
  story.expect(queue.confirmed() >= 500 && queue.dead_letters() >= 20,
               "only " + std::to_string(queue.confirmed()) + " jobs");
  return story.end();
}

TEST(Queue, KeysStayInOrderThroughFaults) {
  tell(queue_lives_through_faults,
       {Mutant::kQueueIgnoresKeys, Mutant::kQueueDeliversAborted, Mutant::kQueueSkipsChanges});
}

// A single broker keeps leading. Its responses wait for the disk, while their locks run out.
TEST(Queue, AJobWhoseLockEndedDuringAStallIsNotHandedOut) {
  tell([] {
    Story story(1);
    QueueWorkload queue(story.cluster, 1, 1, 200);
    for (int stalls = 0; stalls < 60; ++stalls) {
      story.wait_ms(1500 + stalls * 7);
      story.cluster.broker(1).stall_disk(4500);
      story.wait_ms(4500);
    }
    queue.finish();
    return story.end();
  });
}

std::vector<std::string> jobs_live_through_crashes_and_deploys() {
  broker::BrokerConfig config = Story::small_files();
  config.retention_check_ms = 500;
  Story story(3, config);
  JobWorkload jobs(story.cluster, 1, 3, 300);
  for (size_t broker : {1U, 2U, 3U}) {
    story.wait_ms(10'000);
    story.kill(broker);
    story.wait_ms(2500);
    story.start(broker);
  }
  jobs.finish();
  if (story.cluster.violations().empty()) story.expect(jobs.redriven() > 0, "no job has died");
  return story.end();
}

TEST(Queue, AJobEndsOnlyBySuccessOrByItsOwnFailures) {
  tell(jobs_live_through_crashes_and_deploys,
       {Mutant::kQueueForgetsParkedJobs, Mutant::kQueueForgetsDeadJobs,
        Mutant::kQueueHoldsNoRecords, Mutant::kQueueCountsDeliveries});
}

TEST(Queue, ARestoreKeepsScheduledSuspectAndDeadJobs) {
  tell([] {
    BackupStory story(with_backups(kNoBackupDueMs, kNoBackupDueMs));
    client::AdminCore admin = story.cluster.admin();
    JobWorkload jobs(story.cluster, 2, 3, 300);
    story.wait_ms(40'000);
    jobs.stop_producing();
    story.checker.create_point();
    jobs.expect_repeats();
    story.expect(admin.delete_topic(JobWorkload::kKeptTopic).ok(), "the topic is not deleted");
    wire::BackupRequest request{wire::BackupRequest::Action::kRestore};
    request.topic = request.new_name = JobWorkload::kKeptTopic;
    story.expect_soon([&] { return admin.backup(request).ok(); }, "the restore does not begin");
    story.wait_ms(20'000);
    jobs.finish();
    story.expect(jobs.redriven() > 0, "no job has died");
    return story.cluster.violations();
  });
}

/// A queue on the story's topic, with 60 jobs in partition 0.
struct QueueStory : Story {
  static constexpr const char* kName = "the-queue";

  explicit QueueStory(size_t brokers = 3, const char* reset = "earliest") : Story(brokers) {
    wait_ms(3000);
    expect(cluster.admin().create_queue({kName, {"t"}, {{wire::kQueueReset, reset}}}).ok(),
           "no queue");
    send(0, 60);
    where = {replica(1, 0).spec.topic, 0};
  }
  std::optional<wire::QueueFetchAnswer::Item> call(size_t broker,
                                                   wire::QueueFetchRequest::Item item) {
    const wire::QueueFetchRequest request{kName, "m", {std::move(item)}, 1, 1U << 20, 1000};
    const auto reply =
        cluster.port().call(cluster.client_addresses().at(broker - 1), request, 3000);
    const auto* answer = std::get_if<wire::QueueFetchAnswer>(&reply.answer.body);
    if (answer == nullptr || answer->items.at(0).error || answer->items[0].refusal)
      return std::nullopt;
    return answer->items[0];
  }
  std::optional<uint64_t> take(size_t broker) {
    const auto item = call(broker, {where, true});
    return item && item->frames > 0 ? std::optional(item->acquired.at(0).first.value)
                                    : std::nullopt;
  }
  bool accept(size_t broker, uint64_t offset) {
    return call(broker, {where, false, {{{offset}}}}).has_value();
  }
  void work(uint64_t first, uint64_t end) {
    for (const size_t broker = leader(0); first < end; ++first)
      expect(take(broker) == first && accept(broker, first),
             "cannot work on job " + std::to_string(first));
  }
  void restart_all() {
    for (size_t broker = 1; broker <= cluster.broker_count(); ++broker) kill(broker);
    for (size_t broker = 1; broker <= cluster.broker_count(); ++broker) start(broker);
    wait_ms(5000);
  }
  std::vector<std::string> end_at(uint64_t next) {
    const uint64_t got = take(leader(0)).value_or(UINT64_MAX);
    expect(got >= next, "I41: job " + std::to_string(got) + " has returned");
    expect(got <= next, "I42: job " + std::to_string(next) + " was skipped");
    return cluster.violations();
  }

  wire::TopicPartition where;
};

TEST(Queue, ALeaderWithoutAMajorityConfirmsAndDeliversNothing) {
  tell(
      [] {
        QueueStory story;
        const size_t old = story.leader(0);
        story.expect(story.take(old) == 0, "no job");
        for (const auto& other : story.cluster.brokers())
          story.cluster.network().cut(story.cluster.broker(old).host(), other->host());
        story.expect(!story.take(old), "a leader that is cut off has delivered a job");
        const bool is_confirmed = story.accept(old, 0);
        story.kill(old);
        story.wait_ms(5000);
        return story.end_at(is_confirmed ? 1 : 0);
      },
      Mutant::kQueueConfirmsBeforeCommit);
}

std::vector<std::string> a_job_dies_while_its_letter_cannot_be_written() {
  QueueStory story;
  const auto dead = story.cluster.admin().create_topic({"dead", 1, 1, {}}).value();
  const auto holder = static_cast<size_t>(dead.partitions.at(0).replicas.at(0).broker);
  const wire::ChangeConfigs change{{wire::ConfigEntity::Kind::kGroup, QueueStory::kName},
                                   {{wire::kDeadLetterTopic, "dead"}}};
  story.expect(!story.cluster.port().ask_any(change, 3000, 0).failure, "no dead-letter topic");
  story.kill(holder);
  story.wait_ms(5000);
  const size_t leader = story.leader(0);
  const wire::Acknowledgement rejection{{0}, 1, wire::Acknowledgement::Kind::kReject};
  story.expect(story.take(leader) == 0 && story.call(leader, {story.where, false, {rejection}}),
               "no rejection");
  story.wait_ms(10'000);
  story.start(holder);
  const auto has_letter = [&] {
    const auto now = story.cluster.admin().describe_topic("dead");
    return now.ok() && now->partitions.at(0).high_watermark > 0;
  };
  story.expect_soon(has_letter, "I42: a rejected job has no letter");
  return story.end_at(1);
}

TEST(Queue, ADeadJobHasItsLetter) {
  tell(a_job_dies_while_its_letter_cannot_be_written, Mutant::kDeadLetterNotAwaited);
}

TEST(Queue, TheStateOutlivesCheckpoints) {
  tell(
      [] {
        QueueStory story;
        story.work(0, 10);
        story.send(1, 600);
        story.restart_all();
        return story.end_at(10);
      },
      Mutant::kQueueEntriesNotCheckpointed);
}

TEST(Queue, TheStateOutlivesATrimOfTheWholeLog) {
  tell(
      [] {
        QueueStory story(3, "latest");
        story.work(0, 60);
        story.expect(client::trim_logs(story.cluster.port(), {{{"t", 0}, 60}}, false, 5000).ok(),
                     "no trim");
        story.wait_ms(1000);
        story.send(0, 1);  // a queue without its state would start after this job
        story.restart_all();
        return story.end_at(60);
      },
      Mutant::kTrimWithoutQueueSnapshot);
}

TEST(Queue, JobsThatATrimRemovesAreAnEvent) {
  tell([] {
    QueueStory story;
    story.expect(client::trim_logs(story.cluster.port(), {{{"t", 0}, 60}}, false, 5000).ok(),
                 "no trim");
    story.send(0, 1);
    story.expect(story.events(story.leader(0), "queue-records-dropped") == 1, "no event");
    return story.end_at(60);
  });
}

TEST(Queue, WorkersGoOnWhileAllDisksAreFull) {
  tell([] {
    QueueStory story;
    for (size_t broker : {1U, 2U, 3U})
      story.disk(broker).leave_free(Story::small_files().store.reserve_bytes * 3 / 4);
    story.expect_soon(
        [&] {
          return std::ranges::all_of(story.cluster.brokers(),
                                     [](const auto& one) { return one->shard().is_full(); });
        },
        "the disks are not full");
    story.work(0, 59);
    return story.end_at(59);
  });
}

TEST(Queue, ACorruptSnapshotFallsBackToThePreviousOne) {
  tell([] {
    QueueStory story(1, "latest");
    story.work(0, 10);
    story.send(1, 600);
    std::pair<std::string, size_t> last;
    for (const std::string& path : story.disk(1).files()) {
      if (!path.starts_with(store::segment_directory(story.uid(1, 0)) + "/")) continue;
      const size_t at = text_of(story.disk(1).bytes_of(path)).rfind(QueueStory::kName);
      if (at != std::string::npos) last = std::max(last, {path, at});
    }
    story.disk(1).flip(last.first, last.second);
    story.restart_all();
    story.expect(story.events(1, "queue-state-lost") == 1, "no event");
    return story.end_at(9);
  });
}

TEST(Queue, ATransferStoresEvenTheYoungestLock) {
  tell([] {
    QueueStory story;
    const size_t heir = story.followers(0).first;
    story.expect(story.take(story.leader(0)) == 0, "no job");
    story.expect(story.cluster.admin().transfer_leader("t", 0, static_cast<int32_t>(heir)).ok(),
                 "no transfer");
    story.wait_ms(1000);
    const auto queue = story.cluster.admin().describe_queue(QueueStory::kName);
    story.expect(queue.ok() && queue->total.in_flight == 1, "the lock is gone");
    story.expect(story.accept(heir, 0), "the new leader refuses the accept");
    return story.end_at(1);
  });
}

}  // namespace
}  // namespace strandlog::sim
