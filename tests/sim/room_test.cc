// Where what a lost broker had does not fit: it is not started, and comes once there is room.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

// Of the topic's first partition, not given up.
size_t copies_on(Story& story, size_t number) {
  SimBroker& broker = story.cluster.broker(number);
  if (!broker.is_up()) return 0;
  const auto& replicas = broker.store().replicas();
  return static_cast<size_t>(std::count_if(replicas.begin(), replicas.end(), [](const auto& one) {
    const store::ReplicaState& state = one.second;
    bool counts = state.spec.topic_name == "t" && state.spec.partition == 0;
    return counts && state.life != store::Life::kDead;
  }));
}

Violations a_newcomer_fills_its_disk() {
  broker::BrokerConfig config = Story::small_files();
  config.replace_after_ms = 5'000;
  Story story(4, config);
  story.send(0, 3'000);
  const size_t gone = story.followers(0).first;
  size_t fourth = 0;
  for (size_t n = 1; n <= 4; ++n) {
    if (copies_on(story, n) == 0) fourth = n;
  }
  story.disk(fourth).leave_free(9u << 19);
  story.kill(gone);
  story.expect(!story.cluster.wait_for(30'000, [&] { return copies_on(story, fourth) == 1; }),
               "a copy that does not fit is started");

  story.send(1, 10);
  story.disk(fourth).set_capacity(store::FakeDisk::kAmple);
  story.expect_soon([&] { return copies_on(story, fourth) == 1; }, "it does not come back");
  story.start(gone);
  story.read();
  return story.end(false);
}

TEST(Room, ANewcomerThatWouldFillItsDiskWaitsUntilThereIsSome) { tell(a_newcomer_fills_its_disk); }

}  // namespace
}  // namespace strandlog::sim
