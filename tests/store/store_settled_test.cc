// Entries that a majority has already: written once, and after every crash as many as were
// reported.
#include <gtest/gtest.h>

#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

constexpr Uid kUid{1};

/// What another store has of the same replica.
struct Source {
  std::vector<uint8_t> run;
  std::vector<size_t> ends = {0};  ///< behind each entry
  ByteView part(Index after, Index last) const {
    return ByteView(run).subspan(ends[after.value], ends[last.value] - ends[after.value]);
  }
  Index last() const { return Index{ends.size() - 1}; }
};

Source source_from(ModelledStore& leader) {
  Source out;
  out.run = *read_all(leader.store(), leader.store().replicas().at(kUid));
  for (const auto& entry : leader.model.replicas[kUid].entries) {
    out.ends.push_back(out.ends.back() + entry.size());
  }
  return out;
}

Source source_of(int entries, size_t max_body, int configured_every = 25) {
  FakeDisk disk;
  ModelledStore leader(disk, {});
  CHECK(leader.open(1).ok());
  leader.make(1);
  Dice dice(5);
  for (int i = 0; i < entries; ++i) {
    Term term{1 + static_cast<uint64_t>(i) / 20};
    if (i % configured_every == configured_every / 2) {
      leader.configure(1, term, "configuration at entry " + std::to_string(i + 1));
    } else {
      leader.append(1, term, 1 + dice.below(max_body));
    }
  }
  return source_from(leader);
}

/// A replica that catches up, and hears what of it is durable.
class Follower {
 public:
  Follower(FakeDisk& disk, const Source& source, const StoreOptions& options, uint64_t seed)
      : disk_(disk), source_(source), dice_(seed) {
    auto opened = Store::open(options, disk_, dice_, test_store_id());
    if (opened.ok()) store_ = std::move(*opened);
  }
  Store& store() { return *store_; }
  const ReplicaState& state() { return store_->replicas().at(kUid); }
  bool works() const { return store_ && !failed && !disk_.stopped(); }

  void poll() {
    std::vector<StoreEvent> events;
    store_->poll(events);
    for (const StoreEvent& event : events) {
      failed |= std::holds_alternative<StoreFailed>(event);
      const auto* round = std::get_if<RoundDurable>(&event);
      if (round == nullptr) continue;
      for (const auto& touched : round->touched) {
        if (touched.uid != kUid) continue;
        EXPECT_EQ(touched.last_term, *store_->term_at(kUid, touched.last));
        reported = touched.last;
        term = touched.term;
      }
    }
    if (store_->dirty() && !store_->writing() && works()) store_->submit();
  }
  void take(uint64_t entries, bool settled) {
    Index from = state().last;
    Index last{std::min(from.value + entries, source_.last().value)};
    ByteView run = source_.part(from, last);
    auto done = settled ? store_->append_settled(kUid, run) : store_->append_stored(kUid, run);
    ASSERT_TRUE(done.ok()) << done.error().text;
  }
  void settle() {
    for (int i = 0; i < 3000 && works() && reported < state().last; ++i) {
      store_->hurry(kUid);
      poll();
    }
  }
  /// Takes entries in all ways, forgets some that nobody was told of, and votes.
  void live(int steps) {
    if (!works()) return;
    if (!store_->replicas().contains(kUid)) store_->make(test_spec(1), Bytes::copy("first of 1"));
    for (int i = 0; i < steps && works(); ++i) {
      uint64_t what = dice_.below(10);
      if (dice_.percent(30)) store_->hurry(kUid);
      if (what < 5) {
        take(1 + dice_.below(12), true);
      } else if (what < 8) {
        take(1 + dice_.below(3), false);
      } else if (what == 8 && state().last > reported) {
        store_->truncate(kUid, reported.plus(1 + dice_.below(state().last.value - reported.value)));
      } else {
        store_->set_hard_state(kUid, state().term.plus(1), Uid{dice_.below(4)});
      }
      for (uint64_t polls = dice_.below(6); polls > 0 && works(); --polls) poll();
    }
  }
  /// What it has is what the others have, as far as it goes.
  void expect_prefix() {
    ASSERT_FALSE(state().fault) << *state().fault;
    auto held = read_all(*store_, state());
    ASSERT_TRUE(held.ok()) << held.error().text;
    ByteView expected = source_.part(Index{0}, state().last);
    EXPECT_TRUE(std::equal(held->begin(), held->end(), expected.begin(), expected.end()));
    expect_valid_logs(*store_);
  }

  Index reported;
  Term term;
  bool failed = false;

 private:
  FakeDisk& disk_;
  const Source& source_;
  Dice dice_;
  std::unique_ptr<Store> store_;
};

