// Compaction in steps, while leaders change, disks are short of space and settings change.
#include <gtest/gtest.h>

#include "tests/sim/runtime.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

/// A topic "c" whose partitions have `keys` keys of 1 KB, each written twice. It is not compacted
/// before begin().
class CompactedStory : public Story {
 public:
  CompactedStory(const broker::BrokerConfig& config, uint32_t partitions, int keys)
      : Story(3, config), partitions_(partitions), keys_(keys) {
    wait_ms(3000);
    CHECK(cluster.admin().create_topic({"c", partitions, 3, {}}).ok());
    auto* runtime = new SimRuntime(cluster.schedule(), client);
    auto writer = client::Runtime::client_on(std::unique_ptr<client::Runtime>(runtime), {});
    bool is_written = false;
    runtime->start([&] {
      auto producer = writer.producer({.compression = client::Compression::kNone}).value();
      for (int i = 0; i < 2 * keys; ++i) {
        for (int32_t partition = 0; partition < static_cast<int32_t>(partitions); ++partition)
          CHECK(
              producer.send({"c", partition, std::to_string(i / 2), std::string(1000, 'x'), {}, {}})
                  .ok());
        if (i % 10 == 0) CHECK(producer.flush(client::milliseconds(10'000)).ok());
      }
      is_written = producer.close(client::milliseconds(10'000)).ok();
    });
    expect_soon([&] { return is_written; }, "the records were not written");
    runtime->finish();
  }

  static broker::BrokerConfig in_small_steps() {
    broker::BrokerConfig config = small_files();
    config.cleaner = {
        .backoff_ms = 200, .bytes_per_second = 100'000, .part_bytes = 4000, .step_bytes = 20'000};
    config.retention_check_ms = 3'600'000;
    return config;
  }
  void set(const std::map<std::string, std::string>& settings) {
    client::TopicChange change;
    change.name = "c";
    change.set = settings;
    expect(cluster.admin().alter_topic(change).ok(), "the settings are refused");
  }
  void begin() { set({{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "1"}}); }
  const store::ReplicaState& log(size_t broker, uint32_t partition = 0) {
    for (const auto& [uid, state] : cluster.broker(broker).store().replicas()) {
      if (state.spec.topic_name == "c" && state.spec.partition == partition) return state;
    }
    CHECK(false);
    return replica(broker, 0);
  }
  bool is_compacted() {
    for (uint32_t partition = 0; partition < partitions_; ++partition) {
      const store::ReplicaState& state = log(1, partition);
      if (!state.prefix || state.prefix->pass || state.prefix->clean_end() < state.next_offset)
        return false;
    }
    return true;
  }
  void expect_one_record_per_key() {
    expect(cluster.wait_for(300'000, [&] { return is_compacted(); }), "compaction does not end");
    for (uint32_t partition = 0; is_compacted() && partition < partitions_; ++partition) {
      uint64_t records = 0;
      for (const auto& part : log(1, partition).prefix->parts) records += part.records;
      expect(records == static_cast<uint64_t>(keys_), "I35: " + std::to_string(records) +
                                                          " records are left of " +
                                                          std::to_string(keys_) + " keys");
    }
  }
  uint64_t counter(size_t broker, const std::string& name) {
    auto status = cluster.admin().broker_status(cluster.broker(broker).config().listen);
    return status.ok() ? status->counters[name] : 0;
  }
  uint64_t total(const std::string& name) {
    return counter(1, name) + counter(2, name) + counter(3, name);
  }

 private:
  uint32_t partitions_;
  int keys_;
};

// A pass takes 15 s, and its scan of the keys 6 s.
TEST(Compaction, APassEndsThoughNoLeaderStaysForIt) {
  tell(
      [] {
        CompactedStory story(CompactedStory::in_small_steps(), 1, 300);
        story.begin();
        const uint64_t before = story.log(1).bytes;
        uint64_t largest = 0;
        for (int32_t turn = 0; turn < 40 && !story.is_compacted(); ++turn) {
          story.cluster.wait_for(4000, [&] {
            largest = std::max(largest, story.log(1).bytes);
            return false;
          });
          (void)story.cluster.admin().transfer_leader("c", 0, 1 + turn % 3).ok();
        }
        story.expect(story.is_compacted(), "leader changes keep the pass from ending");
        story.expect(largest < before + 100'000, "the log grew to " + std::to_string(largest));
        story.expect_one_record_per_key();
        return story.end();
      },
      Mutant::kNextLeaderSkipsKeys);
}

// Each partition lies in one segment, so nothing is freed before the end of its pass.
TEST(Compaction, PassesThatFitOnlyAloneTakeTurns) {
  tell([] {
    broker::BrokerConfig config = CompactedStory::in_small_steps();
    config.store.segment_bytes = 64u << 20;
    config.cleaner = {.backoff_ms = 200, .bytes_per_second = 2'000'000, .step_bytes = 200'000};
    CompactedStory story(config, 3, 3000);
    for (int32_t partition = 0; partition < 3; ++partition)
      (void)story.cluster.admin().transfer_leader("c", partition, 1 + partition).ok();
    story.wait_ms(5000);
    for (size_t broker = 1; broker <= 3; ++broker)
      story.disk(broker).leave_free(config.store.reserve_bytes + 6'500'000);
    story.begin();
    for (int i = 0; i < 100 && !story.is_compacted(); ++i) {
      story.wait_ms(500);
      story.expect(story.total("disk_full") == 0, "compaction has filled a disk");
    }
    story.expect_one_record_per_key();
    return story.end();
  });
}

TEST(Compaction, AFollowerWithoutRoomStopsItBeforeItWrites) {
  tell([] {
    broker::BrokerConfig config = CompactedStory::in_small_steps();
    config.store.segment_bytes = 64u << 20;
    config.cleaner = {.backoff_ms = 200, .step_bytes = 200'000};
    CompactedStory story(config, 1, 3000);
    (void)story.cluster.admin().transfer_leader("c", 0, 1).ok();
    story.disk(2).leave_free(config.store.reserve_bytes + 4'500'000);
    story.wait_ms(5000);
    story.begin();
    story.expect_soon([&] { return story.counter(1, "compactions_without_room") == 1; },
                      "the lack of room is not shown");
    story.expect(story.total("compaction_written_bytes_total") == 0, "a step has written");
    story.disk(2).set_capacity(store::FakeDisk::kAmple);
    story.expect_one_record_per_key();
    return story.end();
  });
}

TEST(Compaction, StopsReportingALackOfRoomOnceThereIsSome) {
  tell([] {
    broker::BrokerConfig config = CompactedStory::in_small_steps();
    config.store.segment_bytes = 64U << 20;
    config.cleaner = {.backoff_ms = 15'000, .step_bytes = 200'000};
    CompactedStory story(config, 1, 3000);
    (void)story.cluster.admin().transfer_leader("c", 0, 1).ok();
    story.disk(2).leave_free(config.store.reserve_bytes + 4'500'000);
    story.wait_ms(5000);
    story.begin();
    story.cluster.wait_for(60'000, [&] { return story.total("compaction_failures_total") > 0; });
    story.wait_ms(1500);
    story.expect(story.counter(1, "compactions_without_room") == 1, "the lack is shown late");
    story.disk(2).set_capacity(store::FakeDisk::kAmple);
    story.wait_ms(8000);
    story.expect(story.counter(1, "compactions_without_room") == 0, "the lack is still shown");
    return story.end();
  });
}

TEST(Compaction, DoesNotWaitForAFullSegmentWhenADiskFills) {
  tell([] {
    broker::BrokerConfig config = CompactedStory::in_small_steps();
    config.store.segment_bytes = 64u << 20;
    config.cleaner = {.backoff_ms = 200, .step_bytes = 200'000};
    CompactedStory story(config, 6, 1500);
    story.set({{"cleanup.policy", "compact"}});
    story.wait_ms(5000);
    story.expect(story.total("compaction_read_bytes_total") == 0, "a pass began on empty disks");
    story.disk(2).leave_free(config.store.reserve_bytes + 6'500'000);
    story.expect_soon([&] { return story.total("compactions_total") > 0; }, "no pass begins");
    return story.end();
  });
}

TEST(Compaction, ARetentionThatIsTakenBackDeletesNothing) {
  tell([] {
    CompactedStory story(CompactedStory::in_small_steps(), 1, 300);
    story.wait_ms(6000);
    story.set({{"cleanup.policy", "compact,delete"},
               {"retention.ms", "5000"},
               {"max.compaction.lag.ms", "1"}});
    story.expect_soon([&] { return story.total("compaction_read_bytes_total") > 0; },
                      "no pass begins");
    story.set({{"cleanup.policy", "compact"}, {"retention.ms", "-1"}});
    story.expect_one_record_per_key();
    return story.end();
  });
}

}  // namespace
}  // namespace strandlog::sim
