// Health and Metadata while peer links are slow or broken.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

std::vector<std::string> a_broker_receives_nothing() {
  Story story;
  story.cluster.expect_healthy();
  story.expect(story.cluster.check_health(2), "I48: a stop is refused without a fault");
  story.cluster.expect_healthy();
  story.cluster.network().weather().deaf_address = story.cluster.broker(3).config().listen_peer;
  story.wait_ms(5000);
  story.send(0, 5);
  story.cluster.check_health(2);
  return story.end();
}

TEST(HealthTruth, ABrokerThatOnlySendsIsNoReplica) {
  tell(a_broker_receives_nothing, Mutant::kHeardMeansInSync);
}

std::vector<std::string> a_replica_lags() {
  Story story;
  const size_t slow = 6 - story.leader(0) - story.leader(1);
  Network::Weather& weather = story.cluster.network().weather();
  weather.bytes_per_ms = 20;
  weather.narrow_address = story.cluster.broker(slow).config().listen_peer;
  weather.narrow_until = story.cluster.schedule().now().plus_ms(70'000);
  story.send(0, 2000);
  story.cluster.check_health(story.leader(1));  // before it is out of sync
  story.wait_ms(31'000);
  story.expect(!story.cluster.check_health(),
               "I48: healthy with a replica that is a minute behind");
  for (const std::string& address : story.cluster.client_addresses()) {
    const auto reply = story.cluster.port().call(address, wire::MetadataRequest{{"t"}}, 1000);
    for (const auto& replica :
         std::get<wire::MetadataAnswer>(reply.answer.body).topics.at(0).partitions.at(0).replicas)
      story.expect(replica.out_of_sync == (replica.broker.value == slow),
                   "I48: wrong in-sync replicas at " + address);
  }
  story.cluster.expect_healthy();
  return story.end();
}

TEST(HealthTruth, ALaggingReplicaIsNotInSync) { tell(a_replica_lags, Mutant::kHeardMeansInSync); }

TEST(HealthTruth, ABrokenLinkIsReportedAndHidesNoLeader) {
  Story story;
  const size_t leader = story.leader(0);
  const SimBroker& other = story.cluster.broker(story.followers(0).first);
  story.cluster.network().cut(story.cluster.broker(leader).host(), other.host());
  story.cluster.network().cut(other.host(), story.cluster.broker(leader).host());
  story.wait_ms(10'000);

  for (const std::string& address : story.cluster.client_addresses()) {
    const auto reply = story.cluster.port().call(address, wire::MetadataRequest{{"t"}}, 1000);
    const auto& metadata = std::get<wire::MetadataAnswer>(reply.answer.body);
    EXPECT_NE(metadata.catalog_leader, BrokerId{});
    EXPECT_EQ(metadata.topics.at(0).partitions.at(0).leader.value, leader);
  }
  EXPECT_THAT(story.cluster.health_reasons(),
              testing::Contains(testing::HasSubstr("cannot reach broker")));
}

}  // namespace
}  // namespace strandlog::sim
