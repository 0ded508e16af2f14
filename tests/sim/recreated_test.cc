// A topic is deleted and made anew under its name while a broker that has a replica of it is away.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

constexpr size_t kWritten = 20;

// Of the topic that has this id, in service or on their way.
std::set<Uid> replicas_of(Story& story, size_t broker, const std::string& topic) {
  std::set<Uid> uids;
  for (const auto& [uid, state] : story.cluster.broker(broker).store().replicas()) {
    bool is_dead = state.life == store::Life::kDead;
    if (!is_dead && state.spec.topic.text() == topic) uids.insert(uid);
  }
  return uids;
}

size_t a_follower_without_the_catalogs_leadership(Story& story) {
  auto cluster = story.cluster.admin().describe_cluster();
  auto [one, other] = story.followers(0);
  bool leads = cluster.ok() && static_cast<size_t>(cluster->catalog_leader) == one;
  return leads ? other : one;
}

bool is_in_sync(Story& story, size_t broker) {
  auto topic = story.cluster.admin().describe_topic("t");
  if (!topic.ok()) return false;
  return std::all_of(topic->partitions.begin(), topic->partitions.end(), [&](const auto& one) {
    return std::any_of(one.replicas.begin(), one.replicas.end(), [&](const auto& replica) {
      return replica.broker == static_cast<int32_t>(broker) && replica.state == "in_sync";
    });
  });
}

// A client that never heard of the old topic.
SimClient& begin_to_send_anew(Story& story) {
  SimClient& writer = story.cluster.add_client({});
  for (size_t i = 0; i < kWritten; ++i) {
    story.expect(writer.produce({"t", 0}, 2, 1000), "the producer is full");
    story.wait_ms(5);
  }
  return writer;
}

void expect_new_records_alone(Story& story, SimClient& writer) {
  story.expect_soon([&] { return writer.open_sends() == 0; }, "no answer to what was sent");
  writer.consume({{"t", 0}, {"t", 1}});
  auto seen = [&]() -> const Log& { return writer.run_of({"t", 0}).seen; };
  story.expect_soon([&] { return seen().size() >= kWritten; }, "not all new records were read");
  for (const Seen& one : seen()) {
    story.expect(one.value.starts_with(writer.host() + "-"), "this was read: " + one.value);
  }
  story.expect(writer.run_of({"t", 1}).seen.empty(), "something is in an empty partition");
}

void expect_nothing_but_the_new(Story& story, size_t broker, const std::string& old) {
  story.expect_soon([&] { return is_in_sync(story, broker); }, "it has no replica of the new one");
  story.expect_soon([&] { return replicas_of(story, broker, old).empty(); }, "it kept the old one");
  const std::string& now = story.cluster.topics().at("t").id;
  story.expect(replicas_of(story, broker, now).size() == 2, "it has not one of each partition");
}

// The others take it to be there for a moment longer, and count on it: the new topic is ready once
// it is back.
Violations while_one_of_three_hears_nothing() {
  Story story;
  story.send(0, 20);
  story.send(1, 20);
  SimCluster& cluster = story.cluster;
  const std::string old = cluster.topics().at("t").id;
  size_t away = a_follower_without_the_catalogs_leadership(story);
  SimBroker& broker = cluster.broker(away);
  for (auto& other : cluster.brokers()) cluster.network().cut(other->host(), broker.host());
  cluster.delete_topic("t");
  cluster.schedule().after_us(300'000, [&] {
    broker.kill();
    cluster.network().heal_all();
  });
  cluster.start_later(broker, 2'500'000, Dice(1), [] { return true; });
  cluster.create_topic("t", {2, 3});
  SimClient& writer = begin_to_send_anew(story);
  expect_new_records_alone(story, writer);
  expect_nothing_but_the_new(story, away, old);
  cluster.settle_deletions();
  return story.end();
}

