// The bank pipeline through kills and a wiped disk. It must notice every mutant of its features.
#include <gtest/gtest.h>

#include "tests/sim/bank_workload.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

std::vector<std::string> bank_lives_through_faults() {
  broker::BrokerConfig config = Story::small_files();
  config.cleaner = {.backoff_ms = 200, .memory_bytes = 512, .part_bytes = 150, .step_bytes = 2000};
  config.catalog_entries = 200;
  Story story(3, config);
  BankWorkload bank(story.cluster, 1, 3, 100);
  for (size_t round = 0; round < 9; ++round) {
    const size_t broker = 1 + round % 3;
    story.wait_ms(4000);
    story.kill(broker);
    story.wait_ms(round % 2 == 0 ? 4000 : 100);
    if (round == 4) story.cluster.broker(broker).wipe();
    story.start(broker);
    if (round == 4) story.cluster.expect_redundancy();
  }
  bank.finish();
  story.expect(bank.commits() >= 200 && bank.restores() >= 10,
               "only " + std::to_string(bank.commits()) + " commits and " +
                   std::to_string(bank.restores()) + " restores");
  return story.end();
}

TEST(Bank, TransactionsAndCompactionHoldThroughFaults) {
  tell(bank_lives_through_faults,
       {Mutant::kAbortedNotListed, Mutant::kStableEndIgnoresOpen, Mutant::kFencingKeepsEpoch,
        Mutant::kAbortCommitsOffsets, Mutant::kCompactionKeepsAborted,
        Mutant::kCompactionKeepsFirst, Mutant::kPrefixNotCheckpointed});
}

// In the pipeline, the producer's next marker would hide a lost one.
std::vector<std::string> a_commit_while_its_partition_is_down() {
  Story story;
  story.wait_ms(3000);
  const auto topic = story.cluster.admin().create_topic({"single", 1, 1, {}}).value();
  const auto broker = static_cast<size_t>(topic.partitions.at(0).replicas.at(0).broker);
  auto* runtime = new SimRuntime(story.cluster.schedule(), story.client);
  auto writer = client::Runtime::client_on(std::unique_ptr<client::Runtime>(runtime), {});
  bool is_sent = false, is_committed = false;
  runtime->start([&] {
    auto producer = writer.producer({.transactional_id = "once"}).value();
    is_sent = producer.init_transactions().ok() && producer.begin_transaction().ok() &&
              producer.send_sync({"single", 0, {}, "value", {}, {}}).ok();
    runtime->pause(3000);
    is_committed = producer.commit_transaction().ok();
  });
  story.expect_soon([&] { return is_sent; }, "the record was not written");
  story.kill(broker);
  story.expect_soon([&] { return is_committed; }, "the commit failed");
  runtime->finish();
  story.wait_ms(20'000);
  story.start(broker);
  const auto has_marker = [&] {
    const auto now = story.cluster.admin().describe_topic("single");
    return now.ok() && now->partitions.at(0).high_watermark == 2;
  };
  story.expect_soon(has_marker, "I34: a committed transaction stays open in its partition");
  return story.cluster.violations();
}

TEST(Bank, AMarkerWaitsForItsPartition) {
  tell(a_commit_while_its_partition_is_down, Mutant::kMarkersNotRetried);
}

}  // namespace
}  // namespace strandlog::sim
