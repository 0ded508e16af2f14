// Full disks: who starts on one serves what it has, and goes on by itself once there is space.
#include <gtest/gtest.h>

#include "client/admin/log_trim.h"
#include "tests/sim/runtime.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

void kill_and_start_again(Story& story, size_t broker, int times) {
  for (int i = 0; i < times; ++i) {
    story.kill(broker);
    story.start(broker);
    story.wait_ms(1'000);
    story.expect(story.cluster.broker(broker).is_up(), "it ended on its full disk");
  }
}

// With one of the three down nothing is confirmed without the broker whose disk is full.
Violations a_follower_on_a_full_disk(bool among_records) {
  Story story;
  story.send(0, 60);
  story.send(1, 60);
  auto [full, other] = story.followers(0);
  if (among_records) story.begin_send(0, 30);
  story.disk(full).leave_free(0);
  if (among_records) story.begin_send(0, 30);
  kill_and_start_again(story, full, 4);
  story.send(0, 10);  // the others are a majority
  story.kill(other);
  story.read();
  story.disk(full).set_capacity(store::FakeDisk::kAmple);
  story.send(0, 10);
  story.send(1, 10);
  story.start(other);
  return story.end();
}

// The follower is far fewer than kMaxLagEntries behind, and stays reachable.
TEST(FullDisk, AFollowerThatCannotStoreRecordsGetsNoReaders) {
  tell([] {
    Story story(3, Story::small_files(), 3);
    story.send(0, 5);
    story.wait_ms(2000);
    const size_t leader = story.leader(0), full = story.followers(0).first;
    wire::FetchRequest request{.max_wait_ms = 0,
                               .items = {{{story.replica(leader, 0).spec.topic, 0}, Offset{5}}},
                               .rack = story.cluster.broker(full).config().rack};
    const auto fetch_from = [&](size_t broker) {
      const std::string address = story.cluster.broker(broker).config().listen;
      return std::get<wire::FetchAnswer>(
                 story.cluster.port().call(address, request, 3000).answer.body)
          .items.at(0);
    };
    const auto follower_serves = [&] {
      return fetch_from(leader).follower == BrokerId{full} && !fetch_from(full).error;
    };
    story.expect(follower_serves(), "a healthy follower gets no readers");

    story.disk(full).leave_free(0);
    story.wait_ms(2000);
    story.send(0, 10);
    for (const int64_t later_ms : {4000, 40'000}) {  // before and after it leaves the ISR
      story.wait_ms(later_ms);
      story.expect(story.replica(full, 0).next_offset < Offset{15}, "the disk is not full");
      story.expect(fetch_from(leader).frames > 0, "the leader sends readers to the follower");
      const auto refusal = fetch_from(full).error;
      story.expect(refusal && refusal->code == Code::kNotLeader, "the follower keeps its readers");
    }
    story.disk(full).set_capacity(store::FakeDisk::kAmple);
    story.expect_soon([&] { return story.replica(full, 0).next_offset == Offset{15}; },
                      "the follower does not catch up");
    story.wait_ms(3000);
    story.expect(follower_serves(), "the follower gets no readers again");
    return story.end();
  });
}

// Few of the records are live, but they hold nearly all of the bytes.
TEST(FullDisk, CompactionBeginsOnlyACopyThatFits) {
  tell([] {
    broker::BrokerConfig config = Story::small_files();
    config.cleaner.backoff_ms = 3'600'000;
    Story story(1, config);
    story.wait_ms(3000);
    CHECK(story.cluster.admin().create_topic({"c", 1, 1, {{"cleanup.policy", "compact"}}}).ok());
    auto* runtime = new SimRuntime(story.cluster.schedule(), story.client);
    auto writer = client::Runtime::client_on(std::unique_ptr<client::Runtime>(runtime), {});
    bool is_written = false;
    runtime->start([&] {
      auto producer = writer.producer({.compression = client::Compression::kNone}).value();
      for (int i = 0; i < 800; ++i)
        CHECK(
            producer.send_sync({"c", 0, std::to_string(i % 400), std::string(10'000, 'x'), {}, {}})
                .ok());
      for (int i = 0; i < 10'000; ++i) CHECK(producer.send({"c", 0, "hot", "", {}, {}}).ok());
      is_written = producer.close(client::milliseconds(10'000)).ok();
    });
    story.expect_soon([&] { return is_written; }, "the records were not written");
    runtime->finish();
    const auto compacts_with = [&](uint64_t room) {
      // With less than this beside its reserve, a broker counts as full.
      constexpr uint64_t kRoomForAnAppend = 3'200'000;
      story.disk(1).leave_free(config.store.reserve_bytes + kRoomForAnAppend + room);
      story.wait_ms(5000);
      return client::compact_logs(story.cluster.port(), {{"c", 0}}, 5000, 30'000).ok();
    };
    const auto size = [&] {
      return story.cluster.admin().describe_topic("c").value().partitions[0].bytes;
    };
    const uint64_t before = size();
    story.expect(!compacts_with(3'000'000), "4 MB fitted into 3 MB");
    story.expect(story.events(1, "compaction-failed") == 1, "the client did not give up at once");
    story.expect(size() < before + 100'000, "the failed pass left a copy behind");
    story.expect(compacts_with(4'500'000), "a copy that fits was refused");
    story.expect(size() > 4'000'000 && size() < 4'500'000, "the live records have another size");
    return story.cluster.violations();
  });
}

TEST(FullDisk, AFollowerStartsOnItAndIsHalfOfAMajorityForReads) {
  tell([] { return a_follower_on_a_full_disk(false); });
  tell([] { return a_follower_on_a_full_disk(true); });
}

// It has to take the first entry of the new leader's term: before that nothing can be read.
Violations a_leader_starts_anew_beside_a_full_disk() {
  Story story;
  story.send(0, 60);
  story.send(1, 60);
  auto [full, other] = story.followers(0);
  story.wait_ms(2'000);
  story.kill(other);
  story.disk(full).leave_free(0);
  const size_t leads = story.leader(0);
  do {  // until the one with room leads
    for (size_t broker : {leads, full}) story.kill(broker);
    for (size_t broker : {leads, full}) story.start(broker);
  } while (story.leader(0) == full);
  story.read();
  story.disk(full).set_capacity(store::FakeDisk::kAmple);
  story.send(0, 10);
  story.start(other);
  return story.end();
}

TEST(FullDisk, AFollowerOnItLetsANewLeaderBeRead) { tell(a_leader_starts_anew_beside_a_full_disk); }

Violations a_leader_on_a_full_disk() {
  Story story;
  story.send(0, 60);
  story.send(1, 60);
  size_t full = story.leader(0);
  story.make_leader(full, 1);
  story.disk(full).leave_free(0);
  story.send(0, 30);
  story.send(1, 30);
  story.expect(story.leader(0) != full && story.leader(1) != full, "it leads on, and refuses");
  story.disk(full).set_capacity(store::FakeDisk::kAmple);
  return story.end();
}

TEST(FullDisk, ALeaderOnItLetsOthersLeadThatHaveRoom) { tell(a_leader_on_a_full_disk); }

// The third one alone could commit nothing, and its clients would not hear why.
Violations two_of_three_disks_are_full() {
  Story story;
  story.send(0, 60);
  story.send(1, 60);
  const size_t leader = story.leader(0);
  const size_t other = story.followers(0).first;
  for (size_t full : {leader, other}) story.disk(full).leave_free(0);
  story.wait_ms(2'000);  // brokers look once a second
  story.begin_send(0, 5);
  story.wait_ms(3'000);
  story.expect(story.leader_now(0) == leader, "somebody leads who can commit nothing");
  story.expect(story.client.open_sends() == 5, "full disks took records");
  for (size_t full : {leader, other}) story.disk(full).set_capacity(store::FakeDisk::kAmple);
  story.send(0, 10);
  return story.end();
}

TEST(FullDisk, WhereAMajorityIsOnSomeNobodyTakesOver) { tell(two_of_three_disks_are_full); }

// The leader has room and takes records that the others have none for: the trim comes behind those.
Violations a_trim_makes_room(uint64_t left_free, const std::function<void(Story&)>& fill) {
  const Place where{"t", 0};
  broker::BrokerConfig config = Story::small_files();
  config.store.reserve_bytes = 4u << 20;
  Story story(3, config);
  story.send(0, 1'200);
  auto [one, other] = story.followers(0);
  for (size_t broker : {one, other}) story.disk(broker).leave_free(left_free);
  fill(story);
  story.wait_ms(3'000);
  story.expect(story.client.open_sends() > 0, "the disks are not full");
  auto trimmed = client::trim_logs(story.cluster.port(), {{where, 1'200}}, false, 30'000);
  story.expect(trimmed.ok() && trimmed->at(where).next_start > 1'000, "the trim was not taken");
  story.expect_soon([&] { return story.client.open_sends() == 0; }, "a trim made no room");
  return story.end();
}

TEST(FullDisk, IsTrimmedWhereAMajorityIsFull) {
  tell([] {
    return a_trim_makes_room(11u << 19, [](Story& story) { story.begin_send(0, 1'000); });
  });
}

// Before anybody has heard that they are full.
TEST(FullDisk, IsTrimmedBehindWhatCameAllAtOnce) {
  tell([] {
    return a_trim_makes_room(13u << 19, [](Story& story) {
      for (int i = 0; i < 1'800; ++i) story.client.produce({"t", 0}, 2, 1'000);
      story.wait_ms(1'000);
      story.begin_send(0, 10);
    });
  });
}

// One says that it is full, and still takes what the other has not come to yet: neither has room
// for the rest then, and the trim would come behind that.
Violations one_fills_up_while_the_other_lags() {
  broker::BrokerConfig config = Story::small_files();
  config.store.reserve_bytes = 4u << 20;
  config.uncommitted_bytes_group = 1u << 20;
  Story story(3, config);
  story.send(0, 4'500);
  auto [full, slow] = story.followers(0);
  for (size_t broker : {full, slow}) story.disk(broker).leave_free(13u << 19);
  story.cluster.broker(slow).pause();
  for (int i = 0; i < 200; ++i) {  // what one turn takes stays far below the reserve
    for (int j = 0; j < 30; ++j) story.client.produce({"t", 0}, 2, 1'000);
    story.wait_ms(4);
  }
  story.cluster.broker(slow).resume();
  story.wait_ms(3'000);
  story.expect(story.client.open_sends() > 0, "the disks are not full");
  auto trimmed = client::trim_logs(story.cluster.port(), {{{"t", 0}, 4'500}}, false, 30'000);
  story.expect(trimmed.ok(), "the trim was not taken");
  story.expect_soon([&] { return story.client.open_sends() == 0; }, "a trim made no room");
  return story.end();
}

TEST(FullDisk, IsTrimmedWhereOneFilledUpWhileTheOtherLagged) {
  tell(one_fills_up_while_the_other_lags);
}

Violations the_only_broker_on_a_full_disk() {
  Story story(1);
  story.send(0, 60);
  story.send(1, 60);
  story.disk(1).leave_free(0);
  kill_and_start_again(story, 1, 4);
  story.read();
  story.begin_send(0, 5);
  story.wait_ms(3'000);
  story.expect(story.client.open_sends() == 5, "a full disk took records");
  story.disk(1).set_capacity(store::FakeDisk::kAmple);
  story.send(0, 10);
  return story.end();
}

TEST(FullDisk, TheOnlyBrokerStartsOnItAndServesWhatItHas) { tell(the_only_broker_on_a_full_disk); }

TEST(FullDisk, GroupsCommitWithinTheirShareOfTheReserve) {
  broker::BrokerConfig config = Story::small_files();
  config.store.reserve_bytes = 16u << 20;
  config.store.tail_cache_bytes = 1u << 20;  // without one, each entry takes a page of its segment
  Story story(3, config);
  story.send(0, 5);
  const auto commit = [&](int64_t offset) {
    return story.cluster.admin().set_offsets(std::string(250, 'g'), {{{"t", 0}, offset}}).ok();
  };
  ASSERT_TRUE(story.cluster.wait_for(60'000, [&] { return commit(0); }));
  for (size_t id = 1; id <= 3; ++id) story.disk(id).leave_free(config.store.reserve_bytes);
  story.wait_ms(5000);
  // Together, these are larger than the groups' share.
  for (int i = 0; i < 30'000; ++i)
    ASSERT_TRUE(story.cluster.wait_for(30'000, [&] { return commit(i % 2 + 1); })) << i;
  for (size_t id = 1; id <= 3; ++id) story.disk(id).leave_free(config.store.reserve_bytes / 2);
  story.wait_ms(2000);
  EXPECT_FALSE(commit(3));
  for (size_t id = 1; id <= 3; ++id) story.disk(id).set_capacity(store::FakeDisk::kAmple);
  EXPECT_TRUE(story.cluster.wait_for(60'000, [&] { return commit(3); }));
  EXPECT_EQ(story.end(), Violations());
}

}  // namespace
}  // namespace strandlog::sim
