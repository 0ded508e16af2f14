// A cluster with a client, and what the library's tests do with them.
#pragma once

#include <gmock/gmock.h>

#include <mutex>
#include <thread>

#include "strandlog/admin.h"
#include "strandlog/queue.h"
#include "strandlog/test_cluster.h"

namespace strandlog::client {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr milliseconds kPatience = 90s;

template <class T>
std::string outcome(const Result<T>& result) {
  return result.ok() ? "ok"
                     : std::string(code_name(result.error().code)) + ": " + result.error().text;
}
#define ASSERT_DONE(call) ASSERT_EQ(outcome(call), "ok")

inline bool eventually(const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  for (; std::chrono::steady_clock::now() < deadline; std::this_thread::sleep_for(10ms)) {
    if (holds()) return true;
  }
  return false;
}

inline Record record(const std::string& topic, const std::string& value,
                     std::optional<int32_t> partition = {}) {
  return {topic, partition, {}, value, {}, {}};
}

inline Client connect_to(const std::vector<std::string>& servers,
                         milliseconds timeout = kPatience) {
  return Client::connect(
             {.servers = servers, .request_timeout = timeout, .connect_timeout = timeout})
      .value();
}

inline Consumer member_of(Client& client, const std::string& group) {
  ConsumerConfig config;
  config.group_id = group;
  return client.consumer(config).value();
}

inline std::vector<std::string> poll_values(Consumer& consumer, size_t count) {
  std::vector<std::string> values;
  eventually([&] {
    const Polled polled = consumer.poll(500, 0ms).value();
    for (const auto& one : polled.records) values.push_back(*one.value);
    return values.size() >= count;
  });
  return values;
}

inline std::vector<std::string> read_values(Client& client, const std::string& topic,
                                            size_t count) {
  Consumer consumer = client.consumer({}).value();
  EXPECT_EQ(outcome(consumer.assign({{{topic, 0}, Position::start()}})), "ok");
  return poll_values(consumer, count);
}

/// What callbacks have said.
class Lines {
 public:
  void add(const std::string& line) {
    const std::lock_guard lock(mutex_);
    text_ += line + "\n";
  }
  bool await(const std::string& part) {
    return eventually([&] {
      const std::lock_guard lock(mutex_);
      return text_.find(part) != std::string::npos;
    });
  }

 private:
  std::mutex mutex_;
  std::string text_;
};

/// It has the topic "t", with one partition and one replica for each broker.
struct Live {
  explicit Live(int brokers = 1)
      : cluster(TestCluster::start({.brokers = brokers, .timeout = kPatience}).value()),
        topic(admin.create_topic({"t", static_cast<uint32_t>(brokers), 1, {}}).value()) {}

  void create_queue(const std::map<std::string, std::string>& settings = {}) {
    ASSERT_DONE(admin.create_queue({.name = "q", .topics = {"t"}, .configs = settings}));
  }

  TestCluster cluster;
  Client client = connect_to(cluster.servers());
  Admin admin = client.admin();
  TopicDescription topic;
  Producer producer = client.producer({}).value();
};

}  // namespace strandlog::client
