// A topic is deleted and undeleted while brokers fail.
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

std::vector<std::string> topic_is_undeleted(uint64_t catalog_entries) {
  broker::BrokerConfig config = Story::small_files();
  config.own_lifetimes.values.deleted_topic_ms = 600'000;
  config.catalog_entries = catalog_entries;
  Story story(3, config);
  story.wait_ms(3000);
  story.send(0, 50);
  story.kill(3);
  story.send(1, 50);
  story.expect(story.cluster.admin().delete_topic("t").ok(), "the topic was not deleted");
  for (size_t broker : {1U, 2U, 1U, 2U, 3U}) {
    if (broker != 3) story.kill(broker);
    story.start(broker);
    story.wait_ms(5000);
  }
  story.expect(!story.cluster.admin().find_topic("t").ok(), "clients see the deleted topic");
  story.cluster.expect_deleted_replicas_kept();
  story.expect(story.cluster.admin().undelete_topic("t", "").ok(), "the topic was not undeleted");
  story.wait_ms(5000);
  story.send(0, 10);
  return story.end();
}

TEST(Undelete, OutlivesRestarts) {
  tell([] { return topic_is_undeleted(50'000); }, Mutant::kDeletionDestroysReplicas);
}

TEST(Undelete, ADeletedTopicReachesABrokerThroughASnapshot) {
  tell([] { return topic_is_undeleted(6); });
}

}  // namespace
}  // namespace strandlog::sim
