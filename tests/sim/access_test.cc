// Users, ACLs and quotas in a simulated cluster.
#include <gtest/gtest.h>

#include "tests/sim/access_workload.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

broker::BrokerConfig with_users() {
  broker::BrokerConfig config = Story::small_files();
  config.security.mode = broker::SecurityMode::kPrepare;
  return config;
}

std::vector<std::string> rights_are_revoked(uint64_t catalog_entries) {
  broker::BrokerConfig config = with_users();
  config.catalog_entries = catalog_entries;
  Story story(3, config);
  AccessWorkload access(story.cluster);
  story.wait_ms(3000);
  for (int i = 0; i < 30; ++i) access.grant();
  story.wait_ms(3000);
  story.kill(3);
  story.wait_ms(3000);
  for (size_t i = 0; i < 10; ++i) {
    access.revoke_acl(i);
    access.delete_user(10 + i);
  }
  story.start(3);
  for (size_t broker = 1; broker <= 3; ++broker) {
    story.wait_ms(5000);
    story.kill(broker);
    story.start(broker);
  }
  story.wait_ms(5000);
  story.expect(access.certain() >= 25, "too many changes have no known outcome");
  access.check();
  return story.end();
}

TEST(Access, ARevocationOutlivesRestarts) {
  tell([] { return rights_are_revoked(50'000); }, Mutant::kRevocationNotSaved);
}

TEST(Access, ARevocationReachesABrokerThroughASnapshot) {
  tell([] { return rights_are_revoked(10); });
}

}  // namespace
}  // namespace strandlog::sim
