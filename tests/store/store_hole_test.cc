// Holes of any size in the journal, and the loss of its end.
#include <gtest/gtest.h>

#include "store/engine/inspect.h"
#include "store/journal/end_record.h"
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

bool has_unknown_end(const Rotten& opened, uint64_t uid) {
  const ReplicaState& state = opened.store->replicas().at(Uid{uid});
  return state.had == LogEnd{state.term, kUnknownEnd} && state.term >= Term{2'000'000} &&
         state.vote == Uid{uid};
}

/// The indexes of the entries that `log cat` would print.
std::vector<uint64_t> exported_from(FakeDisk disk) {
  std::vector<uint64_t> indexes;
  const auto inspected = inspect(disk, test_store_id(), [&](const InspectedEntry& one) {
    indexes.push_back(one.entry.header.index.value);
  });
  EXPECT_FALSE(inspected.value().sound());
  return indexes;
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

  FakeDisk without_copy(uint64_t first, uint64_t last) {
    FakeDisk damaged = without(first, last);
    damaged.end_process(0);
    damaged.erase("METADATA");
    return damaged;
  }
  void record_progress() {
    for (int i = 0; i < 10; ++i) tested_.poll();
    tested_.store().record_progress();
    for (int i = 0; i < 10; ++i) tested_.poll();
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

  const Rotten opened(without_copy(first, last), "", {});

  ASSERT_FALSE(opened.error);
  EXPECT_EQ(opened.store->replicas().at(Uid{1}).life, Life::kDead);
  EXPECT_TRUE(opened.store->replicas().at(Uid{3}).fault);
  EXPECT_TRUE(opened.store->may_have_died(Uid{4}));
}

TEST_F(StoreHoles, LeaveAnEndUnknownUntilItsReplicaIsNamedAgain) {
  constexpr uint64_t kReplicas = 100;
  start(kReplicas);
  for (uint64_t uid = 1; uid <= kReplicas; ++uid) tested_.hard_state(uid, Term{1}, Uid{9});
  const uint64_t first = commit(), last = append(1, Term{1});
  append(1, Term{1});
  const Rotten early(without(first, last), "", {});
  EXPECT_FALSE(has_unknown_end(early, 1));
  for (const auto& [uid, state] : early.store->replicas())
    EXPECT_TRUE(state.vote == Uid{9} || has_unknown_end(early, uid.value)) << uid.value;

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

  EXPECT_GE(reopened.store().figures().checkpoints, 2U);
  reopened.close();
  ASSERT_TRUE(reopened.open(7).ok());
  EXPECT_FALSE(reopened.store().remnant(Uid{1}, Index{1}, 1).empty());
}

TEST_F(StoreHoles, AreRefusedIfTheyHideANoteWithoutACopy) {
  start(1);
  tested_.note("note0", "fenced");
  const uint64_t first = commit(), last = append(1);
  append(1);
  record_progress();

  EXPECT_TRUE(Rotten(without_copy(first, last), "", {}).error);
  for (const uint64_t end : {first, last})
    EXPECT_EQ(Rotten(without(first, end), "", {}).store->note("note0").text(), "fenced");
}

TEST_F(StoreHoles, OverACreationKeepTheReplicaAndItsLaterEntries) {
  start(1);
  tested_.make(2);
  const uint64_t first = commit(), last = append(2);
  append(2);

  Rotten opened(without(first, last), "", {});

  expect_cut(opened, tested_.model, Uid{2}, 0, {Term{}, Index{2}});
  EXPECT_EQ(opened.store->replicas().at(Uid{2}).spec, test_spec(2));
  EXPECT_EQ(exported_from(without(first, last)), std::vector<uint64_t>{2});
}

TEST_F(StoreHoles, OfAnOlderFormatLeaveEveryEndUnknown) {
  start(2, false);
  append(1);
  const uint64_t first = append(2), last = append(2);
  append(2);
  append(1);

  const Rotten opened(without(first, last), "", {});

  ASSERT_FALSE(opened.error);
  EXPECT_TRUE(has_unknown_end(opened, 1) && has_unknown_end(opened, 2));
  EXPECT_EQ(exported_from(without(first, last)), (std::vector<uint64_t>{1, 2, 3}));
}

TEST_F(StoreHoles, AtTheEndAfterACrashLeaveEveryEndUnknownForLaterStartsToo) {
  start(2);
  append(1);
  tested_.hard_state(2, Term{5'000'000}, Uid{7});
  const uint64_t first = commit();
  record_progress();
  FakeDisk damaged = without(first, append(1));

  for (int start = 0; start < 3; ++start) {
    const Rotten opened(damaged, "", {});
    ASSERT_FALSE(opened.error) << start;
    EXPECT_TRUE(has_unknown_end(opened, 1) && has_unknown_end(opened, 2));
    EXPECT_EQ(opened.store->replicas().at(Uid{2}).term, Term{7'000'000});
    damaged = opened.disk;
  }
}

TEST_F(StoreHoles, AreNotClosedByTheRecordOfAnEarlierCleanStop) {
  start(1);
  const uint64_t first = append(1);
  ASSERT_TRUE(tested_.store().record_end().ok());
  tested_.close();
  ASSERT_TRUE(tested_.open(6).ok());
  append(1);
  FakeDisk damaged = disk_;
  std::string path;
  const uint64_t position = round_of(disk_, first - 1, &path).position;
  zero(damaged, path, position + kPageBytes, UINT64_MAX);

  EXPECT_TRUE(has_unknown_end(Rotten(damaged, "", {}), 1));
}

TEST_F(StoreHoles, InAFileHeaderCostNoEntry) {
  start(1);
  for (int i = 0; i < 3; ++i) append(1);
  record_progress();
  FakeDisk damaged = disk_;
  zero(damaged, "journal/00000001.jnl", 0, kJournalHeaderBytes);

  const Rotten opened(damaged, "", {});

  ASSERT_FALSE(opened.error);
  const Bytes remnant = opened.store->remnant(Uid{1}, Index{1}, 1U << 20);
  EXPECT_EQ(verify_run(remnant, test_spec(1).group, Index{1}).value().last, Index{3});
  EXPECT_EQ(exported_from(damaged), (std::vector<uint64_t>{1, 2, 3}));
}

/// Writes a log of 200 entries to segments, and deletes the journal.
void lose_the_journal(FakeDisk& disk, ModelledStore& tested, std::vector<uint8_t>& entries) {
  ASSERT_TRUE(tested.open(5).ok());
  tested.store().enable_summaries();
  tested.make(1);
  for (int i = 0; i < 200; ++i) {
    tested.append(1, Term{1}, 3000);
    if (i == 150) tested.trim(1, 40);
    tested.submit();
    ASSERT_TRUE(tested.drain());
  }
  tested.store().write_to_segment(Uid{1});
  for (int i = 0; i < 500; ++i) tested.poll();
  ASSERT_GE(tested.store().figures().checkpoints, 2U);
  ASSERT_TRUE(tested.store().record_end().ok());
  entries = read_all(tested.store(), tested.store().replicas().at(Uid{1})).value();
  tested.close();
  for (const std::string& path : disk.files()) {
    if (path.ends_with(".jnl")) disk.erase(path);
  }
}

TEST(StoreWithoutJournal, KeepsTheEntriesAfterACorruptSegment) {
  FakeDisk disk;
  ModelledStore tested(disk, tiny_files());
  std::vector<uint8_t> entries;
  lose_the_journal(disk, tested, entries);
  std::vector<std::string> segments = disk.files();
  std::erase_if(segments, [](const std::string& path) { return !path.ends_with(".seg"); });
  zero(disk, segments.at(segments.size() / 2), kPageBytes, 100);

  const std::vector<uint64_t> exported = exported_from(disk);
  ASSERT_FALSE(exported.empty());
  EXPECT_EQ(exported.back() - exported.front(), exported.size());  // exactly one is missing
  EXPECT_EQ(exported.back(), 200U);
}

TEST(StoreWithoutJournal, ReadsItsLogsFromTheirSegments) {
  FakeDisk disk;
  ModelledStore tested(disk, tiny_files());
  std::vector<uint8_t> entries;
  lose_the_journal(disk, tested, entries);
  for (uint64_t start = 0; start < 3; ++start) {
    ASSERT_TRUE(tested.open(6 + start).ok());
    const ReplicaState& state = tested.store().replicas().at(Uid{1});
    EXPECT_FALSE(state.is_short() || state.fault);
    const std::vector<uint8_t> found = read_all(tested.store(), state).value();
    ASSERT_GE(found.size(), entries.size());
    EXPECT_TRUE(std::equal(entries.rbegin(), entries.rend(), found.rbegin()));
    if (tested.store().dirty()) tested.submit();
    ASSERT_TRUE(tested.settle());
    tested.close();
  }
}

TEST_F(StoreHoles, RecordingTheEndFlushesNothing) {
  start(1);
  record_progress();
  append(1);
  const uint64_t before = disk_.figures().flushes;

  const uint64_t last = append(1);
  record_progress();

  EXPECT_EQ(disk_.figures().flushes, before + 1);
  EXPECT_EQ(read_end_record(disk_, test_store_id()).value()->head.fixed.number.value, last);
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

// At every page, no replica in service has forgotten a vote or an acknowledgement.
TEST(StoreHoleSweep, NoReplicaForgetsAPromise) {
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
    const bool has_crashed = seed % 3 == 0;
    for (int i = 0; i < 10; ++i) tested.poll();
    tested.store().record_progress();
    tested.poll();
    if (!has_crashed) {
      ASSERT_TRUE(tested.store().record_end().ok());
    }
    disk.end_process(0);
    for (const std::string& path : disk.files()) {
      if (path.ends_with(".seg")) continue;
      const uint64_t size = disk.bytes_of(path).size();
      for (uint64_t at = 0; at < size; at += kPageBytes) {
        for (const uint64_t bytes : {4096U, 8192U, 65536U}) {
          SCOPED_TRACE(testing::Message()
                       << "seed " << seed << ", " << bytes << " bytes at " << at << " of " << path);
          FakeDisk damaged = disk;
          zero(damaged, path, at, bytes);
          const auto store = Store::open(small, damaged, dice, test_store_id());
          ASSERT_TRUE(store.ok()) << store.error().text;
          for (const auto& [uid, was] : tested.model.replicas) {
            const ReplicaState& state = (*store)->replicas().at(uid);
            if (state.fault) continue;
            ASSERT_TRUE(state.term == was.term || (has_crashed && state.term > was.term));
            ASSERT_TRUE(state.vote == was.vote || state.vote == uid);
            ASSERT_GE(std::max(state.end(), state.had), end_of(was));
          }
        }
      }
    }
  }
}

}  // namespace
}  // namespace strandlog::store
