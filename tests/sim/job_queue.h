// JobQueue: the queue of a directed test, with a producer and a worker that run when they are
// called.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "strandlog/queue.h"
#include "tests/sim/client_process.h"

namespace strandlog::sim {

/// The queue and its topic of one partition are both named "jobs". A job's value is a number.
class JobQueue {
 public:
  static constexpr const char* kName = "jobs";
  using Settings = std::map<std::string, std::string>;
  using Handle = std::function<void(client::QueueConsumer&, const client::Job&)>;

  /// For a queue that exists, or that a link or a restore will bring.
  explicit JobQueue(SimCluster& cluster) : cluster_(cluster) {}
  JobQueue(SimCluster& cluster, Settings configs, const Settings& topic_settings = {})
      : cluster_(cluster) {
    EXPECT_TRUE(cluster_.admin().create_topic({kName, 1, 0, topic_settings}).ok());
    configs.try_emplace(wire::kQueueRetryDelays, "3600000");
    const auto created = cluster_.admin().create_queue({kName, {kName}, configs});
    EXPECT_TRUE(created.ok()) << created.error().text;
  }

  void run(const std::function<void(ClientProcess&)>& program) {
    ++clients_;
    ClientProcess process(cluster_, Dice(clients_), 4000 + clients_);
    process.start(program);
    cluster_.wait_for(600'000, [&] { return process.has_ended; });
    EXPECT_TRUE(process.has_ended);
  }
  /// Each has its number as its key too.
  static client::Record job(int number, std::vector<client::Header> headers = {}) {
    return {kName, {}, std::to_string(number), std::to_string(number), std::move(headers)};
  }
  static client::Record tombstone(int number) { return {kName, {}, std::to_string(number)}; }
  static std::vector<client::Record> jobs(int first, int end) {
    std::vector<client::Record> records;
    records.reserve(static_cast<size_t>(end - first));
    for (int number = first; number < end; ++number) records.push_back(job(number));
    return records;
  }
  void send(const std::vector<client::Record>& records) {
    run([&](ClientProcess& process) {
      auto producer = process.client.producer({}).value();
      for (const client::Record& record : records) EXPECT_TRUE(producer.send(record).ok());
      EXPECT_TRUE(producer.flush(client::milliseconds(60'000)).ok());
    });
  }
  /// Takes jobs until it has `most`, or none has come for three seconds. Returns their numbers.
  std::vector<int> work(const Handle& handle = &client::QueueConsumer::accept,
                        size_t most = SIZE_MAX, size_t batch = 8) {
    std::vector<int> numbers;
    run([&](ClientProcess& process) {
      auto worker = process.client.queue_consumer(kName).value();
      for (bool has_more = true; has_more && numbers.size() < most;) {
        const auto taken =
            worker.poll(std::min(batch, most - numbers.size()), client::milliseconds(3000));
        for (const client::Job& one : taken.value()) {
          numbers.push_back(std::stoi(one.value.value_or("-1")));
          handle(worker, one);
        }
        has_more = worker.commit().empty() && !taken->empty();
      }
    });
    return numbers;
  }
  client::QueueProgress progress() {
    client::QueueProgress total;
    for (int attempts = 0; attempts < 10; ++attempts) {
      const auto queue = cluster_.admin().describe_queue(kName);
      if (queue.ok()) return queue->total;
      cluster_.run_ms(3000);
    }
    ADD_FAILURE() << "the queue cannot be described";
    return total;
  }
  size_t leader() {
    return static_cast<size_t>(
        cluster_.admin().describe_topic(kName).value().partitions.at(0).leader.value());
  }
  const store::ReplicaState& log() {
    for (const auto& [uid, replica] : cluster_.broker(leader()).store().replicas()) {
      if (replica.spec.topic_name == kName && replica.life != store::Life::kDead) return replica;
    }
    CHECK(false);
  }
  void restart_leader() {
    SimBroker& broker = cluster_.broker(leader());
    broker.kill();
    cluster_.run_ms(3000);
    broker.start();
    cluster_.run_ms(5000);
  }

 private:
  SimCluster& cluster_;
  uint32_t clients_ = 0;
};

}  // namespace strandlog::sim
