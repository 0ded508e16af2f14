// Dynamic configs in a simulated cluster.
#include <gtest/gtest.h>

#include "tests/sim/config_workload.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

std::vector<std::string> configs_are_deleted(uint64_t catalog_entries) {
  broker::BrokerConfig config = Story::small_files();
  config.catalog_entries = catalog_entries;
  Story story(3, config);
  ConfigWorkload configs(story.cluster);
  story.wait_ms(3000);
  for (int i = 0; i < 30; ++i) configs.add();
  story.wait_ms(3000);
  story.kill(3);
  story.wait_ms(3000);
  for (size_t i = 0; i < 15; ++i) configs.remove(i);
  story.start(3);
  for (size_t broker = 1; broker <= 3; ++broker) {
    story.wait_ms(5000);
    story.kill(broker);
    story.start(broker);
  }
  story.wait_ms(5000);
  story.expect(configs.certain() >= 25, "too many changes have no known outcome");
  configs.check();
  return story.end();
}

TEST(Configs, ADeletionOutlivesRestarts) {
  tell([] { return configs_are_deleted(50'000); }, Mutant::kConfigDeletionNotSaved);
}

TEST(Configs, AChangeReachesABrokerThroughASnapshot) {
  tell([] { return configs_are_deleted(10); });
}

}  // namespace
}  // namespace strandlog::sim
