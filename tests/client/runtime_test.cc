// The public classes over the real thread and transport, against a broker of a few lines.
#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <set>
#include <thread>

#include "base/system_env.h"
#include "client/runtime/thread_runtime.h"
#include "strandlog/admin.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"
#include "tests/client/tiny_broker.h"

namespace strandlog::client {
namespace {

TEST(ClientRuntime, BringsRecordsThereAndBack) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  ASSERT_TRUE(producer.ok());
  constexpr int kRecords = 20'000;
  std::atomic<int> acked{0};
  for (int i = 0; i < kRecords; ++i) {
    Record record;
    record.topic = "t";
    record.value = std::to_string(i);
    ASSERT_TRUE(producer
                    ->send(record,
                           [&](Result<Ack> ack) {
                             if (ack.ok() && ack->offset == acked.load()) ++acked;
                           })
                    .ok());
  }
  ASSERT_TRUE(producer->flush(milliseconds(20'000)).ok());
  EXPECT_EQ(acked.load(), kRecords);

  auto consumer = client.consumer({});
  ASSERT_TRUE(consumer.ok());
  ASSERT_TRUE(consumer->assign({{{"t", 0}, Position::at(100)}}).ok());
  int next = 100;
  while (next < kRecords) {
    auto polled = consumer->poll(1000, milliseconds(5000));
    ASSERT_TRUE(polled.ok());
    ASSERT_FALSE(polled->records.empty());
    ASSERT_TRUE(polled->events.empty());
    for (const auto& record : polled->records) {
      ASSERT_EQ(record.offset, next);
      ASSERT_EQ(record.value, std::to_string(next));
      ++next;
    }
  }
  EXPECT_EQ(*consumer->position({"t", 0}), kRecords);
  EXPECT_EQ(consumer->ends({{"t", 0}}).value().at({"t", 0}).end, kRecords);
}

TEST(ClientRuntime, SendsAndWaits) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  Record record;
  record.topic = "t";
  record.value = "x";
  EXPECT_EQ(producer->send_sync(record).value().offset, 0);
  EXPECT_EQ(producer->send_sync(record).value().offset, 1);
  auto totals = producer->close(milliseconds(1000));
  EXPECT_EQ(totals->acked, 2u);
  EXPECT_EQ(producer->send(record).error().code, Code::kClosed);
}

TEST(ClientRuntime, SpreadsWhatShortLivedProducersSendWithoutAKey) {
  TinyBroker broker;
  broker.partitions.store(4);
  Client client = connect(broker.address);
  std::set<int32_t> partitions;
  for (int i = 0; i < 30; ++i) {  // all in one by chance: once in 4^29 runs
    Record record;
    record.topic = "t";
    record.value = "x";
    const auto ack = client.producer({}).value().send_sync(record);
    ASSERT_TRUE(ack.ok()) << ack.error().text;
    partitions.insert(ack->partition);
  }
  EXPECT_GT(partitions.size(), 1u);
}

TEST(ClientRuntime, FailsToReachAnAbsentBroker) {
  ClientConfig config;
  config.servers = {"127.0.0.1:1"};
  config.connect_timeout = milliseconds(100);
  config.request_timeout = milliseconds(200);
  auto client = Client::connect(config);
  ASSERT_TRUE(client.ok());
  auto topics = client->admin().list_topics();
  ASSERT_FALSE(topics.ok());
  EXPECT_EQ(topics.error().code, Code::kUnreachable);
  EXPECT_NE(topics.error().text.find("127.0.0.1:1"), std::string::npos);
}

TEST(ClientRuntime, WakesAPollingConsumer) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto consumer = client.consumer({});
  consumer->wake();
  auto polled = consumer->poll(1, milliseconds(60'000));
  ASSERT_TRUE(polled.ok());
  EXPECT_TRUE(polled->records.empty());
}

TEST(ClientRuntime, WakesAPollingConsumerFromAnotherThread) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto consumer = client.consumer({});
  std::thread waker([&] { consumer->wake(); });
  EXPECT_TRUE(consumer->poll(1, milliseconds(60'000)).value().records.empty());
  waker.join();
}

TEST(ClientRuntime, GivesAConsumerToOneThreadAtATime) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto consumer = client.consumer({});
  ASSERT_TRUE(consumer->assign({{{"t", 0}, Position::at(0)}}).ok());
  std::atomic<bool> is_told{false};
  std::thread other([&] {  // until it comes in the middle of a poll()
    EXPECT_TRUE(comes_true([&] {
      const auto position = consumer->position({"t", 0});
      return !position.ok() && position.error().code == Code::kInvalidArgument;
    }));
    is_told.store(true);
  });
  while (!is_told.load()) (void)consumer->poll(10, milliseconds(50)).ok();
  other.join();
}

Record record_of(size_t bytes) {
  Record record;
  record.topic = "t";
  record.value = std::string(bytes, 'x');
  return record;
}

/// Counts the calls of each callback and keeps their errors' codes.
struct Completions {
  explicit Completions(size_t sends) : calls(sends) {}
  Callback callback(size_t i) {
    return [this, i](const Result<Ack>& ack) {
      ++calls[i];
      if (ack.ok()) return;
      failed_with = ack.error().code;
      if (ack.error().written == Written::kMaybe) ++maybe;
    };
  }
  bool each_once(size_t sends) const {
    for (size_t i = 0; i < calls.size(); ++i)
      if (calls[i].load() != (i < sends ? 1 : 0)) return false;
    return true;
  }
  std::vector<std::atomic<int>> calls;
  std::atomic<int> maybe{0};
  std::atomic<Code> failed_with{};
};

TEST(ClientRuntime, CompletesEverySendOnceWhenClosed) {
  TinyBroker broker;
  broker.mute_produce = true;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  Completions completions(100);
  for (size_t i = 0; i < 100; ++i)
    ASSERT_TRUE(producer->send(record_of(10), completions.callback(i)).ok());

  auto totals = producer->close(milliseconds(1));

  ASSERT_TRUE(totals.ok());
  EXPECT_EQ(totals->failed, 100u);
  EXPECT_TRUE(completions.each_once(100));
  EXPECT_EQ(completions.failed_with.load(), Code::kClosed);
  EXPECT_EQ(completions.maybe.load(), 100);
  EXPECT_EQ(producer->send(record_of(1)).error().code, Code::kClosed);
  EXPECT_EQ(producer->send_sync(record_of(1)).error().code, Code::kClosed);
  EXPECT_EQ(producer->close(milliseconds(60'000)).value().failed, 100u);
}

TEST(ClientRuntime, CompletesEverySendBeforeTheDestructorReturns) {
  TinyBroker broker;
  Completions completions(1000);
  {
    Client client = connect(broker.address);
    auto producer = client.producer({});
    for (size_t i = 0; i < 1000; ++i)
      ASSERT_TRUE(producer->send(record_of(10), completions.callback(i)).ok());
  }
  EXPECT_TRUE(completions.each_once(1000));
  EXPECT_EQ(completions.failed_with.load(), Code{});
}

TEST(ClientRuntime, HoldsBufferMemoryAndRefusesAfterMaxBlock) {
  TinyBroker broker;
  Client client = connect(broker.address);
  // The client knows the topic from now on; max_block is for room alone then.
  ASSERT_TRUE(client.producer({}).value().send_sync(record_of(1)).ok());
  broker.mute_produce = true;
  ProducerConfig config;
  config.buffer_memory = 20'000;
  config.batch_size = 2'000;
  config.max_block = milliseconds(20);
  config.request_timeout = milliseconds(100);
  auto producer = client.producer(config);
  Completions completions(1000);
  size_t accepted = 0;
  Result<void> sent;
  while (accepted < 1000) {
    sent = producer->send(record_of(1000), completions.callback(accepted));
    if (!sent.ok()) break;
    ++accepted;
  }

  ASSERT_FALSE(sent.ok());
  EXPECT_EQ(sent.error().code, Code::kBusy);
  EXPECT_EQ(sent.error().retry, Retry::kSafe);
  EXPECT_NE(sent.error().text.find("buffer.memory = 20000"), std::string::npos);
  EXPECT_LE(accepted, 20u);
  EXPECT_EQ(producer->flush(milliseconds(1)).error().code, Code::kTimeout);
  broker.mute_produce = false;
  EXPECT_TRUE(producer->flush(milliseconds(60'000)).ok());
  EXPECT_TRUE(completions.each_once(accepted));
  EXPECT_TRUE(producer->send(record_of(1000)).ok());
}

TEST(ClientRuntime, TellsAWaitingSendThatTheProducerWasClosed) {
  TinyBroker broker;
  broker.mute_produce = true;
  Client client = connect(broker.address);
  ProducerConfig config;
  config.buffer_memory = 10'000;
  auto producer = client.producer(config);
  Result<void> last;
  std::atomic<int> sends{0};
  std::thread sender([&] {
    while (last.ok()) {
      last = producer->send(record_of(1000));
      ++sends;
    }
  });
  while (sends.load() < 5) std::this_thread::yield();
  (void)producer->close(milliseconds(1)).ok();
  sender.join();
  EXPECT_EQ(last.error().code, Code::kClosed);
}

TEST(ClientRuntime, AnswersAtOnceWhatACallbackMustNotWaitFor) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  auto consumer = client.consumer({});
  std::vector<Code> codes;
  bool sent = false;
  ASSERT_TRUE(producer
                  ->send(record_of(1),
                         [&](const Result<Ack>&) {
                           codes.push_back(producer->send_sync(record_of(1)).error().code);
                           codes.push_back(producer->flush(milliseconds(60'000)).error().code);
                           codes.push_back(producer->close(milliseconds(60'000)).error().code);
                           codes.push_back(client.admin().list_topics().error().code);
                           codes.push_back(consumer->ends({{"t", 0}}).error().code);
                           sent = producer->send(record_of(1)).ok();
                         })
                  .ok());
  // The second flush is for what the callback sent.
  ASSERT_TRUE(producer->flush(milliseconds(60'000)).ok());
  ASSERT_TRUE(producer->flush(milliseconds(60'000)).ok());
  EXPECT_EQ(codes, std::vector<Code>(5, Code::kInvalidArgument));
  EXPECT_TRUE(sent);
  EXPECT_EQ(producer->close(milliseconds(60'000)).value().acked, 2u);
}

TEST(ClientRuntime, RefusesToPollInACallback) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  auto consumer = client.consumer({});
  ASSERT_TRUE(consumer->assign({{{"t", 0}, Position::start()}}).ok());
  Result<Polled> polled = Polled{};
  ASSERT_TRUE(producer
                  ->send(record_of(1),
                         [&](const Result<Ack>&) { polled = consumer->poll(1, milliseconds(1)); })
                  .ok());
  ASSERT_TRUE(producer->flush(milliseconds(60'000)).ok());
  ASSERT_FALSE(polled.ok());
  EXPECT_EQ(polled.error().code, Code::kInvalidArgument);
  EXPECT_EQ(consumer->poll(1, milliseconds(60'000)).value().records.size(), 1u);
}

TEST(ClientRuntime, EndsEveryWaitWhenInterrupted) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  auto consumer = client.consumer({});
  ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  broker.mute = true;
  ASSERT_TRUE(producer->send(record_of(1)).ok());  // for flush() to wait for
  // All wait for minutes, unless told; whether they wait yet when they are told must not matter.
  std::vector<Code> codes(5);
  std::vector<std::thread> threads;
  threads.emplace_back([&] { codes[0] = producer->send_sync(record_of(1)).error().code; });
  threads.emplace_back([&] { codes[1] = producer->flush(milliseconds(600'000)).error().code; });
  threads.emplace_back([&] { codes[2] = client.admin().list_topics().error().code; });
  threads.emplace_back([&] { codes[3] = consumer->ends({{"t", 0}}).error().code; });
  threads.emplace_back([&] {
    Record unknown = record_of(1);
    unknown.topic = "unknown";
    codes[4] = producer->send(unknown).error().code;
  });
  while (producer->totals().records < 3) std::this_thread::yield();
  client.interrupt();
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(codes, std::vector<Code>(5, Code::kInterrupted));
  EXPECT_EQ(consumer->poll(1, milliseconds(600'000)).error().code, Code::kInterrupted);
  EXPECT_EQ(producer->close(milliseconds(1)).value().failed, 2u);
}

TEST(ClientRuntime, LeavesSignalsToTheProgram) {
  Client client = connect("127.0.0.1:1");
  sigset_t ours, before;
  sigemptyset(&ours);
  sigaddset(&ours, SIGUSR1);
  pthread_sigmask(SIG_BLOCK, &ours, &before);
  ASSERT_EQ(::kill(::getpid(), SIGUSR1), 0);  // ends the process where a thread takes it
  const timespec patience{10, 0};
  EXPECT_EQ(::sigtimedwait(&ours, nullptr, &patience), SIGUSR1);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

TEST(ClientRuntime, StillDeliversInCloseAfterAnInterrupt) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(producer->send(record_of(1)).ok());
  client.interrupt();
  EXPECT_EQ(producer->close(milliseconds(60'000)).value().acked, 101u);
}

TEST(ClientRuntime, SeeksAndKnowsItsPosition) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  auto consumer = client.consumer({});
  const TopicPartition where{"t", 0};
  EXPECT_EQ(consumer->position(where).error().code, Code::kInvalidArgument);
  EXPECT_EQ(consumer->seek(where, Position::start()).error().code, Code::kInvalidArgument);
  EXPECT_EQ(consumer->assign({{{"t", 7}, Position::start()}}).error().code, Code::kNotFound);
  EXPECT_EQ(consumer->assign({{where, Position::at(-1)}}).error().code, Code::kInvalidArgument);
  ASSERT_TRUE(consumer->assign({{where, Position::end()}}).ok());
  EXPECT_EQ(*consumer->position(where), 10);
  for (int64_t offset : {3, 0, 9, 3}) {
    ASSERT_TRUE(consumer->seek(where, Position::at(offset)).ok());
    auto polled = consumer->poll(1, milliseconds(60'000));
    ASSERT_EQ(polled->records.size(), 1u);
    EXPECT_EQ(polled->records[0].offset, offset);
    EXPECT_EQ(*consumer->position(where), offset + 1);
  }
  // The broker of this test takes everything at 0.
  EXPECT_EQ(consumer->offsets({{where, Position::at_time(0)}}).value().at(where), 0);
  EXPECT_EQ(consumer->offsets({{where, Position::at_time(1)}}).value().at(where), 10);
}

TEST(ClientRuntime, GivesNothingOfWhatIsPausedAndThenAllOfIt) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  auto consumer = client.consumer({});
  const TopicPartition where{"t", 0};
  EXPECT_EQ(consumer->pause({where}).error().code, Code::kInvalidArgument);
  ASSERT_TRUE(consumer->assign({{where, Position::start()}}).ok());
  ASSERT_EQ(consumer->poll(1, milliseconds(60'000)).value().records.size(), 1u);

  ASSERT_TRUE(consumer->pause({where}).ok());
  EXPECT_TRUE(consumer->poll(10, milliseconds(20)).value().records.empty());
  EXPECT_EQ(consumer->lag().value().at(where), 2);
  ASSERT_TRUE(consumer->seek(where, Position::at(2)).ok());
  EXPECT_TRUE(consumer->poll(10, milliseconds(20)).value().records.empty());

  ASSERT_TRUE(consumer->resume({where}).ok());
  EXPECT_EQ(consumer->poll(10, milliseconds(60'000)).value().records.at(0).offset, 2);
}

bool is_readable(int fd, int wait_ms) {
  pollfd one{fd, POLLIN, 0};
  return ::poll(&one, 1, wait_ms) == 1;
}

TEST(ClientRuntime, TellsALoopOfOnesOwnWhenThereIsSomethingToPoll) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  auto consumer = client.consumer({});
  const int fd = consumer->fd();
  ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  ASSERT_TRUE(consumer->assign({{{"t", 0}, Position::start()}}).ok());
  size_t records = 0;
  while (records < 2) {
    ASSERT_TRUE(is_readable(fd, 60'000));
    records += consumer->poll(1, milliseconds(0)).value().records.size();
  }
  while (is_readable(fd, 0))
    ASSERT_TRUE(consumer->poll(1, milliseconds(0)).value().records.empty());
  consumer->wake();
  EXPECT_TRUE(is_readable(fd, 60'000));
}

TEST(ClientRuntime, FindsAPartitionThatOnlyATopicMadeAnewHas) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  auto consumer = client.consumer({});
  ASSERT_TRUE(producer->send_sync(record_of(1)).ok());
  ASSERT_TRUE(consumer->assign({{{"t", 0}, Position::at(0)}}).ok());
  Record record = record_of(1);
  record.partition = 7;
  EXPECT_EQ(producer->send(record).error().code, Code::kNotFound);
  EXPECT_EQ(consumer->assign({{{"t", 7}, Position::at(0)}}).error().code, Code::kNotFound);
  broker.partitions = 8;
  EXPECT_TRUE(consumer->assign({{{"t", 7}, Position::at(0)}}).ok());
  EXPECT_TRUE(producer->send(record).ok());
}

TEST(ClientRuntime, AsksForAllThatIsAssignedAtOnce) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto consumer = client.consumer({});
  std::map<TopicPartition, Position> positions;
  for (int n = 0; n < 50; ++n) positions[{"t" + std::to_string(n), 0}] = Position::at(0);
  ASSERT_TRUE(consumer->assign(positions).ok());
  EXPECT_LE(broker.metadata_requests.load(), 2);
}

TEST(ClientRuntime, RefusesWhatIsNoAddress) {
  for (const char* address : {"", "host", "host:", ":1", "host:0", "host:65536", "host:x"}) {
    ClientConfig config;
    config.servers = {address};
    EXPECT_EQ(Client::connect(config).error().code, Code::kInvalidArgument) << address;
  }
}

TEST(ClientRuntime, RefusesATopicNameThatNoneCanHave) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  Record record;
  record.topic = std::string(300'000, 'x');  // where its value should be
  EXPECT_EQ(producer->send_sync(record).error().code, Code::kInvalidArgument);
}

TEST(ClientRuntime, SaysThatTheSystemHasNoRoomForAClient) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit none{3, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  ClientConfig config;
  config.servers = {"127.0.0.1:1"};
  const auto client = Client::connect(config);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  ASSERT_FALSE(client.ok());
  EXPECT_EQ(client.error().code, Code::kIo) << client.error().text;
}

}  // namespace
}  // namespace strandlog::client
