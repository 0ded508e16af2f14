// The lists of all topics that Kafka clients get from a broker whose catalog is behind.
#include <gtest/gtest.h>

#include "tests/sim/kafka_link.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

/// Nothing if the connection has closed.
template <class Request>
std::optional<bool> lists_new_topic(Story& story, Request request) {
  Coroutines coroutines(story.cluster.schedule());
  KafkaLink link(coroutines, story.cluster.network().streams());
  link.point_at(story.cluster.broker(3).kafka_address());
  auto calling = link.call(std::move(request), 60'000);
  coroutines.poke();
  story.expect_soon([&calling] { return calling.is_done(); }, "the broker keeps a client waiting");
  const auto response = calling.take();
  if (!response) return std::nullopt;
  return std::ranges::any_of(response->topics, [](const auto& one) { return one.name == "new"; });
}

TEST(TopicLists, ABrokerThatHasJustStartedGivesNoIncompleteOne) {
  Story story;
  story.wait_ms(5000);
  story.kill(3);
  story.wait_ms(3000);
  ASSERT_TRUE(story.cluster.admin().create_topic({"new", 1, 2, {}}).ok());
  Network& network = story.cluster.network();
  network.weather().deaf_address = story.cluster.broker(3).config().listen_peer;
  story.start(3);
  story.wait_ms(1000);

  EXPECT_EQ(lists_new_topic(story, kafka::MetadataRequest{}), std::nullopt);
  EXPECT_EQ(lists_new_topic(story, kafka::DescribeTopicPartitionsRequest{}), std::nullopt);

  network.weather().deaf_address.clear();
  EXPECT_EQ(lists_new_topic(story, kafka::MetadataRequest{}), true);
  EXPECT_EQ(lists_new_topic(story, kafka::DescribeTopicPartitionsRequest{}), true);
}

}  // namespace
}  // namespace strandlog::sim
