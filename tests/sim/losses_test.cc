// A majority of the disks is gone for good: the operator lets the cluster go on from what is left.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/story.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

void wipe_and_start(Story& story, size_t broker) {
  story.cluster.broker(broker).wipe();
  story.start(broker);
}

std::vector<client::StrandedPartition> stranded(Story& story) {
  auto listed = story.cluster.admin().list_stranded();
  if (listed.ok()) return *listed;
  client::StrandedPartition nothing;
  nothing.state = listed.error().text;
  return {nothing};
}

void go_on(Story& story) {
  story.expect(story.cluster.force_recovery(), "the recovery does not finish");
  for (const auto& one : stranded(story)) {
    story.expect(false, one.topic + " " + std::to_string(one.partition) + ": " + one.state);
  }
}

/// As Story::end() judges, but for offsets: they have a gap.
Violations end(Story& story) {
  story.cluster.heal();
  story.cluster.read_everything();
  if (story.cluster.violations().empty()) story.cluster.compare_replicas();
  story.cluster.look_at_brokers();
  const History& history = story.cluster.history();
  std::set<std::string> kept;
  for (const auto& [where, log] : history.final) {
    for (const Seen& seen : log) kept.insert(seen.value);
  }
  for (const Sent& sent : history.sent) {
    bool is_acked = sent.outcome == Sent::Outcome::kAcked;
    story.expect(!is_acked || kept.contains(sent.value), sent.value.substr(0, 40) + " is lost");
  }
  return story.cluster.violations();
}

void expect_three_replicas(Story& story) {
  auto are_there = [&] {
    auto topic = story.cluster.admin().describe_topic("t");
    if (!topic.ok()) return false;
    return std::all_of(topic->partitions.begin(), topic->partitions.end(), [](const auto& one) {
      const auto& all = one.replicas;
      return all.size() == 3 && one.missing == 0 &&
             std::all_of(all.begin(), all.end(),
                         [](const auto& replica) { return replica.state == "in_sync"; });
    });
  };
  story.expect_soon(are_there, "there are no three replicas of each partition again");
}

