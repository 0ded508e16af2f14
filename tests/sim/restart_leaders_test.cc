// What clients see of a broker that stops, and who leads after a restart of all brokers.
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

TEST(StoppingBroker, SendsClientsAwayWhileItWaitsForItsDisk) {
  Story story;
  story.send(0, 1);
  SimBroker& broker = story.cluster.broker(story.followers(0).first);
  const auto connect = [&] {
    return story.cluster.network().streams().connect(broker.kafka_address(), [](auto) {});
  };
  const auto earlier = connect();
  broker.stall_disk(5000);
  story.send(0, 1);
  broker.begin_stop();
  story.wait_ms(2600);

  const auto later = connect();
  const auto status = story.cluster.admin().broker_status(broker.config().listen);
  story.wait_ms(100);

  ASSERT_TRUE(broker.is_up());
  ASSERT_FALSE(status.ok());
  EXPECT_EQ(status.error().code, client::Code::kBusy);
  std::array<uint8_t, 1> byte{};
  EXPECT_FALSE(earlier->read(byte).ok());
  EXPECT_FALSE(later->read(byte).ok());
}

class RestartOfAllBrokers : public testing::TestWithParam<bool> {};

TEST_P(RestartOfAllBrokers, KeepsTheLeaders) {
  Story story;
  story.send(0, 1);
  story.send(1, 1);
  const std::pair before(story.leader(0), story.leader(1));

  for (int restarts = 0; restarts < 3; ++restarts) {
    story.wait_ms(2000);
    for (size_t broker = 1; broker <= 3; ++broker) {
      if (GetParam()) {
        story.cluster.broker(broker).begin_stop();
      } else {
        story.kill(broker);
      }
    }
    story.wait_ms(10'000);
    for (size_t broker = 1; broker <= 3; ++broker) story.start(broker);
    EXPECT_EQ(std::pair(story.leader(0), story.leader(1)), before);
  }

  EXPECT_EQ(story.end(), std::vector<std::string>());
}

INSTANTIATE_TEST_SUITE_P(Stop, RestartOfAllBrokers, testing::Bool(),
                         [](const auto& one) { return one.param ? "clean" : "killed"; });

}  // namespace
}  // namespace strandlog::sim
