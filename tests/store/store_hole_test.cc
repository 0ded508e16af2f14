// Holes of any size in the journal, and the loss of its end.
#include <gtest/gtest.h>

#include "store/engine/inspect.h"
#include "tests/store/rotten_journal.h"

namespace strandlog::store {
namespace {

LogEnd end_of(const ModelReplica& replica) {
  if (replica.entries.empty()) return {replica.start.term, replica.start.index};
  const EntryHeader last = decode_entry_header(replica.entries.back(), replica.spec.group).value();
  return {last.term, last.index};
}

void zero(FakeDisk& disk, const std::string& path, uint64_t position, uint64_t bytes) {
  std::vector<uint8_t> content = disk.bytes_of(path);
  std::ranges::fill(
      std::span(content).subspan(position, std::min(bytes, content.size() - position)), 0);
  disk.put(path, content);
}

class StoreHoles : public testing::Test {
 protected:
  void start(uint64_t replicas, bool has_summaries = true) {
    ASSERT_TRUE(tested_.open(5).ok());
    if (has_summaries) tested_.store().enable_summaries();
    for (uint64_t uid = 1; uid <= replicas; ++uid) tested_.make(uid);
    commit();
  }
  uint64_t commit() {
    const uint64_t number = tested_.store().gathering().value;
    tested_.submit();
    EXPECT_TRUE(tested_.settle());
    return number;
  }
  uint64_t append(uint64_t uid, Term term = {}) {
    tested_.append(uid, term, 100);
    return commit();
  }
  /// A copy of the disk without these group commits.
  FakeDisk without(uint64_t first, uint64_t last) {
    FakeDisk damaged = disk_;
    for (uint64_t number = first; number <= last; ++number) {
      std::string path;
      const ScannedRound round = round_of(disk_, number, &path);
      zero(damaged, path, round.position, round.fixed.total_bytes);
    }
    return damaged;
  }

