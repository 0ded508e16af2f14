// Tiered storage through faults of brokers and of the bucket. These tests must notice mutants 61
// to 66.
#include <gtest/gtest.h>

#include "tests/sim/backup_story.h"
#include "tests/sim/bank_workload.h"
#include "tests/sim/location_faults.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/tier_workload.h"

namespace strandlog::sim {
namespace {

/// The committed records of a topic's first partition that can be read within 20 s.
size_t count_readable(SimCluster& cluster, const std::string& topic, uint32_t process) {
  ClientProcess reader(cluster, Dice(1), process);
  size_t count = 0;
  const Time deadline = cluster.schedule().now().plus_ms(20'000);
  reader.start([&](ClientProcess&) {
    const Place where{topic, 0};
    auto consumer = reader.client.consumer({}).value();
    const auto ends = consumer.ends({where}).value().at(where);
    CHECK(consumer.assign({{where, client::Position::at(ends.start)}}).ok());
    while (cluster.schedule().now() < deadline && consumer.position(where).value() < ends.end) {
      if (const auto polled = consumer.poll(); polled.ok()) count += polled->records.size();
    }
  });
  cluster.wait_for(120'000, [&] { return reader.has_ended; });
  return count;
}

bool trim_below(SimCluster& cluster, int64_t offset) {
  ClientProcess admin(cluster, Dice(1), 98);
  bool is_trimmed = false;
  admin.start([&](ClientProcess&) {
    is_trimmed = admin.client.admin().trim({{{"t", 0}, offset}}).ok();
  });
  return cluster.wait_for(60'000, [&] { return admin.has_ended; }) && is_trimmed;
}

struct TierStory : BackupStory {
  explicit TierStory(const SimCluster::Options& options = with_backups(kNoBackupDueMs, 3000))
      : BackupStory(options) {
    checker.create_point();
    set({{"remote.storage.enable", "true"}});
  }

  void set(const broker::SettingMap& settings) {
    const auto altered = cluster.admin().alter_topic({"t", settings});
    expect(altered.ok(), altered.ok() ? "" : altered.error().text);
    wait_ms(3000);
  }
  void send_and_evict(int records) {
    send(0, records);
    set({{"local.retention.ms", "0"}});
    expect_soon([this] { return log().local_start == log().end; }, "records stay local");
  }
  client::PartitionDescription log() {
    return cluster.admin().describe_topic("t").value().partitions.at(0);
  }
  void restore_as(const std::string& name) {
    checker.create_point();
    cluster.admin()
        .backup({.action = wire::BackupRequest::Action::kRestore, .topic = "t", .new_name = name})
        .value();
    wait_ms(5000);
  }
  void expire_objects() {
    for (int i = 0; i < 3; ++i) {
      checker.create_point();
      wait_ms(4000);
    }
  }
  std::vector<std::string> expect_readable(size_t records, const std::string& topic = "t") {
    const size_t count = count_readable(cluster, topic, ++processes);
    expect(count == records, "I46: " + std::to_string(count) + " records are readable, not " +
                                 std::to_string(records));
    return cluster.violations();
  }

  uint32_t processes = 100;
};

TEST(Tiering, TransactionsAndQueuesLiveThroughFaults) {
  tell([] {
    BackupStory story(with_backups(8000, 8000));
    BankWorkload bank(story.cluster, 1, 3, 200);
    QueueWorkload queue(story.cluster, 1, 3, 400);
    TierWorkload tiers(story.cluster, story.bucket, 1);
    story.bucket.fault_percent = 2;
    for (size_t broker = 1; broker <= 3; ++broker) {
      story.send(0, 40);
      story.wait_ms(8000);
      story.kill(broker);
      story.wait_ms(3000);
      if (broker == 2) story.cluster.broker(broker).wipe();
      story.start(broker);
      story.cluster.expect_redundancy();
    }
    tiers.finish();
    bank.finish();
    queue.finish();
    story.read();
    for (const char* topic : {"t", "ledger", "jobs"})
      story.expect(tiers.evicted().contains(topic), topic);
    story.restore_all();
    return story.end();
  });
}

std::vector<std::string> the_bucket_is_down_at_the_budget() {
  SimCluster::Options options = with_backups(kNoBackupDueMs, 3000);
  options.config.disk_budget = 80'000;
  TierStory story(options);
  story.bucket.is_down = true;
  story.send(0, 200);
  story.wait_ms(10'000);
  story.expect_readable(200);
  story.bucket.is_down = false;
  story.expect_soon([&] { return story.log().bytes <= 80'000; }, "it stays above the budget");
  story.expect_readable(200);

  // Brokers now find the archive's identity, so only the missing uploads prevent an eviction.
  LocationFaults faults(story.cluster, story.bucket);
  faults.begin(LocationFaults::Kind::kWriteProtected, 0);
  story.send(0, 200);
  story.wait_ms(10'000);
  faults.end();
  return story.expect_readable(400);
}

TEST(Tiering, TheBudgetWaitsForTheUpload) {
  tell(the_bucket_is_down_at_the_budget, Mutant::kEvictsBeforeUpload);
}

std::vector<std::string> objects_are_damaged_before_the_eviction() {
  SimCluster::Options options = with_backups(kNoBackupDueMs, 3000);
  options.config.scrub_interval_ms = 0;
  TierStory story(options);
  story.send(0, 100);
  story.expect_soon([&] { return story.log().remote_bytes > 50'000; }, "nothing is copied");
  std::vector<std::string> urls = story.list("/logs/");
  std::erase_if(urls, [](const std::string& url) { return !store::LogObject::parse(url); });
  story.bucket.objects.erase(urls.at(1));
  story.bucket.objects[urls.at(3)] = Bytes::copy(std::string_view("damaged"));
  story.send_and_evict(1);
  return story.expect_readable(101);
}

TEST(Tiering, AnEvictionRepairsTheObjectsFirst) {
  tell(objects_are_damaged_before_the_eviction, Mutant::kEvictsUnverified);
}

std::vector<std::string> every_disk_is_restarted_and_replaced() {
  TierStory story;
  story.send_and_evict(100);
  story.send(1, 1500);  // until a checkpoint has replaced the trim entries
  for (size_t broker = 1; broker <= 3; ++broker) story.kill(broker);
  for (size_t broker = 1; broker <= 3; ++broker) story.start(broker);
  story.expect_readable(100);
  for (size_t broker = 1; broker <= 3; ++broker) {
    story.kill(broker);
    story.cluster.broker(broker).wipe();
    story.start(broker);
    story.cluster.expect_redundancy();
    story.expect(story.replica(broker, 0).bytes < 20'000, "the rebuild copied more than the tail");
  }
  return story.expect_readable(100);
}

TEST(Tiering, TheRemoteLogOutlivesEveryDisk) {
  tell(every_disk_is_restarted_and_replaced, Mutant::kRemoteLogNotJournaled);
}

std::vector<std::string> transactions_span_evictions() {
  TierStory story;
  story.cluster.admin()
      .create_topic({"u", 1, 3, {{"remote.storage.enable", "true"}, {"local.retention.ms", "0"}}})
      .value();
  ClientProcess writer(story.cluster, Dice(1), 99);
  writer.start([&](ClientProcess&) {
    client::ProducerConfig config;
    config.transactional_id = "x";
    config.compression = client::Compression::kNone;
    auto producer = writer.client.producer(config).value();
    CHECK(producer.init_transactions().ok());
    for (const bool commits : {false, true, false}) {
      CHECK(producer.begin_transaction().ok());
      for (int i = 0; i < 40; ++i)
        CHECK(producer.send_sync({"u", 0, "", std::string(1000, 'v'), {}, {}}).ok());
      writer.runtime->pause(3000);
      CHECK((commits ? producer.commit_transaction() : producer.abort_transaction()).ok());
    }
  });
  story.expect_soon([&] { return writer.has_ended; }, "the producer hangs");
  story.wait_ms(5000);
  story.expect(
      story.cluster.admin().describe_topic("u").value().partitions.at(0).local_start == 123,
      "records stay local");
  return story.expect_readable(40, "u");
}

TEST(Tiering, AbortedRecordsStayHidden) {
  tell(transactions_span_evictions, Mutant::kRemoteLogForgetsAborts);
}

std::vector<std::string> records_are_deleted_in_every_way() {
  TierStory story;
  for (int page = 0; page < 20; ++page) story.send_and_evict(10);
  story.expire_objects();
  story.expect_readable(200);
  const auto expect_fewer_objects = [&](const char* why) {
    const std::string oldest = story.list("/logs/").at(0);
    story.expire_objects();
    story.expect(!story.bucket.objects.contains(oldest), why);
  };
  if (!story.cluster.violations().empty()) return story.cluster.violations();
  story.expect(trim_below(story.cluster, 33), "no trim");
  expect_fewer_objects("a trim frees nothing");
  story.send_and_evict(10);
  story.expect_readable(177);
  story.set({{"retention.bytes", "100000"}});
  expect_fewer_objects("retention.bytes frees nothing");
  story.expect(story.log().remote_bytes / 10'000 == 10, "it keeps the wrong size");
  story.expect_readable(static_cast<size_t>(210 - story.log().start));
  story.send_and_evict(10);
  story.set({{"retention.ms", "12000"}});
  story.expect_readable(10);
  story.set({{"retention.ms", "-1"}});
  expect_fewer_objects("retention.ms frees nothing");
  return story.restore_all();
}

TEST(Tiering, OnlyDeletedRecordsLoseTheirObjects) {
  tell(records_are_deleted_in_every_way, Mutant::kExpiryIgnoresRemoteLogs);
}

TEST(Tiering, PausingAndDisablingKeepWhatIsLocal) {
  tell([] {
    TierStory story;
    story.send_and_evict(50);
    story.set({{"remote.log.copy.disable", "true"}, {"local.retention.ms", "-2"}});
    story.send(0, 60);
    story.wait_ms(5000);
    story.expect(!story.cluster.admin().alter_topic({"t", {}, {"remote.storage.enable"}}).ok(),
                 "no confirmation");
    story.expect_readable(110);
    story.set({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}});
    story.expect_readable(60);
    story.set({{"remote.storage.enable", "true"}, {"remote.log.copy.disable", "false"}});
    story.send_and_evict(5);
    story.expire_objects();
    return story.expect_readable(65);
  });
}

TEST(Tiering, ARestoredTopicKeepsItsSourcesObjectsUntilItIsDeleted) {
  tell([] {
    TierStory story;
    story.send_and_evict(50);
    story.restore_as("u");
    story.expect(story.cluster.admin().delete_topic("t").ok(), "no deletion");
    story.expire_objects();
    story.expect_readable(50, "u");
    story.expect(story.cluster.admin().delete_topic("u").ok(), "no deletion");
    for (int i = 0; i < 2; ++i) story.expire_objects();
    story.expect(story.list("/logs/").empty() && story.list("/pins/").empty(), "objects stay");
    return story.cluster.violations();
  });
}

TEST(Tiering, TheOffsetJumpOfARestoredTopicExpiresNothing) {
  tell([] {
    TierStory story;
    story.set({{"segment.ms", "1000"}});
    story.send_and_evict(50);
    story.set({{"local.retention.ms", "-2"}});
    story.restore_as("u");
    ClientProcess writer(story.cluster, Dice(1), 99);
    writer.start([&](ClientProcess&) {
      for (int i = 0; i < 100; ++i)
        CHECK(writer.client.producer({}).value().send_sync({"u", 0, "", "v", {}, {}}).ok());
    });
    story.wait_ms(20'000);
    return story.expect_readable(150, "u");
  });
}

TEST(Tiering, ARestoreNamesAMissingPage) {
  TierStory story;
  story.send_and_evict(50);
  story.bucket.on_new_object = {};
  std::erase_if(story.bucket.objects,
                [](const auto& one) { return one.first.find("-page-") != std::string::npos; });
  story.restore_as("u");
  EXPECT_NE(story.cluster.admin()
                .backup({})
                .value()
                .restore->error.value_or(client::Error{})
                .text.find("-page-"),
            std::string::npos);
}

/// The other cluster is either a clone or restored. The archive's owner then deletes all records.
std::vector<std::string> two_clusters_share_objects(bool is_clone) {
  SimCluster::Options options = with_backups(kNoBackupDueMs, 3000);
  TierStory story(options);
  story.send_and_evict(50);
  options.config.archive.interval_ms = 5000;
  SimCluster other(2, options);
  for (size_t broker = 1; is_clone && broker <= 3; ++broker)
    other.broker(broker).restore(story.cluster.broker(broker).backup());
  story.checker.create_point();
  story.bucket.on_new_object = {};
  other.run_ms(60'000);
  if (is_clone) {
    for (const auto& broker : other.brokers()) broker->start();
  } else {
    other.come_to_life();
    other.wait_for(
        30'000, [&] { return other.admin().backup({wire::BackupRequest::Action::kRestore}).ok(); });
  }
  other.run_ms(30'000);
  story.expect(trim_below(story.cluster, 50), "no trim");
  story.expire_objects();
  story.expect(count_readable(other, "t", 1) == 50,
               "I46: the owner deleted the other cluster's records");
  story.expect(trim_below(other, 50), "no trim");
  other.run_ms(150'000);
  story.expire_objects();
  story.expect(story.list("/pins/").empty() && story.list("/logs/").empty(), "objects stay");
  return story.cluster.violations();
}

TEST(Tiering, ACloneKeepsItsRecords) {
  tell([] { return two_clusters_share_objects(true); }, Mutant::kExpiryIgnoresPins);
}
TEST(Tiering, ARestoredClusterKeepsItsRecords) {
  tell([] { return two_clusters_share_objects(false); }, Mutant::kExpiryIgnoresPins);
}

TEST(Tiering, AnOutageDelaysNoLocalPartitionAndLeavesNoGap) {
  tell([] {
    TierStory story;
    story.send_and_evict(50);
    story.bucket.is_down = true;
    story.make_leader(story.leader(0), 1);
    story.client.consume({{"t", 0}, {"t", 1}});
    story.wait_ms(5000);
    story.send(1, 1);
    story.wait_ms(50);
    story.expect(story.client.run_of({"t", 1}).seen.size() == 1, "the local record is late");
    story.expect(story.client.run_of({"t", 0}).seen.empty(), "I46: the consumer skipped records");
    story.bucket.is_down = false;
    story.expect_soon(
        [&] {
          return story.client.run_of({"t", 0}).seen.size() == 50;
        },
        "the consumer hangs");
    return story.end();
  });
}

TEST(Tiering, EvictionResumesSoonAfterALongOutage) {
  TierStory story;
  story.send(0, 100);
  story.wait_ms(3000);
  story.bucket.is_down = true;
  story.set({{"local.retention.ms", "0"}});
  story.wait_ms(80'000);
  EXPECT_EQ(story.log().local_start, 0);
  story.bucket.is_down = false;
  story.wait_ms(6000);
  EXPECT_EQ(story.log().local_start, 100);
}

TEST(Tiering, TheScrubNamesADamagedObject) {
  SimCluster::Options options = with_backups(kNoBackupDueMs, 3000);
  options.config.scrub_interval_ms = 10'000;
  TierStory story(options);
  story.send_and_evict(50);
  story.bucket.objects[story.list("/logs/").at(0)] = Bytes::copy(std::string_view("damaged"));
  story.wait_ms(40'000);
  EXPECT_EQ(story.all_events("remote-object-corrupt"), 1u);
}

void corrupt_record(Story& story, size_t broker, Offset offset) {
  const GroupId group = story.replica(broker, 0).spec.group;
  for (size_t place = 0;; ++place) {
    const auto file = story.remember(broker, story.segment(broker, 0, place));
    for (size_t at = 0; at + kEntryHeaderBytes < file.bytes.size(); ++at) {
      const auto header = decode_entry_header(ByteView(file.bytes).subspan(at), group);
      if (header.ok() && header->next_offset() > offset)
        return story.disk(broker).flip(file.path, at + 500);
    }
  }
}

TEST(Tiering, TheArchiveRepairsWhatIsCorruptEverywhere) {
  tell([] {
    TierStory story;
    story.send(0, 100);
    story.checker.create_point();
    for (size_t broker = 1; broker <= 3; ++broker) corrupt_record(story, broker, Offset{30});
    story.read();
    story.expect(story.all_events("entries-restored") == 1, "it was not repaired");
    return story.expect_readable(100);
  });
}

}  // namespace
}  // namespace strandlog::sim
