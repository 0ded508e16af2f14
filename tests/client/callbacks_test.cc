// What a callback may do to the client that runs it: end its parts, make others.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>

#include "base/system_env.h"
#include "client/runtime/thread_runtime.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"
#include "tests/client/tiny_broker.h"

namespace strandlog::client {
namespace {

bool comes_true(const std::function<bool()>& condition) {
  SystemClock clock;
  const Time deadline = clock.now().plus_ms(60'000);
  Gate gate;
  while (!condition()) {
    if (clock.now() >= deadline) return false;
    gate.wait_ms(1, [] { return false; });
  }
  return true;
}

/// Whatever is left of a client has some.
size_t threads() {
  const std::filesystem::directory_iterator all("/proc/self/task");
  return static_cast<size_t>(std::distance(begin(all), end(all)));
}

Record record_of(const std::string& value) {
  Record record;
  record.topic = "t";
  record.value = value;
  return record;
}

/// Without an answer to wait for, callbacks run at another place of the library's turn.
class Callbacks : public testing::TestWithParam<Acks> {
 protected:
  void TearDown() override {
    EXPECT_TRUE(comes_true([this] { return threads() <= before_; })) << "a client is still there";
  }
  Producer producer(Client& client) const {
    ProducerConfig config;
    config.acks = GetParam();
    auto made = client.producer(config);
    CHECK(made.ok());
    return std::move(*made);
  }
  TinyBroker broker_;
  std::atomic<bool> has_last_{false};  ///< a callback, of what it is to end

 private:
  const size_t before_ = threads();
};

INSTANTIATE_TEST_SUITE_P(Acked, Callbacks, testing::Values(Acks::kAll, Acks::kNone),
                         [](const auto& acks) {
                           return acks.param == Acks::kAll ? "All" : "None";
                         });

TEST_P(Callbacks, MayEndTheirProducerAndEverySendStillCompletesOnce) {
  Client client = connect(broker_.address);
  auto other = producer(client);
  ASSERT_TRUE(other.send_sync(record_of("x")).ok());  // the topic is known from now on
  constexpr size_t kSends = 100;
  std::atomic<size_t> acked{0};
  auto ends = std::make_shared<Producer>(producer(client));
  auto end_it = [&, last = ends](const Result<Ack>& ack) mutable {
    EXPECT_TRUE(comes_true([&] { return has_last_.load(); }));
    last.reset();
    if (ack.ok()) ++acked;
  };
  ASSERT_TRUE(ends->send(record_of("x"), std::move(end_it)).ok());
  for (size_t i = 1; i < kSends; ++i) {
    auto count = [&](const Result<Ack>& ack) {
      if (ack.ok()) ++acked;
    };
    ASSERT_TRUE(ends->send(record_of("x"), count).ok());
  }
  ends.reset();
  has_last_ = true;
  EXPECT_TRUE(comes_true([&] { return acked == kSends; })) << acked;
  EXPECT_TRUE(other.send_sync(record_of("x")).ok());
}

TEST_P(Callbacks, MayEndTheWholeClient) {
  struct Program {
    Client client;
    Producer producer;
  };
  Client client = connect(broker_.address);
  Producer made = producer(client);
  auto program = std::make_shared<Program>(Program{std::move(client), std::move(made)});
  std::atomic<bool> is_over{false};
  auto end_all = [&, last = program](const Result<Ack>&) mutable {
    EXPECT_TRUE(comes_true([&] { return has_last_.load(); }));
    last.reset();
    is_over = true;
  };
  ASSERT_TRUE(program->producer.send(record_of("x"), std::move(end_all)).ok());
  program.reset();
  has_last_ = true;
  EXPECT_TRUE(comes_true([&] { return is_over.load(); }));
}

TEST_P(Callbacks, MayMakeProducersAndConsumers) {
  Client client = connect(broker_.address);
  auto first = producer(client);
  auto second = producer(client), third = producer(client);
  std::vector<Producer> producers;
  std::vector<Consumer> consumers;
  auto make_some = [&](const Result<Ack>&) {
    for (int i = 0; i < 20; ++i) {
      producers.push_back(producer(client));
      auto consumer = client.consumer({});
      consumers.push_back(std::move(*consumer));
    }
  };
  ASSERT_TRUE(first.send(record_of("x"), make_some).ok());
  ASSERT_TRUE(first.flush(milliseconds(60'000)).ok());
  ASSERT_EQ(producers.size(), 20u);
  producers.push_back(std::move(second));
  producers.push_back(std::move(third));
  for (Producer& one : producers) EXPECT_TRUE(one.send_sync(record_of("x")).ok());
  for (Consumer& one : consumers) {
    ASSERT_TRUE(one.assign({{{"t", 0}, Position::start()}}).ok());
    EXPECT_FALSE(one.poll(1, milliseconds(60'000)).value().records.empty());
  }
}

}  // namespace
}  // namespace strandlog::client