// Three others have the new topic; then it is given one of their replicas.
Violations while_one_of_four_is_down() {
  Story story(4);
  story.send(0, 20);
  const std::string old = story.cluster.topics().at("t").id;
  size_t away = 1;
  while (away == story.leader(0) || replicas_of(story, away, old).size() < 2) ++away;
  story.kill(away);
  story.wait_ms(2'000);
  story.cluster.delete_topic("t");
  story.cluster.create_topic("t", {2, 3});
  SimClient& writer = begin_to_send_anew(story);
  story.expect_soon([&] { return writer.open_sends() == 0; }, "three brokers are not enough");
  story.start(away);
  const auto from = static_cast<int32_t>(away == 4 ? 1 : away + 1);
  for (int32_t partition : {0, 1}) {
    auto is_given_one = [&] {
      const auto to = static_cast<int32_t>(away);
      return story.cluster.admin().move_replica("t", partition, from, to, false).ok();
    };
    story.expect_soon(is_given_one, "it is given no replica");
  }
  expect_nothing_but_the_new(story, away, old);
  expect_new_records_alone(story, writer);
  story.cluster.settle_deletions();
  return story.end();
}

TEST(Recreated, ATopicIsInSyncOnABrokerThatWasAwayAndNothingOfTheOldOneIsRead) {
  tell(while_one_of_three_hears_nothing);
  tell(while_one_of_four_is_down);
}

/// Five brokers, so that a majority of t/0 can be cut off from a majority of the catalog.
class SplitDeletion : public Story {
 public:
  SplitDeletion() : Story(5, with_grace()) {
    send(0, 20);
    const size_t first = leader(0);
    const auto [second, third] = followers(0);
    replicas = {first, second, third};
    old = replica(first, 0).spec.topic;
  }
  void cut_off(const std::set<size_t>& some) {
    for (const size_t one : some) {
      for (size_t other = 1; other <= 5; ++other) {
        if (some.contains(other)) continue;
        cluster.network().cut(cluster.broker(one).host(), cluster.broker(other).host());
        cluster.network().cut(cluster.broker(other).host(), cluster.broker(one).host());
      }
    }
    wait_ms(4000);
  }
  /// Sends the request to the brokers until one of them is the controller.
  client::Reply ask_controller(const wire::RequestBody& request, int64_t timeout_ms = 3000) {
    client::Reply reply;
    for (size_t number = 1; number <= 5; ++number) {
      reply = cluster.port().call(cluster.broker(number).config().listen, request, timeout_ms);
      if (!reply.failure && (!reply.answer.error || reply.answer.error->code == Code::kBusy)) break;
    }
    return reply;
  }
  /// Whether any broker commits another record of the old t/0 that a producer sends.
  bool acknowledges() {
    const auto acknowledged = [this] {
      return std::ranges::count(cluster.history().sent, Sent::Outcome::kAcked, &Sent::outcome);
    };
    const auto before = acknowledged();
    begin_send(0, 1);
    wait_ms(3000);
    return acknowledged() > before;
  }

  std::array<size_t, 3> replicas = {};
  TopicId old;

 private:
  static broker::BrokerConfig with_grace() {
    broker::BrokerConfig config = small_files();
    config.own_lifetimes.values.deleted_topic_ms = 600'000;
    return config;
  }
};

TEST(Recreated, TheNameWaitsForAMajorityThatMissedTheDeletion) {
  tell([] {
    SplitDeletion story;
    story.cut_off({story.replicas[0], story.replicas[1]});
    story.expect(!story.ask_controller(wire::DeleteTopicRequest{"t"}).answer.error, "it stays");
    const wire::CreateTopicRequest again{"t", 2, 3, {}};
    const bool is_created = !story.ask_controller(again).answer.error;
    story.expect(!is_created || !story.acknowledges(),
                 "I63: the deleted topic acknowledges a record beside its successor");
    story.cluster.network().heal_all();
    story.expect_soon([&] { return is_created || !story.ask_controller(again).answer.error; },
                      "the name stays blocked");
    return story.cluster.violations();
  });
}

TEST(Recreated, AFollowerAcknowledgesNothingForALeaderThatMissedTheDeletion) {
  tell([] {
    SplitDeletion story;
    const auto [leader, follower, third] = story.replicas;
    story.cut_off({leader, third});
    const std::string from = story.cluster.broker(leader).host();
    const std::string to = story.cluster.broker(follower).host();
    story.cluster.network().heal(from, to);
    story.cluster.network().heal(to, from);
    story.wait_ms(4000);
    // The leader keeps sending on its session for a while, but cannot learn of the deletion.
    story.cluster.network().cut(to, from);
    story.ask_controller(wire::DeleteTopicRequest{"t"}, 50);
    story.expect(story.cluster.broker(follower).shard().catalog().is_deleted(story.old),
                 "it stays");
    const Index before = story.replica(follower, 0).last;
    story.begin_send(0, 1);
    story.wait_ms(3000);
    story.expect(story.replica(follower, 0).last == before, "I63: a follower takes its record");
    return story.cluster.violations();
  });
}

TEST(Recreated, ADeletionReturnsWhenEveryReachableBrokerHasAppliedIt) {
  tell([] {
    SplitDeletion story;
    story.cluster.network().weather().extra_latency_us = 50'000;
    story.expect(!story.ask_controller(wire::DeleteTopicRequest{"t"}).answer.error, "it stays");
    for (const auto& broker : story.cluster.brokers())
      story.expect(broker->shard().catalog().is_deleted(story.old),
                   "I63: a broker still serves it");
    return story.cluster.violations();
  });
}

}  // namespace
}  // namespace strandlog::sim