  FakeDisk disk_;
  ModelledStore tested_{disk_, options()};
};

TEST_F(StoreHoles, TruncateOnlyTheLogsThatTheyTouchAndKeepVotes) {
  start(3);
  append(1);
  append(2);
  tested_.hard_state(2, Term{4}, Uid{7});
  const uint64_t first = commit();
  append(2, Term{4});
  const uint64_t last = append(2, Term{4});
  append(1);

  Rotten opened(without(first, last), "", {});

  for (int start = 0; start < 3; ++start) {
    expect_cut(opened, tested_.model, Uid{2}, 1, {Term{4}, Index{3}});
    ASSERT_FALSE(HasFailure());
    EXPECT_EQ(opened.store->replicas().at(Uid{2}).vote, Uid{7});
    opened.store.reset();
    opened.store = Store::open(options(), opened.disk, opened.random, test_store_id()).value();
  }
}

TEST_F(StoreHoles, KeepTheEntriesAfterThemForPeersAndExports) {
  start(1);
  const uint64_t first = append(1), last = append(1);
  append(1);
  append(1);
  FakeDisk damaged = without(first, last);

  std::vector<Index> exported;
  const auto inspected = inspect(damaged, test_store_id(), [&](const InspectedEntry& one) {
    exported.push_back(one.entry.header.index);
  });
  const Rotten opened(damaged, "", {});

  EXPECT_FALSE(inspected.value().sound());
  EXPECT_EQ(exported, (std::vector{Index{3}, Index{4}}));
  ASSERT_FALSE(opened.error);
  const Bytes remnant = opened.store->remnant(Uid{1}, Index{1}, 1U << 20);
  EXPECT_EQ(verify_run(remnant, test_spec(1).group, Index{3}).value().last, Index{4});
}

TEST_F(StoreHoles, CannotReviveAReplicaOrHideOne) {
  start(2);
  tested_.life(1, Life::kDead);
  tested_.make(3);
  const uint64_t first = commit();
  tested_.make(4);
  commit();
  tested_.life(4, Life::kDead);
  const uint64_t last = commit();
  append(2);

  const Rotten opened(without(first, last), "", {});

  ASSERT_FALSE(opened.error);
  EXPECT_EQ(opened.store->replicas().at(Uid{1}).life, Life::kDead);
  EXPECT_TRUE(opened.store->replicas().at(Uid{3}).fault);
  EXPECT_TRUE(opened.store->may_have_died(Uid{4}));
}

TEST_F(StoreHoles, AreRefusedUntilEveryChangedReplicaIsNamedAgain) {
  constexpr uint64_t kReplicas = 100;
  start(kReplicas);
  for (uint64_t uid = 1; uid <= kReplicas; ++uid) tested_.hard_state(uid, Term{1}, Uid{9});
  const uint64_t first = commit(), last = append(1, Term{1});
  append(1, Term{1});
  EXPECT_TRUE(Rotten(without(first, last), "", {}).error);

  for (int i = 0; i < 10; ++i) append(1, Term{1});
  const Rotten opened(without(first, last), "", {});

  ASSERT_FALSE(opened.error);
  for (const auto& [uid, state] : opened.store->replicas()) EXPECT_EQ(state.vote, Uid{9});
}

TEST_F(StoreHoles, AreClosedByTheEndRecordAlsoForLaterStarts) {
  constexpr uint64_t kReplicas = 100;
  start(kReplicas);
  for (uint64_t uid = 1; uid <= kReplicas; ++uid) tested_.hard_state(uid, Term{1}, Uid{9});
  const uint64_t first = commit();
  const uint64_t last = append(1, Term{1});
  append(1, Term{1});
  ASSERT_TRUE(tested_.store().record_end().ok());

  FakeDisk damaged = without(first, last);

  for (int start = 0; start < 3; ++start) {
    const Rotten opened(damaged, "", {});
    ASSERT_FALSE(opened.error) << start;
    EXPECT_EQ(opened.store->replicas().at(Uid{kReplicas / 2}).vote, Uid{9});
    damaged = opened.disk;
  }
}

TEST_F(StoreHoles, KeepTheirRemnantsWhileAnotherLogIsTrimmed) {
  start(2);
  for (int i = 0; i < 8; ++i) {
    tested_.append(2, Term{}, 20'000);
    commit();
  }
  const uint64_t first = append(1);
  const uint64_t last = append(1);
  append(1);
  FakeDisk damaged = without(first, last);
  StoreOptions small = options();
  small.segment_bytes = 16U << 10;
  small.tail_cache_bytes = 32U << 10;
  ModelledStore reopened(damaged, small);
  reopened.model = tested_.model;
  ASSERT_TRUE(reopened.open(6).ok());
  reopened.submit();
  for (int i = 0; i < 500; ++i) reopened.poll();

  const LogPoint point = reopened.store().pieces(Uid{2}).front().end;
  reopened.store().trim(Uid{2}, {point.index, point.term, point.next_offset, point.chain});
  reopened.submit();
  for (int i = 0; i < 5000; ++i) reopened.poll();

  EXPECT_GT(reopened.store().figures().dropped_bytes, 0U);
  reopened.close();
  ASSERT_TRUE(reopened.open(7).ok());
  EXPECT_FALSE(reopened.store().remnant(Uid{1}, Index{1}, 1).empty());
}

TEST_F(StoreHoles, AreRefusedIfTheyHideANote) {
  start(1);
  tested_.note("note0", "fenced");
  const uint64_t first = commit(), last = append(1);
  append(1);

  EXPECT_TRUE(Rotten(without(first, last), "", {}).error);
}

TEST_F(StoreHoles, OfAnOlderFormatAreRefusedButExported) {
  start(2, false);
  append(1);
  const uint64_t first = append(2), last = append(2);
  append(2);
  append(1);
  FakeDisk damaged = without(first, last);

  const Inspection inspected = inspect(damaged, test_store_id()).value();

  EXPECT_FALSE(inspected.is_replayable);
  ASSERT_EQ(inspected.replicas.size(), 2U);
  EXPECT_EQ(inspected.replicas[0].batches, 2U);
  EXPECT_EQ(inspected.replicas[1].batches, 1U);
}

TEST_F(StoreHoles, AtTheEndAreFoundAfterACleanStopAndRemembered) {
  start(2);
  append(1);
  append(2);
  const uint64_t first = append(2), last = append(2);
  ASSERT_TRUE(tested_.store().record_end().ok());
  FakeDisk damaged = without(first, last);
  EXPECT_FALSE(inspect(damaged, test_store_id()).value().sound());

  Rotten opened(damaged, "", {});

  expect_cut(opened, tested_.model, Uid{2}, 1, {Term{}, Index{3}});
  opened.store.reset();
  opened.disk.erase("END");
  Rotten again(opened.disk, "", {});
  expect_cut(again, tested_.model, Uid{2}, 1, {Term{}, Index{3}});
}

TEST_F(StoreHoles, ACorruptOrStaleEndRecordStopsNothing) {
  start(1);
  ASSERT_TRUE(tested_.store().record_end().ok());
  append(1);
  for (const std::vector<uint64_t>& flipped : {std::vector<uint64_t>{}, {30}, {100}}) {
    Rotten opened(disk_, "END", flipped);
    expect_intact_except(opened, tested_.model, {});
  }
}

void change_at_random(ModelledStore& tested, Dice& dice) {
  const uint64_t uid = 1 + dice.below(5);
  const Term term = tested.model.replicas.at(Uid{uid}).term;
  if (dice.below(6) == 0) {
    tested.hard_state(uid, term.plus(1), Uid{1 + dice.below(3)});
    if (dice.below(2) == 0 || tested.last(uid) == 0) return;
    tested.truncate(uid, tested.last(uid));
    tested.append(uid, term.plus(1), 80);
  } else {
    tested.append(uid, term, dice.below(3000));
  }
}

// Either the store is refused, or no replica in service has forgotten a vote or an acknowledgement.
TEST(StoreHoleSweep, NoReplicaForgetsAPromise) {
  size_t opened_stores = 0, holes = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    FakeDisk disk;
    StoreOptions small = tiny_files();
    small.direct_bytes = seed % 2 == 0 ? 2000 : 0;
    ModelledStore tested(disk, small);
    tested.carries_tails = true;
    ASSERT_TRUE(tested.open(seed).ok());
    tested.store().enable_summaries();
    for (uint64_t uid = 1; uid <= 5; ++uid) tested.make(uid);
    Dice dice(seed);
    for (uint64_t round = 0; round < 15 * seed; ++round) {
      change_at_random(tested, dice);
      tested.submit();
      ASSERT_TRUE(tested.drain());
    }
    ASSERT_TRUE(tested.settle());
    ASSERT_TRUE(tested.store().record_end().ok());
    for (const std::string& path : disk.files()) {
      if (!path.ends_with(".jnl")) continue;
      const uint64_t size = disk.bytes_of(path).size();
      for (uint64_t at = 0; at < size; at += kPageBytes) {
        for (const uint64_t bytes : {4096U, 8192U, 65536U}) {
          SCOPED_TRACE(testing::Message()
                       << "seed " << seed << ", " << bytes << " bytes at " << at << " of " << path);
          FakeDisk damaged = disk;
          zero(damaged, path, at, bytes);
          const auto store = Store::open(small, damaged, dice, test_store_id());
          ++holes;
          if (!store.ok()) continue;
          ++opened_stores;
          for (const auto& [uid, was] : tested.model.replicas) {
            const ReplicaState& state = (*store)->replicas().at(uid);
            if (state.fault) continue;
            ASSERT_EQ(state.term, was.term);
            ASSERT_TRUE(state.vote == was.vote || state.vote == uid);
            ASSERT_GE(std::max(state.end(), state.had), end_of(was));
          }
        }
      }
    }
  }
  EXPECT_GT(opened_stores, holes * 9 / 10) << "of " << holes;
}

}  // namespace
}  // namespace strandlog::store
