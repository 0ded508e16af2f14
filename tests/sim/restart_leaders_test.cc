// Who leads after a restart of all brokers.
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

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
