// Applications run at a source, beside long transactions, and its standby takes over at a random
// moment.
#include "strandlog/queue.h"
#include "tests/sim/small_link.h"

#ifndef SIM_SEEDS
#define SIM_SEEDS 1  // the linter lacks the build's definitions
#endif

namespace strandlog::sim {
namespace {

/// The committed values of a topic, with their offsets.
using FailoverValues = std::multimap<std::string, int64_t>;

class FailoverStory : public LinkedClusters {
 public:
  explicit FailoverStory(uint64_t seed) : LinkedClusters(seed, 3) {
    for (const char* topic : {"debits", "credits", "orders", "invoices", "jobs", "results"})
      expect(east.admin().create_topic({topic, 1, 0, {}}).ok(), "a topic was not created");
    expect(east.admin().create_queue({"q", {"jobs"}, {{wire::kQueueReset, "earliest"}}}).ok(),
           "the queue was not created");
    reach(west, Action::kCreate, "copying");
  }

  /// The applications are still running when the source is cut off.
  void run_until_failover(int64_t ms, bool has_faults) {
    std::list<ClientProcess> processes;
    for (const auto program :
         {&FailoverStory::feed, &FailoverStory::transfer, &FailoverStory::bill,
          &FailoverStory::work, &FailoverStory::hold_open, &FailoverStory::hold_open}) {
      const auto number = static_cast<uint32_t>(1000 + processes.size());
      processes.emplace_back(east, dice.fork(), number).start([=, this](ClientProcess& self) {
        for (; !is_over_; self.runtime->pause(100)) (this->*program)(self, std::to_string(number));
      });
    }
    east.run_ms(20'000);
    if (has_faults) begin_faults();
    east.run_ms(ms);
    is_cut = is_lost = true;
    reach(west, Action::kFailOver, "failed-over");
    is_over_ = true;
    heal();
    expect(east.wait_for(300'000,
                         [&] { return std::ranges::all_of(processes, &ClientProcess::has_ended); }),
           "an application does not end");
  }

  /// I71. Only a controller that changes while it copies a moment makes a transaction repeat.
  void check(bool may_repeat) {
    const FailoverValues debits = values_of("debits"), credits = values_of("credits");
    const auto key = &FailoverValues::value_type::first;
    require(std::ranges::equal(debits, credits, {}, key, key),
            std::to_string(debits.size()) + " debits have " + std::to_string(credits.size()) +
                " credits");

    auto group = west.admin().describe_group("billing");
    const int64_t next = group.ok() ? group->offsets[{"orders", 0}] : 0;
    const FailoverValues invoices = values_of("invoices");
    for (const auto& [order, offset] : values_of("orders")) {
      const size_t count = invoices.count(std::to_string(offset));
      require(offset >= next || count == 1, "an order is not read again, and lacks its invoice");
      require(offset < next || count == 0 || may_repeat, "an order would get a second invoice");
    }

    const FailoverValues results = values_of("results");
    const std::set<std::string> repeated = unfinished_jobs();
    const FailoverValues jobs = values_of("jobs");
    for (const auto& [job, offset] : jobs)
      require(results.contains(job) || repeated.contains(job), "a finished job lacks its result");
    require(!debits.empty() && next > 0 && repeated.size() < jobs.size(),
            "the standby lacks a kind of progress: " + std::to_string(debits.size()) +
                " debits, offset " + std::to_string(next) + ", and " +
                std::to_string(repeated.size()) + " of " + std::to_string(jobs.size()) +
                " jobs to run");
  }

 private:
  void require(bool holds, const std::string& otherwise) {
    if (!holds && violations().empty()) west.violated("I71: " + otherwise);
  }

  /// Repeats `body` in transactions until one fails.
  void transact(ClientProcess& self, const std::string& id,
                const std::function<bool(client::Producer&)>& body) {
    auto producer = self.client.producer({.transactional_id = id}).value();
    for (bool works = producer.init_transactions().ok(); works && !is_over_;
         self.runtime->pause(dice.between(0, 150)))
      works = producer.begin_transaction().ok() && body(producer);
  }
  static bool send(client::Producer& producer, const char* topic, const std::string& value) {
    return producer.send_sync({topic, 0, {}, value, {}, {}}).ok();
  }

  void feed(ClientProcess& self, const std::string& /*id*/) {
    auto producer = self.client.producer({}).value();
    while (!is_over_ && send(producer, "orders", "order") &&
           send(producer, "jobs", std::to_string(dice.next())))
      self.runtime->pause(dice.between(0, 200));
  }

  void transfer(ClientProcess& self, const std::string& id) {
    transact(self, id, [&](client::Producer& producer) {
      const std::string number = std::to_string(dice.next());
      if (!send(producer, "debits", number)) return false;
      self.runtime->pause(dice.between(0, 100));
      if (dice.percent(15)) return producer.abort_transaction().ok();
      return send(producer, "credits", number) && producer.commit_transaction().ok();
    });
  }

  // An invoice has the offset of its order.
  void bill(ClientProcess& self, const std::string& id) {
    const client::TopicPartition orders{"orders", 0};
    auto reader = self.client.consumer({}).value();
    bool has_position = false;
    transact(self, id, [&](client::Producer& producer) {
      if (!std::exchange(has_position, true)) {
        auto committed =
            self.client.consumer({.group_id = "billing"}).value().committed({"orders"});
        if (!committed.ok() ||
            !reader.assign({{orders, client::Position::at((*committed)[orders])}}).ok())
          return false;
      }
      const auto polled = reader.poll();
      if (!polled.ok()) return false;
      if (polled->records.empty()) return producer.abort_transaction().ok();
      for (const client::ConsumedRecord& order : polled->records) {
        if (!producer.send({"invoices", 0, {}, std::to_string(order.offset), {}, {}}).ok())
          return false;
      }
      return producer.send_offsets({{orders, polled->records.back().offset + 1}}, {"billing"})
                 .ok() &&
             producer.commit_transaction().ok();
    });
  }

  void work(ClientProcess& self, const std::string& /*id*/) {
    auto producer = self.client.producer({}).value();
    auto worker = self.client.queue_consumer("q");
    while (worker.ok() && !is_over_) {
      const auto jobs = worker->poll(5);
      if (!jobs.ok()) return;
      for (const client::Job& job : *jobs) {
        if (!send(producer, "results", job.value.value())) return;
        worker->accept(job);
      }
    }
  }

  void hold_open(ClientProcess& self, const std::string& id) {
    transact(self, id, [&](client::Producer& producer) {
      constexpr std::array kOutputs = {"credits", "invoices", "results"};
      if (!send(producer, kOutputs.at(dice.below(kOutputs.size())), "long")) return false;
      self.runtime->pause(dice.between(1000, 8000));
      return (dice.percent(30) ? producer.abort_transaction() : producer.commit_transaction()).ok();
    });
  }

  FailoverValues values_of(const std::string& topic) {
    FailoverValues values;
    for (const auto& [place, record] : read(west, {{topic, 0}})) {
      if (record.value != "long") values.emplace(record.value.value(), record.offset);
    }
    return values;
  }

  std::set<std::string> unfinished_jobs() {
    std::set<std::string> values;
    run(west, [&](client::Client& client) {
      auto worker = client.queue_consumer("q");
      for (int idle = 0; worker.ok() && idle < 10; ++idle) {
        const auto jobs = worker->poll(100);
        for (const client::Job& job : jobs.value()) {
          values.insert(job.value.value());
          worker->accept(job);
          idle = 0;
        }
      }
    });
    return values;
  }

  bool is_over_ = false;
};

// --gtest_random_seed=N chooses other seeds.
TEST(LinkFailover, KeepsWholeTransactionsAndNoProgressWithoutItsResults) {
  constexpr uint64_t kSeeds = uint64_t{4} * SIM_SEEDS;
  const auto first = static_cast<uint64_t>(GTEST_FLAG_GET(random_seed)) * kSeeds;
  for (uint64_t seed = first; seed < first + kSeeds; ++seed) {
    FailoverStory story(seed);
    const bool has_faults = seed % 2 == 1;
    story.run_until_failover(static_cast<int64_t>(story.dice.below(30'000)), has_faults);
    story.check(has_faults);
    EXPECT_THAT(story.violations(), testing::IsEmpty()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strandlog::sim
