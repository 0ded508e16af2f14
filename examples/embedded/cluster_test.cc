// A test with three real brokers in its own process.
#include <gtest/gtest.h>

#include "strandlog/admin.h"
#include "strandlog/consumer.h"
#include "strandlog/test_cluster.h"

using namespace strandlog::client;

TEST(Orders, SurviveALostDisk) {
  auto cluster = strandlog::TestCluster::start().value();
  auto client = Client::connect({.servers = cluster.servers()}).value();
  const auto topic = client.admin().create_topic({"orders", 1, 3, {}}).value();
  auto producer = client.producer({}).value();
  std::vector<std::string> sent, replayed;
  for (int i = 0; i < 1000; ++i)
    ASSERT_TRUE(producer.send({.topic = "orders", .value = sent.emplace_back(std::to_string(i))}));
  ASSERT_EQ(producer.close(std::chrono::minutes(1)).value().acked, sent.size());

  const int leader = topic.partitions[0].leader.value_or(1);
  ASSERT_TRUE(cluster.wipe(leader));
  ASSERT_TRUE(cluster.restart(leader));
  ASSERT_TRUE(cluster.wait_until_healthy());

  auto consumer = client.consumer({}).value();
  ASSERT_TRUE(consumer.assign({{{"orders", 0}, Position::start()}}));
  for (int polls = 0; polls < 100 && replayed.size() < sent.size(); ++polls) {
    const Polled polled = consumer.poll().value();
    for (const auto& record : polled.records) replayed.push_back(record.value.value_or(""));
  }
  EXPECT_EQ(replayed, sent);
}
