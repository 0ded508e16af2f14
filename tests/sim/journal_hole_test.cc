// Several consecutive group commits are lost, also during an election.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "store/engine/inspect.h"
#include "tests/sim/client_process.h"
#include "tests/sim/journal_holes.h"
#include "tests/sim/simulation.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

broker::BrokerConfig without_checkpoints() {
  broker::BrokerConfig config = Story::small_files();
  config.store.journal_file_bytes = 4U << 20;
  config.store.journal_max_bytes = 32U << 20;
  config.store.segment_bytes = config.store.tail_cache_bytes = 4U << 20;  // no second copies
  return config;
}

// Each broker loses all that it wrote in another period, in which the leader has changed.
std::vector<std::string> each_journal_has_a_hole(uint64_t seed) {
  Story story(3, without_checkpoints());
  Dice dice(seed);
  std::map<size_t, std::pair<RoundNumber, RoundNumber>> holes;
  for (const size_t broker : {1U, 2U, 3U}) {
    story.wait_ms(1000);
    holes[broker].first = newest_commit(story.cluster.broker(broker));
    story.send(0, 2 + static_cast<int>(dice.below(10)));
    story.make_leader(1 + dice.below(3), static_cast<int>(dice.below(2)));
    story.send(1, static_cast<int>(dice.below(10)));
    story.wait_ms(1000);
    holes[broker].second = newest_commit(story.cluster.broker(broker));
  }
  story.send(1, 1);
  story.wait_ms(1000);
  for (const auto& [broker, hole] : holes) {
    const store::ReplicaState before = story.replica(broker, 0);
    story.kill(broker);
    erase_commits(story.cluster.broker(broker), hole.first, hole.second);
    story.start(broker);
    if (!story.cluster.violations().empty()) return story.cluster.violations();
    const store::ReplicaState& after = story.replica(broker, 0);
    story.expect(
        after.term == before.term && after.vote == before.vote && after.had == before.end(),
        "I65: a replica has forgotten a promise");
    story.kill(broker);
  }
  for (const size_t broker : {1U, 2U, 3U}) story.start(broker);
  story.send(0, 5);
  story.send(1, 5);
  story.read();
  return story.end();
}

TEST(JournalHoles, InEveryJournalHealWithoutAnOperator) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return each_journal_has_a_hole(seed); });
  }
}

TEST(JournalHoles, InSeededRunsLeaveEveryPromiseIntact) {
  int runs = 0;
  for (uint64_t seed = 1; runs < 3; ++seed) {
    const Plan plan = draw_plan(seed);
    if (plan.brokers != 3 || plan.replication != 3 ||
        std::ranges::count(plan.drawn, Fault::kHole) == 0)
      continue;
    ++runs;
    EXPECT_EQ(simulate(plan).violations, std::vector<std::string>()) << "seed " << seed;
  }
}

/// The value of each record of partition 0, by its offset.
std::map<uint64_t, std::string> records_on(SimBroker& broker) {
  store::FakeDisk image = broker.disk();
  image.end_process(0);
  std::map<uint64_t, std::string> records;
  const auto visit = [&](const store::InspectedEntry& one) {
    if (one.replica.topic_name == "t" && one.replica.partition == 0 &&
        one.entry.header.kind == EntryKind::kData)
      records[one.entry.header.base_offset.value].assign(one.entry.body.begin(),
                                                         one.entry.body.end());
  };
  EXPECT_TRUE(store::inspect(image, broker.store_id(), visit).ok());
  return records;
}

void force_what_is_ready(Story& story) {
  story.wait_ms(5000);
  story.expect(story.cluster.force_recovery(), "I66: the recovery does not finish");
}

