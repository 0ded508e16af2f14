// Wrong settings and records: refused with their name, their value and the limit, and forgotten.
#include <gtest/gtest.h>

#include <functional>

#include "strandlog/consumer.h"
#include "strandlog/producer.h"
#include "tests/client/tiny_broker.h"

namespace strandlog::client {
namespace {

template <class Config>
struct Wrong {
  const char* setting;
  const char* value;
  std::function<void(Config&)> set;
};

const milliseconds kEternity = milliseconds::max();
const char* const kEternityMs = "9223372036854775807";

const std::vector<Wrong<ProducerConfig>> kWrongProducers = {
    {"acks", "3", [](auto& config) { config.acks = static_cast<Acks>(3); }},
    {"compression.type", "9",
     [](auto& config) { config.compression = static_cast<Compression>(9); }},
    {"batch.size", "0", [](auto& config) { config.batch_size = 0; }},
    {"buffer.memory", "0", [](auto& config) { config.buffer_memory = 0; }},
    {"max.request.size", "0", [](auto& config) { config.max_request_size = 0; }},
    {"max.request.size", "12582913", [](auto& config) { config.max_request_size = 12582913; }},
    {"max.message.bytes", "0", [](auto& config) { config.max_message_bytes = 0; }},
    {"max.message.bytes", "68157441", [](auto& config) { config.max_message_bytes = 68157441; }},
    {"linger.ms", "-1", [](auto& config) { config.linger = milliseconds(-1); }},
    {"linger.ms", kEternityMs, [](auto& config) { config.linger = kEternity; }},
    {"linger.ms", "20",
     [](auto& config) { config.linger = config.delivery_timeout = milliseconds(20); }},
    {"max.block.ms", "-7", [](auto& config) { config.max_block = milliseconds(-7); }},
    {"max.block.ms", kEternityMs, [](auto& config) { config.max_block = kEternity; }},
    {"request.timeout.ms", "0", [](auto& config) { config.request_timeout = milliseconds(0); }},
    {"delivery.timeout.ms", "-1", [](auto& config) { config.delivery_timeout = milliseconds(-1); }},
    {"delivery.timeout.ms", "600001",
     [](auto& config) { config.delivery_timeout = milliseconds(600'001); }},
    {"metadata.max.age.ms", "0", [](auto& config) { config.metadata_max_age = milliseconds(0); }},
};

const std::vector<Wrong<ConsumerConfig>> kWrongConsumers = {
    {"session.timeout.ms", "999", [](auto& config) { config.session_timeout = milliseconds(999); }},
    {"session.timeout.ms", "3600001",
     [](auto& config) { config.session_timeout = milliseconds(3'600'001); }},
    {"max.poll.interval.ms", "2999",
     [](auto& config) { config.max_poll_interval = milliseconds(2'999); }},
    {"the length of group.id", "256", [](auto& config) { config.group_id.assign(256, 'g'); }},
    {"the length of group.instance.id", "256",
     [](auto& config) { config.group_instance_id.assign(256, 'i'); }},
    {"auto.offset.reset", "3",
     [](auto& config) { config.auto_offset_reset = static_cast<OffsetReset>(3); }},
    {"auto.commit.interval.ms", "-1",
     [](auto& config) { config.auto_commit_interval = milliseconds(-1); }},
    {"metadata.max.age.ms", "0", [](auto& config) { config.metadata_max_age = milliseconds(0); }},
    {"fetch.max.wait.ms", "-1", [](auto& config) { config.fetch_max_wait = milliseconds(-1); }},
    {"fetch.max.bytes", "0", [](auto& config) { config.fetch_max_bytes = 0; }},
    {"max.partition.fetch.bytes", "0", [](auto& config) { config.max_partition_fetch_bytes = 0; }},
};

void expect_refusal(const Error& error, const std::string& setting, const std::string& value) {
  EXPECT_EQ(error.code, Code::kInvalidArgument);
  EXPECT_EQ(error.retry, Retry::kNever);
  EXPECT_NE(error.text.find(setting), std::string::npos) << setting << ": " << error.text;
  EXPECT_NE(error.text.find("not " + value), std::string::npos) << setting << ": " << error.text;
}

TEST(ClientSettings, WrongOnesAreNamedWithTheirValue) {
  TinyBroker broker;
  Client client = connect(broker.address);
  for (const auto& [setting, value, set] : kWrongProducers) {
    ProducerConfig config;
    set(config);
    auto producer = client.producer(config);
    ASSERT_FALSE(producer.ok()) << setting << " " << value;
    expect_refusal(producer.error(), setting, value);
  }
  for (const auto& [setting, value, set] : kWrongConsumers) {
    ConsumerConfig config;
    set(config);
    auto consumer = client.consumer(config);
    ASSERT_FALSE(consumer.ok()) << setting << " " << value;
    expect_refusal(consumer.error(), setting, value);
  }
}

TEST(ClientSettings, TimeoutsOfAClientAreNamedWithTheirValue) {
  for (auto timeout : {&ClientConfig::request_timeout, &ClientConfig::connect_timeout}) {
    ClientConfig config;
    config.*timeout = milliseconds(0);
    const bool is_request = timeout == &ClientConfig::request_timeout;
    auto client = Client::connect(config);
    ASSERT_FALSE(client.ok());
    expect_refusal(client.error(), is_request ? "request_timeout" : "connect_timeout", "0");
  }
}

TEST(ClientSettings, PatienceWithoutEndIsNotOverAtOnce) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  Record record;
  record.topic = "t";
  record.value = "x";
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(producer->send(record).ok());
  EXPECT_TRUE(producer->flush(kEternity).ok());
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(producer->send(record).ok());
  EXPECT_EQ(producer->close(kEternity).value().acked, 2000u);
}

TEST(ClientSettings, ARecordOfAHundredMegabytesIsRefusedAndLeavesNothingBehind) {
  TinyBroker broker;
  Client client = connect(broker.address);
  auto producer = client.producer({});
  ASSERT_TRUE(producer.ok());
  Record record;
  record.topic = "t";
  record.value = std::string(100'000'000, 'x');
  bool is_called = false;
  auto sent = producer->send(record, [&](const Result<Ack>&) { is_called = true; });

  ASSERT_FALSE(sent.ok());
  EXPECT_EQ(sent.error().code, Code::kTooLarge);
  EXPECT_EQ(sent.error().written, Written::kNo);
  EXPECT_NE(sent.error().text.find("max.message.bytes = 1048576"), std::string::npos);
  EXPECT_NE(sent.error().text.find("1000000"), std::string::npos) << sent.error().text;
  EXPECT_EQ(producer->totals().records, 0u);

  record.value = "x";
  EXPECT_EQ(producer->send_sync(record).value().offset, 0) << "the first one that was written";
  EXPECT_EQ(producer->close(milliseconds(60'000)).value().acked, 1u);
  EXPECT_FALSE(is_called);
}

template <class Config>
std::string refusal(const std::string& name, const std::string& value) {
  Config config;
  const auto done = set(config, name, value);
  if (done.ok()) return "";
  EXPECT_EQ(done.error().code, Code::kInvalidArgument);
  return done.error().text;
}

TEST(NamedSettings, AreWhatFilesHave) {
  ClientConfig client;
  ASSERT_TRUE(set(client, "bootstrap.servers", "a:1, b:2").ok());
  EXPECT_EQ(client.servers, (std::vector<std::string>{"a:1", "b:2"}));
  ProducerConfig producer;
  ASSERT_TRUE(set(producer, "acks", "1").ok());
  ASSERT_TRUE(set(producer, "linger.ms", "5").ok());
  ASSERT_TRUE(set(producer, "delivery.timeout.ms", "2m").ok());
  ASSERT_TRUE(set(producer, "batch.size", "64KiB").ok());
  ASSERT_TRUE(set(producer, "enable.idempotence", "false").ok());
  EXPECT_EQ(producer.acks, Acks::kLeader);
  EXPECT_EQ(producer.linger, milliseconds(5));
  EXPECT_EQ(producer.delivery_timeout, milliseconds(120'000));
  EXPECT_EQ(producer.batch_size, 65'536u);
  EXPECT_FALSE(producer.enable_idempotence);
  ConsumerConfig consumer;
  ASSERT_TRUE(set(consumer, "auto.offset.reset", "latest").ok());
  EXPECT_EQ(consumer.auto_offset_reset, OffsetReset::kEnd);
}

TEST(NamedSettings, WithAWrongNameNameTheNearestOne) {
  EXPECT_EQ(refusal<ProducerConfig>("liner.ms", "5"),
            "there is no setting \"liner.ms\"; did you mean \"linger.ms\"?");
  EXPECT_EQ(refusal<ConsumerConfig>("transactional.id", "x"),
            "there is no setting \"transactional.id\"");
}

TEST(NamedSettings, WithAWrongValueSayWhatIsAllowed) {
  EXPECT_NE(refusal<ProducerConfig>("acks", "two").find("all"), std::string::npos);
  EXPECT_NE(refusal<ProducerConfig>("linger.ms", "-1"), "");
  EXPECT_NE(refusal<ProducerConfig>("batch.size", "many"), "");
  EXPECT_NE(refusal<ProducerConfig>("batch.size", "5GiB"), "");
  EXPECT_NE(refusal<ConsumerConfig>("enable.auto.commit", "perhaps"), "");
}

}  // namespace
}  // namespace strandlog::client
