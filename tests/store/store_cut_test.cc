// Damage that costs a log its end: what it had acknowledged of that, it never forgets.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "tests/store/rotten_journal.h"

namespace strandlog::store {
namespace {

// A configuration is needed here and now, and others have it.
TEST(StoreDamage, OfAConfigurationCutsTheLogBeforeIt) {
  FakeDisk disk;
  ModelledStore tested(disk, options());
  ASSERT_TRUE(tested.open(5).ok());
  tested.make(1);
  const std::string voters(1000, 'v');
  tested.configure(1, Term{1}, voters);
  for (int round = 0; round < 2; ++round) {
    tested.append(1, Term{1}, 100);
    tested.submit();
    ASSERT_TRUE(tested.settle());
  }
  const std::string path = disk.files().front();
  auto bytes = disk.bytes_of(path);
  auto at = std::search(bytes.begin(), bytes.end(), voters.begin(), voters.end());
  ASSERT_NE(at, bytes.end());

  Rotten opened(disk, path, {static_cast<uint64_t>(at - bytes.begin())});

  ASSERT_FALSE(opened.error);
  const ReplicaState& state = opened.store->replicas().at(Uid{1});
  EXPECT_FALSE(state.fault);
  EXPECT_EQ(state.last, Index{0});
  EXPECT_EQ(state.had, (LogEnd{Term{1}, Index{3}}));
  EXPECT_EQ(state.configurations.back().index, Index{0});
}

TEST(StoreDamage, OfAnyByteOfAHeadIsToldByTheNextHead) {
  FiveRounds written;
  std::string path;
  ScannedRound round = round_of(written.disk, written.second, &path);
  for (uint64_t i = 0; i < round.fixed.head_bytes; ++i) {
    SCOPED_TRACE("byte " + std::to_string(i) + " of the head");
    Rotten opened(written.disk, path, {round.position + i});
    expect_cut(opened, written.model, Uid{2}, 1, {Term{2}, Index{2}});
    if (HasFailure()) return;
  }
}

TEST(StoreDamage, OfAHeadIsRememberedAcrossRestarts) {
  FiveRounds written;
  std::string path;
  ScannedRound round = round_of(written.disk, written.second, &path);
  Rotten once(written.disk, path, {round.position});
  ASSERT_FALSE(once.error);
  once.store.reset();
  Rotten twice(once.disk, path, {});
  expect_cut(twice, written.model, Uid{2}, 1, {Term{2}, Index{2}});
}

// Nothing of it counts, but it may be the last copy of what others have lost.
TEST(StoreDamage, LeavesWhatIsWholeBehindIt) {
  FiveRounds written;
  std::string path;
  const ScannedRound round = round_of(written.disk, written.all, &path);
  const ModelReplica& was = written.model.replicas.at(Uid{1});
  Rotten opened(written.disk, path, {round.position});
  for (int start = 0; start < 3; ++start) {
    SCOPED_TRACE("start " + std::to_string(start));
    ASSERT_FALSE(opened.error);
    EXPECT_EQ(opened.store->replicas().at(Uid{1}).last, Index{0});
    const Bytes remnant = opened.store->remnant(Uid{1}, Index{1}, 1u << 20);
    auto run = verify_run(remnant, opened.store->replicas().at(Uid{1}).spec.group, Index{1});
    ASSERT_TRUE(run.ok()) << run.error().text;
    EXPECT_EQ(run->last, Index{was.entries.size()});
    EXPECT_TRUE(opened.store->remnant(Uid{1}, run->last.plus(1), 1).empty());
    EXPECT_TRUE(opened.store->remnant(Uid{3}, Index{2}, 1).empty());
    opened.store.reset();
    opened.store = Store::open(options(), opened.disk, opened.random, test_store_id()).value();
  }
}

// One round holds all of it: `fill` puts it together, another one follows.
struct OneRound {
  FakeDisk disk;
  std::string path;
  ScannedRound round;
  explicit OneRound(const std::function<void(ModelledStore&)>& fill) {
    ModelledStore tested(disk, options());
    EXPECT_TRUE(tested.open(5).ok());
    tested.make(1);
    tested.submit();
    EXPECT_TRUE(tested.settle());
    const uint64_t number = tested.store().gathering().value;
    fill(tested);
    tested.submit();
    EXPECT_TRUE(tested.settle());
    tested.note("note0", "behind");
    tested.submit();
    EXPECT_TRUE(tested.settle());
    round = round_of(disk, number, &path);
  }
  uint64_t place_of(const std::string& text) const {
    const auto bytes = disk.bytes_of(path);
    const auto at = std::search(bytes.begin(), bytes.end(), text.begin(), text.end());
    EXPECT_NE(at, bytes.end());
    return static_cast<uint64_t>(at - bytes.begin());
  }
};

// A term that it heard of in the same round must not make its log look further than it was.
TEST(StoreDamage, OfAHeadTellsTheTermOfTheLastEntryFromThatOfTheVote) {
  const OneRound written([](ModelledStore& tested) {
    tested.append(1, Term{2}, 100);
    tested.append(1, Term{2}, 100);
    tested.hard_state(1, Term{9}, Uid{3});
  });

  Rotten opened(written.disk, written.path, {written.round.position});

  ASSERT_FALSE(opened.error);
  const ReplicaState& state = opened.store->replicas().at(Uid{1});
  EXPECT_EQ(state.had, (LogEnd{Term{2}, Index{2}}));
  EXPECT_EQ(std::pair(state.term, state.vote), std::pair(Term{9}, Uid{1}));
}

// More of them than are kept.
TEST(StoreDamage, OfTheFirstOfManyConfigurationsLeavesTheOneBeforeIt) {
  const OneRound written([](ModelledStore& tested) {
    tested.append(1, Term{1}, 100);
    for (size_t i = 0; i < kKeptConfigurations + 4; ++i) {
      tested.configure(1, Term{1}, "voters " + std::to_string(100 + i));
    }
  });

  Rotten opened(written.disk, written.path, {written.place_of("voters 100")});

  ASSERT_FALSE(opened.error);
  const ReplicaState& state = opened.store->replicas().at(Uid{1});
  EXPECT_EQ(state.last, Index{1});
  EXPECT_EQ(state.had, (LogEnd{Term{1}, Index{kKeptConfigurations + 5}}));
  EXPECT_EQ(state.configurations.back().index, Index{0});
  EXPECT_EQ(state.configurations.back().value.text(), "first of 1");
}

// Whoever leads would send what is behind the log's start, and neither the configurations nor the
// producers of what is lost before it.
TEST(StoreDamage, OfEntriesThatWereTrimmedSinceTruncatesTheLogAndSkipsTheTrim) {
  FakeDisk disk;
  ModelledStore tested(disk, options());
  ASSERT_TRUE(tested.open(5).ok());
  tested.make(1);
  uint64_t lost = 0;
  for (int round = 0; round < 4; ++round) {
    if (round == 1) lost = tested.store().gathering().value;
    for (int i = 0; i < 5; ++i) tested.append(1, Term{1}, 100);
    tested.submit();
    ASSERT_TRUE(tested.settle());
  }
  tested.trim(1, 12);
  tested.submit();
  ASSERT_TRUE(tested.settle());
  std::string path;
  const ScannedRound round = round_of(disk, lost, &path);

  Rotten opened(disk, path, {round.position});

  ASSERT_FALSE(opened.error);
  EXPECT_EQ(opened.faulty(), std::set<uint64_t>{});
  const ReplicaState& state = opened.store->replicas().at(Uid{1});
  EXPECT_EQ(state.start.index, Index{});
  EXPECT_EQ(state.last, Index{5});
  EXPECT_EQ(state.had, (LogEnd{Term{1}, Index{20}}));
}

// Once a start has cut a log, what comes then stays there, and does not end what had been promised.
TEST(StoreDamage, ALogThatWasCutGoesOnFromThereAtEachStart) {
  FiveRounds written;
  std::string path;
  const ScannedRound round = round_of(written.disk, written.all, &path);
  const auto bytes = written.disk.bytes_of(path);
  const auto& entry = written.model.replicas[Uid{1}].entries[0];
  const auto at = std::search(bytes.begin(), bytes.end(), entry.begin(), entry.end());
  ASSERT_GT(static_cast<uint64_t>(at - bytes.begin()), round.position);
  FakeDisk disk = written.disk;
  disk.flip(path, static_cast<uint64_t>(at - bytes.begin()));
  Dice random{9};
  const LogEnd had{Term{1}, Index{2}};
  std::vector<StoreEvent> events;
  for (uint64_t start = 0; start < 3; ++start) {
    SCOPED_TRACE("start " + std::to_string(start));
    auto store = Store::open(options(), disk, random, test_store_id());
    ASSERT_TRUE(store.ok()) << store.error().text;
    const ReplicaState& state = (*store)->replicas().at(Uid{1});
    ASSERT_FALSE(state.fault) << *state.fault;
    EXPECT_EQ(state.last, Index{start});
    EXPECT_EQ(state.had, start < 2 ? had : LogEnd{}) << "until it is as long again";
    expect_valid_logs(**store);
    const std::vector<uint8_t> body(100);
    (*store)->append(Uid{1}, {EntryKind::kData, Term{1}, 1, 0, body});
    (*store)->submit();
    while ((*store)->writing()) (*store)->poll(events);
  }
}

// In the base image alone, once the damaged rounds are not needed any more.
TEST(StoreDamage, ALogThatWasCutKnowsHowFarItWentWhenTheRoundsAreGone) {
  FiveRounds written;
  std::string path;
  const ScannedRound round = round_of(written.disk, written.second, &path);
  Rotten opened(written.disk, path, {round.position});
  ASSERT_FALSE(opened.error);
  std::vector<StoreEvent> events;
  while (opened.store->figures().checkpoints < 3) {
    const std::vector<uint8_t> body(40'000);
    opened.store->append(Uid{1}, {EntryKind::kData, Term{2}, 1, 0, body});
    opened.store->submit();
    for (int i = 0; i < 50; ++i) opened.store->poll(events);
  }
  opened.store.reset();

  Rotten again(opened.disk, "", {});

  ASSERT_FALSE(again.error);
  const ReplicaState& state = again.store->replicas().at(Uid{2});
  EXPECT_EQ(state.last, Index{1});
  EXPECT_EQ(state.had, (LogEnd{Term{2}, Index{2}}));
  EXPECT_EQ(std::pair(state.term, state.vote), std::pair(Term{2}, Uid{2}));
}

// Whatever rots: a log is what it was, or the beginning of that, and never forgets how far it went.
TEST(StoreDamage, NeverMakesALogForgetHowFarItWent) {
  size_t cut = 0, whole = 0;
  for (uint64_t seed = 1; seed <= 800 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    FakeDisk disk;
    ModelledStore tested(disk, options());
    run_workload(tested, seed, 20, 3000);
    for (int i = 0; i < 2; ++i) {  // the last round may always be a torn one
      tested.note("note0", "behind");
      tested.submit();
      ASSERT_TRUE(tested.settle());
    }
    std::map<Uid, LogEnd> ends;
    for (const auto& [uid, state] : tested.store().replicas()) ends[uid] = state.end();
    tested.close();
    Dice dice(seed);
    FakeDisk image = disk;
    const auto scan = scan_journal(image, test_store_id());
    const ScannedRound& round = *scan->chain[dice.below(scan->chain.size() - 1)].found;
    const std::string& path = scan->files[round.file].path;
    Rotten opened(disk, path, {round.position + dice.below(round.fixed.total_bytes)});
    if (opened.error) continue;  // the store as a whole
    std::vector<StoreEvent> events;
    opened.store->poll(events);
    if (!events.empty()) continue;  // a body rotted: nothing else did
    Model found = model_of(*opened.store);
    expect_valid_logs(*opened.store);
    for (const auto& [uid, state] : opened.store->replicas()) {
      if (state.fault || state.life == Life::kDead) continue;
      const ModelReplica& was = tested.model.replicas[uid];
      EXPECT_GE(std::max(state.end(), state.had), ends[uid]);
      EXPECT_EQ(state.term, was.term);
      EXPECT_TRUE(state.vote == was.vote || state.vote == uid);
      ++(state.is_short() ? cut : whole);
      if (state.start != was.start) continue;
      const auto& entries = found.replicas[uid].entries;
      ASSERT_LE(entries.size(), was.entries.size());
      EXPECT_TRUE(std::equal(entries.begin(), entries.end(), was.entries.begin()));
    }
  }
  EXPECT_GE(cut, 10u);
  EXPECT_GT(whole, 200u);
}

}  // namespace
}  // namespace strandlog::store