// The holes overlap, reach the journal's end, or leave only a voter that lags.
std::vector<std::string> no_journal_is_complete(uint64_t seed) {
  Story story(3, without_checkpoints());
  Dice dice(seed);
  const size_t lagging = seed % 3 == 0 ? 1 + dice.below(3) : 0;
  std::vector<std::map<size_t, RoundNumber>> steps(7);
  for (size_t step = 0; step < steps.size(); ++step) {
    if (step == 2 && lagging != 0) story.kill(lagging);
    story.send(0, 1 + static_cast<int>(dice.below(3)));
    story.wait_ms(1500);
    for (const size_t broker : {1U, 2U, 3U})
      steps[step][broker] = newest_commit(story.cluster.broker(broker));
  }
  std::map<uint64_t, std::string> all;
  std::map<uint64_t, std::string> intact;
  for (const size_t broker : {1U, 2U, 3U}) story.kill(broker);
  for (const size_t broker : {1U, 2U, 3U}) {
    SimBroker& one = story.cluster.broker(broker);
    all.merge(records_on(one));
    if (broker != lagging)
      erase_commits(one, steps[dice.below(3)][broker], steps[3 + dice.below(4)][broker]);
    intact.merge(records_on(one));
    story.start(broker);
  }
  story.wait_ms(10'000);
  story.expect(story.leader_now(0) == 0,
               "I66: a partition has dropped records without an operator");
  force_what_is_ready(story);
  story.send(0, 1);
  story.wait_ms(3000);
  for (const size_t broker : {1U, 2U, 3U}) {
    std::map<uint64_t, std::string> now = records_on(story.cluster.broker(broker));
    story.expect(!now.empty() && now.rbegin()->first > all.rbegin()->first,
                 "I66: an offset is used twice");
    if (!now.empty()) now.erase(std::prev(now.end()));
    story.expect(now == intact, "I66: a record with a good copy is lost");
  }
  return story.cluster.violations();
}

TEST(JournalHoles, OfTwoVotersWaitForTheThirdAndTheRecoverySaysSo) {
  Story story(5, without_checkpoints());
  std::vector<size_t> holders;
  for (size_t broker = 1; broker <= 5; ++broker) {
    if (story.find_replica(broker, 0) != nullptr) holders.push_back(broker);
  }
  ASSERT_EQ(holders.size(), 3U);
  story.wait_ms(1500);
  const std::array before = {newest_commit(story.cluster.broker(holders[0])),
                             newest_commit(story.cluster.broker(holders[1]))};
  story.send(0, 5);
  story.wait_ms(1500);
  const std::array last = {newest_commit(story.cluster.broker(holders[0])),
                           newest_commit(story.cluster.broker(holders[1]))};
  // Later group commits show how far the logs had reached.
  ASSERT_TRUE(story.cluster.admin().create_topic({.name = "later", .replication = 5}).ok());
  story.wait_ms(1500);
  for (const size_t broker : holders) story.kill(broker);
  for (const size_t i : {0U, 1U}) {
    erase_commits(story.cluster.broker(holders[i]), before.at(i), last.at(i));
    story.start(holders[i]);
  }
  story.wait_ms(10'000);

  const auto stranded = story.cluster.admin().list_stranded();
  ASSERT_TRUE(stranded.ok());
  EXPECT_TRUE(std::ranges::any_of(*stranded, [](const auto& one) {
    return one.topic == "t" && one.partition == 0 && one.state == "broker_silent";
  }));
  EXPECT_FALSE(story.cluster.force_recovery({.progress_timeout = std::chrono::seconds(5)}));
  story.start(holders[2]);
  story.send(0, 1);
  story.read();
  EXPECT_EQ(story.end(), std::vector<std::string>());
}

// The only complete log has a corrupt body, and the others have lost their ends before that entry.
std::vector<std::string> the_winner_has_a_corrupt_entry() {
  Story story(3, without_checkpoints());
  story.wait_ms(1500);
  const RoundNumber second = newest_commit(story.cluster.broker(2));
  const RoundNumber third = newest_commit(story.cluster.broker(3));
  story.send(0, 5);
  story.send(1, 1);
  story.wait_ms(1500);
  for (const size_t broker : {1U, 2U, 3U}) story.kill(broker);
  const std::string body = records_on(story.cluster.broker(1)).at(2);
  const std::string path = "journal/00000001.jnl";
  const std::vector<uint8_t> journal = story.disk(1).bytes_of(path);
  story.disk(1).flip(path, std::string(journal.begin(), journal.end()).find(body) + 100);
  story.cluster.broker(1).note_rot();
  erase_commits(story.cluster.broker(2), second, RoundNumber{UINT64_MAX});
  erase_commits(story.cluster.broker(3), third, RoundNumber{UINT64_MAX});
  for (const size_t broker : {1U, 2U, 3U}) story.start(broker);
  force_what_is_ready(story);
  story.send(0, 1);
  story.wait_ms(3000);
  story.expect(records_on(story.cluster.broker(2)).size() == 5, "I66: a record is lost");
  return story.cluster.violations();
}

void run_client(Story& story, uint32_t number, const std::function<void(ClientProcess&)>& program) {
  ClientProcess process(story.cluster, Dice(number), number);
  process.start(program);
  story.expect(story.cluster.wait_for(120'000, [&] { return process.has_ended; }),
               "a client hangs");
}

// Each transaction has one record, so its offset is twice its number. One marker is lost.
std::vector<std::string> a_hole_hides_an_outcome(uint64_t seed) {
  constexpr int64_t kTransactions = 6;
  Story story(1, without_checkpoints());
  Dice dice(seed);
  const auto doubtful = static_cast<int64_t>(dice.below(kTransactions - 1));
  std::set<int64_t> expected;
  std::pair<RoundNumber, RoundNumber> hole;
  run_client(story, 3000, [&](ClientProcess& self) {
    auto producer = self.client.producer({.transactional_id = "app"}).value();
    CHECK(producer.init_transactions().ok());
    for (int64_t number = 0; number < kTransactions; ++number) {
      CHECK(producer.begin_transaction().ok() &&
            producer.send_sync({"t", 0, {}, "v", {}, {}}).ok());
      if (number == doubtful) hole.first = newest_commit(story.cluster.broker(1));
      const bool commits = number == doubtful + 1 || dice.percent(50);
      CHECK((commits ? producer.commit_transaction() : producer.abort_transaction()).ok());
      self.runtime->pause(500);
      if (number == doubtful) hole.second = newest_commit(story.cluster.broker(1));
      if (commits && number != doubtful) expected.insert(2 * number);
    }
  });
  story.send(1, 1);
  story.wait_ms(1500);
  story.kill(1);
  erase_commits(story.cluster.broker(1), hole.first, hole.second);
  story.start(1);
  force_what_is_ready(story);

  std::set<int64_t> served;
  bool is_reported = false;
  run_client(story, 3001, [&](ClientProcess& self) {
    auto consumer = self.client.consumer({}).value();
    CHECK(consumer.assign({{{"t", 0}, client::Position::at(0)}}).ok());
    for (int polls = 0; polls < 20; ++polls) {
      const client::Polled polled = consumer.poll(100).value();
      for (const auto& record : polled.records) served.insert(record.offset);
      for (const auto& event : polled.events)
        is_reported |= event.offset == 2 * doubtful && event.next > event.offset;
    }
  });
  story.expect(served == expected, "I66: a gap has changed the outcome of a transaction");
  story.expect(is_reported, "I66: no gap reports the transaction that has lost its outcome");
  return story.cluster.violations();
}

// The only replica of a partition is lost again and again.
std::vector<std::string> a_partition_starts_empty(uint64_t seed) {
  Story story;
  Dice dice(seed);
  auto admin = story.cluster.admin();
  CHECK(admin.create_topic({.name = "lone", .replication = 1}).ok());
  int64_t highest = -1;
  for (uint32_t round = 0; round < 3; ++round) {
    run_client(story, 3000 + round, [&](ClientProcess& self) {
      const auto sent = self.client.producer({}).value().send_sync({"lone", 0, {}, "v", {}, {}});
      story.expect(sent.ok() && sent->offset > highest, "I67: an offset is used twice");
      if (sent.ok()) highest = sent->offset;
    });
    story.wait_ms(static_cast<int64_t>(dice.below(2000)));
    const int32_t broker =
        admin.describe_topic("lone").value().partitions.at(0).replicas.at(0).broker;
    story.kill(static_cast<size_t>(broker));
    story.cluster.broker(static_cast<size_t>(broker)).wipe();
    story.start(static_cast<size_t>(broker));
    story.wait_ms(10'000);
    story.expect(story.cluster.force_recovery({.may_start_empty = {{"lone", 0}}}),
                 "it does not start again");
  }
  return story.cluster.violations();
}

// Two voters of the catalog have lost their ends. The intact one misses the operator's request.
std::vector<std::string> an_intact_voter_is_not_told(uint64_t seed) {
  Story story(3, without_checkpoints());
  Dice dice(seed);
  story.wait_ms(1500);
  std::map<size_t, RoundNumber> kept;
  for (const size_t broker : {2U, 3U}) kept[broker] = newest_commit(story.cluster.broker(broker));
  story.send(0, 5);
  story.wait_ms(1500);
  for (const size_t broker : {1U, 2U, 3U}) story.kill(broker);
  for (const auto& [broker, last] : kept)
    erase_commits(story.cluster.broker(broker), last, RoundNumber{UINT64_MAX});
  for (const size_t broker : {1U, 2U, 3U}) story.start(broker);
  story.wait_ms(10'000);
  for (const size_t broker : {2U, 3U}) {
    story.cluster.network().cut(story.cluster.broker(broker).host(),
                                story.cluster.broker(1).host());
    story.cluster.network().cut(story.cluster.broker(1).host(),
                                story.cluster.broker(broker).host());
  }
  (void)story.cluster.port().call(story.cluster.broker(2).config().listen, wire::WriteOffRequest{},
                                  1000);
  story.wait_ms(dice.between(15'000, 20'000));
  story.cluster.network().heal_all();
  story.wait_ms(15'000);
  const broker::Catalog& catalog = story.cluster.broker(2).shard().catalog();
  // A loss marker skips a million replica IDs.
  story.expect(catalog.term() < Term{1'000'000} || catalog.next_uid() > Uid{1'000'000},
               "I66: truncated voters have elected a leader that marks no loss");
  return story.cluster.violations();
}

// No summary follows the election.
std::vector<std::string> a_lost_end_hides_an_election(uint64_t seed) {
  Story story(3, without_checkpoints());
  const size_t number = 1 + seed % 3;
  SimBroker& voter = story.cluster.broker(number);
  story.wait_ms(1500);
  const RoundNumber kept = newest_commit(voter);
  const auto heir = static_cast<int32_t>(story.followers(0).first);
  story.expect(story.cluster.admin().transfer_leader("t", 0, heir).ok(), "there is no election");
  story.wait_ms(1500);
  const Promises promises = promises_of(voter);
  story.kill(number);
  erase_commits(voter, kept, RoundNumber{UINT64_MAX});
  story.start(number);
  const std::string broken = broken_promise(promises, voter);
  story.expect(broken.empty(), broken);
  return story.cluster.violations();
}

TEST(JournalHoles, AtTheEndHideNoTerm) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return a_lost_end_hides_an_election(seed); });
  }
}

TEST(JournalHoles, NeverEndInAnOrdinaryElection) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return an_intact_voter_is_not_told(seed); });
  }
}

TEST(JournalHoles, OverAMarkerAbortOnlyThatTransactionAndReportIt) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return a_hole_hides_an_outcome(seed); });
  }
}

TEST(OffsetFloor, KeepsAPartitionThatStartsEmptyFromReusingOffsets) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return a_partition_starts_empty(seed); });
  }
}

TEST(JournalHoles, BesideACorruptEntryEndInALeader) { tell(the_winner_has_a_corrupt_entry); }

TEST(JournalHoles, ThatNobodyCanFillCostOnlyTheirRecords) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return no_journal_is_complete(seed); });
  }
}

}  // namespace
}  // namespace strandlog::sim