TEST(StoreSettled, WritesEntriesOnceAndReportsThemWhenTheirSegmentIsDurable) {
  Source source = source_of(100, 20'000);
  FakeDisk disk;
  Follower follower(disk, source, {}, 1);
  follower.store().make(test_spec(1), Bytes::copy("first of 1"));
  follower.poll();
  uint64_t before = disk.figures().bytes_written;

  follower.take(100, true);
  EXPECT_FALSE(follower.store().dirty());
  follower.settle();

  EXPECT_EQ(follower.reported, source.last());
  EXPECT_LT(disk.figures().bytes_written - before, source.run.size() * 11 / 10);
  disk.lose_unflushed();
  Follower again(disk, source, {}, 2);
  EXPECT_EQ(again.state().last, source.last());
  again.expect_prefix();
}

TEST(StoreSettled, WhatSomebodyWaitsForGoesToTheJournalAgain) {
  Source source = source_of(60, 2'000);
  FakeDisk disk;
  Follower follower(disk, source, {}, 1);
  follower.store().make(test_spec(1), Bytes::copy("first of 1"));
  follower.take(40, true);
  follower.take(5, false);
  follower.settle();
  ASSERT_EQ(follower.reported, Index{45});

  follower.take(5, false);
  EXPECT_TRUE(follower.store().dirty());
}

void crash_the_follower(const Source& source, const StoreOptions& options, uint64_t seed,
                        uint64_t step) {
  FakeDisk whole;
  Follower(whole, source, options, seed).live(40);
  ASSERT_GT(whole.operation_count(), 60u);
  for (uint64_t k = 0; k <= whole.operation_count(); k += step) {
    SCOPED_TRACE("crash after " + std::to_string(k) + " operations of seed " +
                 std::to_string(seed));
    FakeDisk disk;
    disk.stop_after(k);
    Follower before(disk, source, options, seed);
    before.live(40);
    disk.crash(k);
    Follower after(disk, source, options, seed + 1);
    ASSERT_TRUE(after.works());
    if (!after.store().replicas().contains(kUid)) {
      ASSERT_EQ(before.reported, Index{0});
      continue;
    }
    EXPECT_GE(after.state().last, before.reported);
    EXPECT_GE(after.state().term, before.term);
    after.expect_prefix();
    after.reported = after.state().last;
    after.live(10);
    after.settle();
    Index reported = after.reported;
    disk.lose_unflushed();
    Follower last(disk, source, options, seed + 2);
    EXPECT_GE(last.state().last, reported);
    last.expect_prefix();
    if (testing::Test::HasFailure()) return;
  }
}

TEST(StoreSettled, KeepsWhatItReportedAtEveryOperation) {
  Source source = source_of(400, 2'500);
  for (uint64_t seed = 1; seed <= 6; ++seed) crash_the_follower(source, tiny_files(), seed, 1);
}

TEST(StoreSettled, KeepsWhatItReportedOfLongEntries) {
  Source source = source_of(200, 60'000);
  StoreOptions options = tiny_files();
  options.journal_file_bytes = 1u << 20;
  options.journal_max_bytes = 8u << 20;
  options.segment_bytes = 1u << 20;
  for (uint64_t seed = 11; seed <= 13; ++seed) crash_the_follower(source, options, seed, 5);
}

// More configurations come during the flush than are kept.
TEST(StoreSettled, TellsOfTheConfigurationThatWasInForceAtItsEnd) {
  Source source = source_of(240, 3'000, 2);
  FakeDisk disk;
  Follower follower(disk, source, tiny_files(), 1);
  follower.store().make(test_spec(1), Bytes::copy("first of 1"));
  follower.poll();
  follower.take(40, true);
  follower.store().hurry(kUid);
  follower.poll();  // the flush begins
  follower.take(200, true);
  for (int i = 0; i < 100 && follower.reported < Index{40}; ++i) follower.poll();
  ASSERT_EQ(follower.reported, Index{40});

  disk.lose_unflushed();
  Follower again(disk, source, tiny_files(), 2);
  EXPECT_EQ(again.state().last, Index{40});
  again.expect_prefix();
}

TEST(StoreSettled, ATrimAtAnyStepOfAFlushKeepsItsCompactedPrefix) {
  FakeDisk leader_disk;
  ModelledStore leader(leader_disk, {});
  ASSERT_TRUE(leader.open(1).ok());
  leader.make(1);
  leader.append(1, Term{1}, 1000);
  const ReplicaState& log = leader.store().replicas().at(kUid);
  const LogStart start{log.last, Term{1}, log.next_offset, log.chain};
  const auto prefix =
      std::make_shared<const CompactedPrefix>(CompactedPrefix{{}, {{Index{2}, start.offset, 99}}});
  leader.control(1, EntryKind::kCompacted, Term{1}, view_of("live records"));
  leader.control(1, EntryKind::kTrim, Term{1}, encode_trim_entry(start, prefix));
  for (int i = 0; i < 10; ++i) leader.append(1, Term{1}, 1000);
  const Source source = source_from(leader);

  for (int steps = 0; steps < 8; ++steps) {
    FakeDisk disk;
    Follower follower(disk, source, {}, 1);
    follower.store().make(test_spec(1), Bytes::copy("first of 1"));
    follower.take(3, true);
    follower.settle();
    follower.take(10, true);
    follower.store().hurry(kUid);
    for (int i = 0; i < steps; ++i) follower.poll();
    follower.store().trim(kUid, start);
    for (int i = 0; i < 10; ++i) follower.poll();

    disk.lose_unflushed();
    Follower again(disk, source, {}, 2);
    EXPECT_EQ(again.state().last, source.last());
    EXPECT_EQ(encode_prefix(again.state().prefix), prefix->encode()) << "after step " << steps;
  }
}

// A flush waits for room to hand entries over; a checkpoint, which comes first, files later ones.
TEST(StoreSettled, ACheckpointThatFilesMoreMixesNoTwoMoments) {
  Source source = source_of(400, 60'000);
  StoreOptions options = tiny_files();
  options.segment_bytes = 64u << 20;
  FakeDisk disk;
  Follower follower(disk, source, options, 1);
  follower.store().make(test_spec(1), Bytes::copy("first of 1"));
  follower.store().make(test_spec(2), Bytes::copy("first of 2"));
  for (int i = 0; i < 5; ++i) follower.poll();
  disk.hold(DiskOp::Lane::kBackground);
  follower.take(330, true);  // more than there are pieces for
  follower.store().hurry(kUid);
  follower.poll();
  follower.take(50, true);
  std::vector<uint8_t> body(20'000);
  for (int i = 0; i < 12; ++i) {
    follower.store().append(Uid{2}, {.term = Term{1}, .record_count = 1, .body = body});
    for (int polls = 0; polls < 4; ++polls) follower.poll();
  }
  disk.release(DiskOp::Lane::kBackground);
  for (int i = 0; i < 300 && follower.reported < Index{330}; ++i) follower.poll();
  ASSERT_GE(follower.reported, Index{330});

  disk.lose_unflushed();
  Follower again(disk, source, options, 2);
  EXPECT_GE(again.state().last, follower.reported);
  again.expect_prefix();
}

// A start reports what it found. When the newest base image rots after that, the older one and the
// rounds since show as much, or the replica is out of service, or knows that it had more.
TEST(StoreSettled, NoDamageOfTheJournalShortensALogInSilence) {
  Source source = source_of(400, 2'500);
  Dice dice(9);
  for (uint64_t seed = 31; seed <= 90; ++seed) {
    FakeDisk disk;
    Follower(disk, source, tiny_files(), seed).live(30 + static_cast<int>(dice.below(10)));
    disk.crash(seed);
    Index found;
    {
      Follower start(disk, source, tiny_files(), seed + 1);
      found = start.state().last;
      for (int i = 0; i < 100; ++i) start.poll();  // a seal: what is before it is no torn write
    }
    disk.end_process(seed);
    for (const std::string& path : disk.files()) {
      if (!path.ends_with(".jnl")) continue;
      for (uint64_t at = dice.below(4096); at < disk.bytes_of(path).size(); at += 4096) {
        FakeDisk rotten = disk;
        rotten.flip(path, at);
        Follower after(rotten, source, tiny_files(), seed + 2);
        if (!after.works() || after.state().fault) continue;
        const ReplicaState& state = after.state();
        ASSERT_GE(std::max(state.end(), state.had).last, found)
            << path << " at " << at << ", seed " << seed;
      }
    }
  }
}

// What rotted on every disk is taken as it is: it costs neither a round nor a start anything.
TEST(StoreSettled, TakesAnEntryThatRottedEverywhereAndNothingGoesWithIt) {
  const Source source = source_of(20, 300);
  std::vector<uint8_t> rotten(source.part(Index{4}, Index{5}).begin(),
                              source.part(Index{4}, Index{5}).end());
  rotten.back() ^= 1;
  FakeDisk disk;
  {
    Follower follower(disk, source, tiny_files(), 7);
    follower.store().make({kUid, test_spec(1).group, {}, "t", 0, 1}, {});
    ASSERT_TRUE(follower.store().append_stored(kUid, source.part(Index{0}, Index{4})).ok());
    ASSERT_TRUE(follower.store().append_rotten(kUid, rotten).ok());
    for (int i = 0; i < 100 && follower.reported < Index{5}; ++i) follower.poll();
    ASSERT_EQ(follower.reported, Index{5});
  }
  disk.lose_unflushed();
  disk.end_faults();

  Follower again(disk, source, tiny_files(), 8);
  ASSERT_TRUE(again.works());
  ASSERT_FALSE(again.state().fault) << *again.state().fault;
  EXPECT_EQ(again.state().last, Index{5});
  ASSERT_TRUE(again.store().append_stored(kUid, source.part(Index{5}, source.last())).ok());
}

}  // namespace
}  // namespace strandlog::store
