// Offset queries, which a leader confirms for all their partitions at once.
#include <gtest/gtest.h>

#include "tests/sim/story.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

struct PeerTraffic {
  size_t checks = 0, raft_messages = 0;
};

void count_peer_traffic(Story& story, PeerTraffic& traffic) {
  story.cluster.network().set_tap([&story, &traffic](const Sighting& sighting) {
    story.cluster.watch().saw(sighting);
    if (sighting.kind != ListenerKind::kPeer) return;
    const auto message = wire::decode_peer_message(sighting.message.control);
    traffic.checks += message.value().check ? 1 : 0;
    traffic.raft_messages += message->raft.size();
  });
}

using Ends = std::vector<std::optional<uint64_t>>;

void ask_for_ends(Story& story, size_t broker, Ends& ends) {
  const TopicId topic = story.client.core().router().topic("t")->id;
  story.client.ask(story.cluster.client_addresses().at(broker - 1),
                   wire::ListOffsetsRequest{{{{topic, 0}}, {{topic, 1}}}},
                   [&ends](const wire::Answer& answer) {
                     for (const auto& item : std::get<wire::ListOffsetsAnswer>(answer.body).items)
                       ends.push_back(item.error ? std::nullopt : std::optional(item.end.value));
                   });
}

/// Returns the broker that leads both partitions, which have one and two records.
size_t prepare_idle_leader(Story& story) {
  story.make_leader(story.leader(0), 1);
  story.make_leader(story.leader(1), 0);
  story.send(0, 1);
  story.send(1, 2);
  story.wait_ms(10'000);
  return story.leader(0);
}

TEST(LeaderChecks, ConfirmAllPartitionsOfARequestWithoutWakingTheirGroups) {
  PeerTraffic traffic;
  Ends ends;
  Story story;
  const size_t leader = prepare_idle_leader(story);
  count_peer_traffic(story, traffic);

  ask_for_ends(story, leader, ends);
  story.wait_ms(1000);

  EXPECT_EQ(ends, (Ends{1, 2}));
  EXPECT_EQ(traffic.checks, 2u);
  EXPECT_EQ(traffic.raft_messages, 0u);
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

TEST(LeaderChecks, AReadOutlivesTheLossOfItsChecks) {
  Ends ends;
  Story story;
  const size_t leader = prepare_idle_leader(story);
  ask_for_ends(story, leader, ends);  // connects
  story.wait_ms(1000);

  ends.clear();
  story.cluster.broker(leader).pause();
  ask_for_ends(story, leader, ends);
  story.wait_ms(20);
  story.cluster.network().weather().lost_percent = 100;
  story.cluster.broker(leader).resume();
  story.wait_ms(20);
  story.cluster.network().weather().lost_percent = 0;
  EXPECT_EQ(ends, Ends());
  story.wait_ms(1000);

  EXPECT_EQ(ends, (Ends{1, 2}));
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

TEST(LeaderChecks, AreNotSentToOlderBrokers) {
  PeerTraffic traffic;
  Ends ends;
  broker::BrokerConfig config = Story::small_files();
  config.supported_feature_level = kFloorFeatureLevel;
  Story story(3, config);
  const size_t leader = prepare_idle_leader(story);
  count_peer_traffic(story, traffic);

  ask_for_ends(story, leader, ends);
  story.wait_ms(1000);

  EXPECT_EQ(ends, (Ends{1, 2}));
  EXPECT_EQ(traffic.checks, 0u);
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

// The former leader still has a session with a follower, and hears nothing from its successor.
TEST(LeaderChecks, AFormerLeaderConfirmsNothing) {
  Ends ends;
  size_t refused = 0;
  Story story;
  const size_t former = prepare_idle_leader(story);
  SimBroker& paused = story.cluster.broker(former);
  const auto [successor, follower] = story.followers(0);
  Network& network = story.cluster.network();
  network.weather().deaf_address = story.cluster.broker(follower).config().listen_peer;
  story.send(0, 1);  // the follower lacks it, and cannot win
  paused.pause();
  story.wait_ms(20);
  network.weather().deaf_address.clear();
  network.cut(story.cluster.broker(successor).host(), paused.host());
  story.wait_ms(2500);
  story.send(0, 1);
  ASSERT_EQ(story.leader(0), successor);

  network.set_tap([&story, &refused](const Sighting& sighting) {
    story.cluster.watch().saw(sighting);
    if (sighting.kind != ListenerKind::kPeer) return;
    const auto verdict = wire::decode_peer_message(sighting.message.control).value().verdict;
    if (verdict) refused += verdict->refused.size();
  });
  ask_for_ends(story, former, ends);
  story.wait_ms(200);
  paused.resume();
  story.wait_ms(5000);

  story.expect(refused == 2, "I10: a follower has confirmed a former leader");
  story.expect(ends.size() == 2 && !ends[0], "I10: a former leader has confirmed an old end");
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

}  // namespace
}  // namespace strandlog::sim