Violations two_of_three_are_wiped() {
  Story story;
  story.send(0, 20);
  story.send(1, 20);
  story.wait_ms(2'000);  // all three have all of it
  auto [one, other] = story.followers(0);
  for (size_t broker : {one, other}) wipe_and_start(story, broker);
  story.wait_ms(5'000);
  story.expect(story.leader_now(0) == 0, "somebody leads before anybody said so");
  go_on(story);
  story.send(0, 20);
  story.send(1, 20);
  expect_three_replicas(story);
  return end(story);
}

TEST(Losses, TwoOfThreeDisksAreGoneAndNothingIsLostThatIsLeft) { tell(two_of_three_are_wiped); }

// The survivor leads every partition, and remains the leader until its next quorum check.
Violations a_recovery_follows_the_loss_at_once() {
  Story story;
  story.send(0, 5);
  story.wait_ms(2'000);
  const auto cluster = story.cluster.admin().describe_cluster();
  const auto survivor = static_cast<size_t>(cluster.value().catalog_leader);
  for (const int partition : {0, 1}) {
    story.expect(
        story.cluster.admin().transfer_leader("t", partition, static_cast<int32_t>(survivor)).ok(),
        "the leadership was not transferred");
  }
  for (const size_t broker : {1, 2, 3}) {
    if (broker != survivor) wipe_and_start(story, broker);
  }
  story.wait_ms(100);
  story.expect(!stranded(story).empty(), "every partition is said to have a majority");
  go_on(story);
  expect_three_replicas(story);
  return end(story);
}

TEST(Losses, AreListedBeforeTheLeaderHasNoticedThem) { tell(a_recovery_follows_the_loss_at_once); }

// A forced recovery adds a million terms, which no clock makes up for.
Violations a_name_changes_hands(int64_t grace_ms) {
  broker::BrokerConfig config = Story::small_files();
  config.own_lifetimes.values.deleted_topic_ms = grace_ms;
  config.catalog_entries = 6;
  Story story(3, config);
  const auto then_look = [&](bool is_done) {
    story.expect(is_done, "a topic was not changed");
    story.wait_ms(3'000);
    story.cluster.look_at_brokers();
  };
  story.send(0, 5);
  story.wait_ms(2'000);
  for (size_t broker : {1, 2}) wipe_and_start(story, broker);
  story.wait_ms(5'000);
  go_on(story);
  expect_three_replicas(story);
  const std::string first = story.replica(3, 0).spec.topic.text();
  then_look(story.replica(3, 0).end().term > Term{1'000'000});
  then_look(story.cluster.admin().delete_topic("t").ok());
  for (size_t broker : {1, 2, 3}) {
    story.kill(broker);
    story.start(broker);
    story.wait_ms(3'000);
  }
  then_look(story.cluster.admin().create_topic({"t", 1, 3, {}}).ok());
  then_look(story.cluster.admin().delete_topic("t").ok());
  if (grace_ms > 0) then_look(story.cluster.admin().undelete_topic("t", first).ok());
  return story.cluster.violations();
}

TEST(Losses, TheLeaderEpochsOfANameNeverFall) {
  for (const int64_t grace_ms : {0, 600'000}) tell([&] { return a_name_changes_hands(grace_ms); });
}

// What is left had been away when the last records came: they are gone, and their offsets too.
Violations the_one_that_is_left_lags() {
  Story story;
  story.send(0, 20);
  size_t late = story.followers(0).first;
  story.cluster.broker(late).begin_stop();  // it keeps the catalog's tables
  story.expect_soon([&] { return !story.cluster.broker(late).is_up(); }, "it does not stop");
  story.send(0, 20);
  for (size_t broker : {1, 2, 3}) {
    if (broker != late) wipe_and_start(story, broker);
  }
  story.start(late);
  story.wait_ms(5'000);
  for (const auto& one : stranded(story)) {
    bool fits = one.left.size() == 1 && one.left[0].broker == static_cast<int32_t>(late);
    story.expect(fits, one.topic + " is left on " + std::to_string(one.left.size()) +
                           " brokers: " + one.state);
    if (one.topic == "t" && one.partition == 0) {
      story.expect(one.left[0].end == 20, "its end is " + std::to_string(one.left[0].end));
    }
  }
  go_on(story);
  story.send(0, 1);
  int64_t offset = story.cluster.history().sent.back().offset;
  story.expect(offset == 2'000'000'000, "the log goes on at " + std::to_string(offset));
  expect_three_replicas(story);
  return story.cluster.violations();
}

TEST(Losses, NoOffsetIsGivenTwice) { tell(the_one_that_is_left_lags); }

// Its broker is silent, and may have everything.
Violations a_disk_may_still_be_there() {
  Story story;
  story.send(0, 20);
  auto [one, other] = story.followers(0);
  story.kill(one);
  wipe_and_start(story, other);
  story.wait_ms(5'000);
  for (const auto& partition : stranded(story)) {
    story.expect(partition.state != "ready",
                 partition.topic + " would go on without " + std::to_string(one));
  }
  story.expect(!story.cluster.admin().write_off("__catalog", 0).ok(), "and so it does");
  story.wait_ms(5'000);
  story.expect(story.leader_now(0) == 0, "a minority leads");
  story.start(one);
  story.send(0, 20);
  expect_three_replicas(story);
  story.read();
  return story.end(true);
}

TEST(Losses, NobodyIsGivenUpWhoMayComeBack) { tell(a_disk_may_still_be_there); }

bool makes(Story& story, const std::string& topic) {
  return story.cluster.admin().create_topic({topic, 4, 0, {}}).ok();
}

std::set<std::string> topics(Story& story) {
  std::set<std::string> names;
  if (auto listed = story.cluster.admin().list_topics(); listed.ok()) {
    for (const auto& topic : *listed) names.insert(topic.name);
  }
  return names;
}

// The catalog's third voter was away when topics were made; broker 4, which follows its log, was
// not. At feature level 23, only the voters count.
Violations the_catalog_lags() {
  broker::BrokerConfig config = Story::small_files();
  config.supported_feature_level = kFloorFeatureLevel;
  Story story(4, config);
  story.send(0, 20);
  story.wait_ms(2'000);
  story.kill(3);
  for (const char* topic : {"a", "b", "c", "d", "e", "f"}) {
    story.expect(makes(story, topic), "no topic without the third");
  }
  story.wait_ms(2'000);
  for (size_t broker : {1, 2}) wipe_and_start(story, broker);
  story.start(3);
  story.wait_ms(5'000);
  go_on(story);
  story.expect(makes(story, "v"), "no new topic");
  story.expect(topics(story) == std::set<std::string>{"t", "v"}, "not t and v are the topics");
  expect_three_replicas(story);
  return story.cluster.violations();
}

TEST(Losses, WhoKnewMoreThanTheCatalogThatIsLeftLearnsItAnew) { tell(the_catalog_lags); }

// Broker 3 was replaced in the catalog's group while it was away; then it is one of two with a
// copy.
Violations an_old_copy_of_the_catalog_is_there() {
  broker::BrokerConfig config = Story::small_files();
  config.replace_after_ms = 10'000;
  Story story(4, config);
  story.send(0, 20);
  story.kill(3);
  story.wait_ms(25'000);
  story.expect(makes(story, "u"), "no topic without the third");
  for (size_t broker : {1, 2}) wipe_and_start(story, broker);
  story.start(3);
  story.wait_ms(5'000);
  go_on(story);
  story.expect(topics(story) == std::set<std::string>{"t", "u"}, "not t and u are the topics");
  expect_three_replicas(story);
  return story.cluster.violations();
}

TEST(Losses, ACopyOfTheCatalogThatWasReplacedDecidesNothing) {
  tell(an_old_copy_of_the_catalog_is_there);
}

// The catalog is whole, one topic's majority is not; then an old disk turns up again.
Violations an_old_disk_turns_up() {
  Story story(5);
  story.send(0, 20);
  auto topic = story.cluster.admin().describe_topic("t");
  if (!topic.ok()) return {topic.error().text};
  std::vector<size_t> holders;
  for (const auto& replica : topic->partitions[0].replicas) {
    holders.push_back(static_cast<size_t>(replica.broker));
  }
  story.wait_ms(2'000);
  SimBroker::Directory old = story.cluster.broker(holders[0]).backup();
  for (size_t n : {0, 1}) story.cluster.broker(holders[n]).kill();
  for (size_t n : {0, 1}) wipe_and_start(story, holders[n]);
  story.wait_ms(3'000);
  go_on(story);
  story.send(0, 20);
  expect_three_replicas(story);
  story.kill(holders[0]);
  story.cluster.broker(holders[0]).restore(old);
  story.start(holders[0]);
  story.send(0, 20);
  expect_three_replicas(story);
  story.expect(story.cluster.broker(holders[0]).set_aside() == 1, "it was not set aside");
  return end(story);
}

TEST(Losses, ADiskThatWasGivenUpIsSetAsideWhenItTurnsUp) { tell(an_old_disk_turns_up); }

client::PartitionDescription describe(Story& story, const std::string& topic) {
  auto described = story.cluster.admin().describe_topic(topic);
  return described.ok() ? described->partitions.at(0) : client::PartitionDescription{};
}

/// Whether the log of the topic's replica on `broker` gives one on `other` a vote.
bool gives_a_vote(Story& story, size_t broker, const std::string& topic, size_t other) {
  for (const auto& [uid, state] : story.cluster.broker(broker).store().replicas()) {
    if (state.spec.topic_name != topic || state.configurations.empty()) continue;
    auto members = wire::decode_configuration(state.configurations.back().value);
    if (!members.ok()) return false;
    return std::any_of(members->voters.begin(), members->voters.end(),
                       [&](const auto& voter) { return voter.broker == BrokerId{other}; });
  }
  return false;
}

// Two replicas, one of them on the move: the disk it comes to is lost before anybody has heard that
// it votes. Both that the catalog names are there, and need the third.
Violations a_newcomer_is_lost_as_it_gets_its_vote() {
  Story story(4);
  story.send(0, 20);
  auto admin = story.cluster.admin();
  auto is_led = [&] { return describe(story, "two").leader.has_value(); };
  story.expect(admin.create_topic({"two", 1, 2, {}}).ok(), "it is not made");
  story.expect_soon(is_led, "nobody leads it");
  const int32_t leads = describe(story, "two").leader.value_or(1);
  std::set<int32_t> free = {1, 2, 3, 4};
  int32_t goes = 0;
  for (const auto& replica : describe(story, "two").replicas) {
    free.erase(replica.broker);
    if (replica.broker != leads) goes = replica.broker;
  }
  const auto comes = static_cast<size_t>(*free.rbegin());
  story.expect(admin.move_replica("two", 0, goes, *free.rbegin(), false).ok(), "it stays");
  for (int i = 0; i < 10'000 && !gives_a_vote(story, size_t(leads), "two", comes); ++i) {
    story.wait_ms(1);
  }
  wipe_and_start(story, comes);
  story.wait_ms(5'000);
  story.expect(!is_led(), "it was not needed");
  go_on(story);
  story.expect_soon(is_led, "nobody leads what went on");
  return end(story);
}

TEST(Losses, ANewcomerThatVotesBeforeTheCatalogKnowsIsGivenUpLikeOthers) {
  tell(a_newcomer_is_lost_as_it_gets_its_vote);
}

}  // namespace
}  // namespace strandlog::sim
