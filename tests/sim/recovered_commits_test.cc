// Transactions after a forced recovery whose coordinator knows less than its partitions.
#include <gtest/gtest.h>

#include <list>

#include "tests/sim/backup_story.h"
#include "tests/sim/client_process.h"

namespace strandlog::sim {
namespace {

/// Broker 3 misses some lives of a transactional application, and then is the only one left.
class LaggingSurvivor : public BackupStory {
 public:
  LaggingSurvivor() : BackupStory(with_backups(kNoBackupDueMs, kNoBackupDueMs)) { wait_ms(3000); }

  /// Runs `work` with a new producer in a new process.
  void run_application(const std::function<void(client::Producer&, ClientProcess&)>& work) {
    ClientProcess& process = add_process();
    process.start([this, work](ClientProcess& self) {
      const client::ProducerConfig config{.transactional_id = "app",
                                          .transaction_timeout = std::chrono::minutes(15)};
      auto producer = self.client.producer(config).value();
      expect(producer.init_transactions().ok(), "the application did not start");
      work(producer, self);
    });
  }
  void commit_in_a_new_life(int transactions) {
    run_application([this, transactions](client::Producer& producer, ClientProcess&) {
      for (int i = 0; i < transactions; ++i) {
        const std::string value = "commit " + std::to_string(committed_.size());
        const bool is_committed = producer.begin_transaction().ok() &&
                                  producer.send({"t", 0, {}, value, {}, {}}).ok() &&
                                  producer.commit_transaction().ok();
        expect(is_committed, "I52: the " + value + " failed in a healthy cluster");
        if (is_committed) committed_.push_back(value);
      }
    });
    await_last_process();
  }

  void lose_the_others() {
    checker.create_point();
    for (const size_t broker : {1U, 2U}) cluster.broker(broker).wipe();
    for (const size_t broker : {1U, 2U, 3U}) start(broker);
    wait_ms(5000);
    expect(cluster.force_recovery(), "the recovery does not finish");
    wait_ms(10'000);
  }

  /// I52: a committed reader gets exactly the transactions whose commit has succeeded.
  void check_commits() {
    std::vector<std::string> values;
    add_process().start([&](ClientProcess& self) {
      auto consumer = self.client.consumer({}).value();
      CHECK(consumer.assign({{{"t", 0}, client::Position::at(0)}}).ok());
      for (int polls = 0; polls < 20; ++polls) {
        const auto polled = consumer.poll(100);
        CHECK(polled.ok());
        for (const auto& record : polled->records) values.emplace_back(record.value.value());
      }
    });
    await_last_process();
    expect(values == committed_, "I52: the partition has " + testing::PrintToString(values) +
                                     " after " + testing::PrintToString(committed_));
  }

  void await_last_process() {
    expect(cluster.wait_for(120'000, [this] { return processes_.back().has_ended; }),
           "a client hangs");
  }

 private:
  ClientProcess& add_process() {
    const auto number = 3000 + static_cast<uint32_t>(processes_.size());
    return processes_.emplace_back(cluster, Dice(number), number);
  }

  std::vector<std::string> committed_;
  std::list<ClientProcess> processes_;
};

std::vector<std::string> commits_after_a_recovery(int missed_lives, bool restarts) {
  LaggingSurvivor story;
  story.commit_in_a_new_life(1);
  story.wait_ms(2000);
  story.kill(3);
  story.wait_ms(3000);
  for (int life = 0; life < missed_lives; ++life) story.commit_in_a_new_life(3);
  story.lose_the_others();
  for (size_t broker = 1; restarts && broker <= 3; ++broker) {
    story.kill(broker);
    story.start(broker);
    story.wait_ms(5000);
  }
  story.commit_in_a_new_life(5);
  story.check_commits();
  return story.cluster.violations();
}

TEST(RecoveredCommits, NoneIsTakenForTheRetryOfAnOlderOne) {
  tell([] { return commits_after_a_recovery(1, false); });
}

TEST(RecoveredCommits, AnApplicationThatUsedManyEpochsStartsAtOnceUnderAnyCoordinator) {
  tell([] { return commits_after_a_recovery(4, true); });
}

TEST(RecoveredCommits, AnOpenTransactionIsAbortedAndItsProducerFenced) {
  tell([] {
    LaggingSurvivor story;
    bool is_sent = false, is_recovered = false;
    story.run_application([&](client::Producer& producer, ClientProcess& process) {
      is_sent = producer.begin_transaction().ok() &&
                producer.send_sync({"t", 0, {}, "open", {}, {}}).ok();
      while (!is_recovered) process.runtime->pause(100);
      const auto done = producer.commit_transaction();
      story.expect(!done.ok() && done.error().code == client::Code::kFenced,
                   "I52: a producer from before the recovery is not fenced");
    });
    story.expect_soon([&] { return is_sent; }, "the record was not written");
    story.wait_ms(2000);
    story.kill(3);
    story.wait_ms(3000);
    story.lose_the_others();
    const auto topic = story.cluster.admin().describe_topic("t");
    story.expect(topic.ok() && topic->partitions.at(0).open_transactions.empty(),
                 "readers wait for the transaction's timeout");
    is_recovered = true;
    story.await_last_process();
    story.check_commits();
    return story.cluster.violations();
  });
}

}  // namespace
}  // namespace strandlog::sim
