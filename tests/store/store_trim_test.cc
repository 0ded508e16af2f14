// Logs that begin later, and what becomes of the files before their starts.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/format/segment_format.h"
#include "store/segment/segment_filer.h"
#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

StoreOptions short_segments() {
  StoreOptions options;
  options.journal_file_bytes = 128u << 10;
  options.journal_max_bytes = 2u << 20;
  options.segment_bytes = 64u << 10;
  options.tail_cache_bytes = 64u << 10;
  return options;
}

class StoreTrim : public testing::Test {
 protected:
  StoreTrim() : tested_(disk_, short_segments()) {
    EXPECT_TRUE(tested_.open(1).ok());
    tested_.make(1);
    round();
  }
  void round() {
    if (tested_.store().dirty()) tested_.submit();
    EXPECT_TRUE(tested_.settle());
  }
  /// So many entries of about 1 KiB, in rounds of four, and time for what goes on behind them.
  void fill(int entries) {
    for (int i = 0; i < entries; ++i) {
      tested_.append(1, std::max(Term{1}, tested_.last_term(1)), 1000);
      if (i % 4 == 3) round();
    }
    round();
    idle();
  }
  void idle() {
    for (int i = 0; i < 2000; ++i) tested_.poll();
    EXPECT_TRUE(tested_.settle());
  }
  void trim(uint64_t to) {
    for (int i = 0; i < 1000 && !tested_.store().may_trim(); ++i) tested_.poll();
    tested_.trim(1, to);
    ASSERT_EQ(state().start.index, Index{to});
    round();
  }
  const ReplicaState& state() { return tested_.store().replicas().at(Uid{1}); }
  std::vector<std::string> segments() {
    auto names = disk_.list(segment_directory(Uid{1}));
    return names.ok() ? *names : std::vector<std::string>{};
  }
  void restart() {
    tested_.close();
    disk_.end_process(++starts_);
    ASSERT_TRUE(tested_.open(++starts_).ok());
    EXPECT_EQ(model_of(tested_.store()), tested_.model);
    expect_valid_logs(tested_.store());
  }
  Result<bool> read(const ReadFrom& from) {
    ReadResult result;
    return tested_.store().read({Uid{1}, from, state().last}, 1, result);
  }

  FakeDisk disk_;
  ModelledStore tested_;
  uint64_t starts_ = 10;
};

TEST(SegmentFiler, ASegmentThatNeverGotAnEntryLeavesNoFile) {
  FakeDisk disk;
  ASSERT_TRUE(disk.make_directory(kSegmentsDirectory).ok());
  const RoundBuffer buffer(4096);
  ReplicaState state;
  ReplicaLog log(state);
  const EntryHeader header = log.next_header({EntryKind::kNoop, Term{1}, 0, 0, {}});
  std::array<uint8_t, kEntryHeaderBytes> entry{};
  encode_entry_header(header, state.spec.group, entry);
  log.add(header, entry.data(), 0);
  SegmentFiler filer(disk, buffer, {.segment_bytes = 1U << 20, .max_pieces = 0});
  ASSERT_FALSE(filer.file(log, Index{1}).value());

  filer.flush_together({state.spec.uid});
  std::vector<DiskDone> done;
  disk.poll(done);
  EXPECT_EQ(filer.on_done(done.at(0)).value().size(), 0U) << "its name would count as flushed";
  filer.end_segment(log);

  EXPECT_EQ(disk.pending_count(), 0U);
  EXPECT_EQ(disk.list(kSegmentsDirectory).value().size(), 0U);
}

TEST_F(StoreTrim, WhatIsBelowTheStartIsRefusedAndTheStartIsKnown) {
  fill(10);
  trim(4);

  EXPECT_EQ(read(Index{4}).error().code, Code::kOutOfRange);
  EXPECT_EQ(read(Offset{state().start.offset.value - 1}).error().code, Code::kOutOfRange);
  EXPECT_TRUE(read(Index{5}).ok());
  EXPECT_TRUE(read(state().start.offset).ok());
  EXPECT_FALSE(tested_.store().term_at(Uid{1}, Index{3}).has_value());
  EXPECT_EQ(tested_.store().term_at(Uid{1}, Index{4}), Term{1});
  EXPECT_EQ(tested_.store().next_offset_at(Uid{1}, Index{4}), state().start.offset);
}

TEST_F(StoreTrim, NothingBelowTheStartIsFoundByItsTime) {
  fill(200);
  trim(50);
  restart();  // the memory has none of it
  ReadResult result;
  auto ready = tested_.store().read({Uid{1}, AppendedAt{1}, state().last, 1}, 7, result);
  ASSERT_TRUE(ready.ok() && !*ready);
  std::vector<StoreEvent> events;
  for (int i = 0; i < 1000 && events.empty(); ++i) tested_.store().poll(events);
  ASSERT_EQ(events.size(), 1u);
  const auto& done = std::get<ReadDone>(events[0]);
  ASSERT_TRUE(done.result.ok());
  EXPECT_EQ(done.result->first, Index{51});
}

TEST_F(StoreTrim, ALogMayEndWhereItBeginsAndGoOnFromThere) {
  fill(10);
  trim(10);
  EXPECT_EQ(state().last, Index{10});
  EXPECT_EQ(state().bytes, 0u);
  restart();
  fill(5);
  restart();
  EXPECT_EQ(state().last, Index{15});
}

TEST_F(StoreTrim, FilesGoOnceTwoImagesKnowOfIt) {
  fill(300);
  size_t before = segments().size();
  ASSERT_GE(before, 4u);
  uint64_t bytes = state().bytes;
  trim(250);
  EXPECT_EQ(segments().size(), before) << "an image may need them";
  EXPECT_LT(state().bytes, bytes / 3);
  uint64_t images = tested_.store().figures().checkpoints;

  idle();

  EXPECT_GE(tested_.store().figures().checkpoints, images + 2);
  EXPECT_LE(segments().size(), 2u);
  restart();
}

// With five journal files two images leave three: another one would free a file, and take one.
TEST(StoreWithFewFiles, TakesNoImageAfterImageWhileItIsIdle) {
  FakeDisk disk;
  StoreOptions options = short_segments();
  options.journal_max_bytes = 5 * options.journal_file_bytes;
  ModelledStore tested(disk, options);
  ASSERT_TRUE(tested.open(1).ok());
  tested.make(1);
  for (int i = 0; i < 200; ++i) {
    if (tested.store().room_for(1000).ok()) tested.append(1, Term{1}, 1000);
    if (tested.store().dirty() && !tested.store().writing()) tested.submit();
    for (int n = 0; n < 10; ++n) tested.poll();
  }
  for (int i = 0; i < 2000; ++i) tested.poll();
  uint64_t images = tested.store().figures().checkpoints;
  EXPECT_GT(images, 1u);

  for (int i = 0; i < 5000; ++i) tested.poll();

  EXPECT_EQ(tested.store().figures().checkpoints, images);
}

TEST_F(StoreTrim, AStartFindsTheFilesThatAKilledProcessLeft) {
  fill(300);
  size_t before = segments().size();
  trim(250);
  restart();
  EXPECT_GE(segments().size(), before);
  idle();
  EXPECT_LE(segments().size(), before - 3);
  restart();
}

TEST_F(StoreTrim, AFileThatAppearsOnlyAfterItsTruncationIsRemovedToo) {
  disk_.hold(DiskOp::Lane::kBackground);
  for (size_t lane = 0; lane < DiskOp::kDirectLanes; ++lane) disk_.hold(DiskOp::direct_lane(lane));
  fill(60);
  tested_.truncate(1, 1);
  for (int i = 0; i < 4; ++i) tested_.append(1, Term{2}, 1000);
  round();
  trim(2);
  disk_.release();
  const auto has_old_file = [this] {
    return std::ranges::any_of(segments(),
                               [](const std::string& name) { return name.ends_with("-1.seg"); });
  };
  idle();
  ASSERT_TRUE(has_old_file());
  fill(300);
  trim(250);
  fill(1000);
  EXPECT_FALSE(has_old_file());
}

TEST_F(StoreTrim, ADeadReplicaLeavesNoFiles) {
  fill(300);
  trim(250);
  tested_.life(1, Life::kDead);
  round();
  idle();
  EXPECT_TRUE(segments().empty());
}

TEST_F(StoreTrim, AStartReplacesALogThatIsBehindIt) {
  fill(300);
  size_t before = segments().size();
  for (int i = 0; i < 1000 && !tested_.store().may_trim(); ++i) tested_.poll();
  tested_.install(1, 1000, Term{7}, "of three others");
  round();

  EXPECT_EQ(state().last, Index{1000});
  EXPECT_EQ(state().durable, Index{1000});
  EXPECT_EQ(state().configurations.back().index, Index{1000});
  EXPECT_EQ(state().configurations.back().value.text(), "of three others");
  restart();
  fill(3);
  EXPECT_LT(segments().size(), before);
  restart();
  EXPECT_EQ(state().last, Index{1003});
}

TEST_F(StoreTrim, ATrimOfAnotherLogPutsTheReplicaOutOfService) {
  fill(10);
  LogStart other{Index{4}, Term{1}, Offset{4000}, 4711};
  for (int i = 0; i < 1000 && !tested_.store().may_trim(); ++i) tested_.poll();
  tested_.store().trim(Uid{1}, other);
  ASSERT_TRUE(state().fault.has_value());
  EXPECT_EQ(state().start, LogStart{});
}

// Whoever needs what is gone is told the configuration at the start.
TEST_F(StoreTrim, TheConfigurationAtTheStartStaysHoweverManyFollow) {
  fill(2);
  tested_.configure(1, Term{1}, "at the start");
  round();
  trim(3);
  for (int i = 0; i < 80; ++i) {
    tested_.configure(1, Term{1}, "later " + std::to_string(i));
    round();
  }
  for (bool again : {false, true}) {
    EXPECT_EQ(state().configurations.front().index, Index{3});
    EXPECT_EQ(state().configurations.front().value.text(), "at the start");
    EXPECT_EQ(state().configurations.back().value.text(), "later 79");
    EXPECT_EQ(state().forgotten, state().configurations[1].index.previous());
    EXPECT_LE(state().configurations.size(), kKeptConfigurations);
    if (!again) restart();
  }
}

// A trim that waits will be a start.
TEST_F(StoreTrim, TheConfigurationOfATrimThatWaitsStaysHoweverManyFollow) {
  fill(2);
  tested_.configure(1, Term{1}, "at the start");
  LogStart wanted{Index{3}, Term{1}, *tested_.store().next_offset_at(Uid{1}, Index{3}), 0};
  tested_.control(1, EntryKind::kTrim, Term{1}, encode_log_start(wanted));
  for (int i = 0; i < 80; ++i) {
    tested_.configure(1, Term{1}, "later " + std::to_string(i));
    round();
  }
  EXPECT_EQ(state().configurations.front().index, Index{3});
  EXPECT_LE(state().configurations.size(), kKeptConfigurations);
}

TEST_F(StoreTrim, TheDeletedTimesSurviveInTheJournalAndInACheckpoint) {
  fill(4);
  const DeletedTimes deleted{1'000, 2'000, false};
  tested_.trim(1, 2, deleted);
  round();
  for (int checkpoints = 0; checkpoints < 2; ++checkpoints) {
    tested_.close();
    ASSERT_TRUE(tested_.open(++starts_).ok());
    EXPECT_EQ(state().start.index, Index{2});
    EXPECT_EQ(state().start.deleted, deleted);
    const uint64_t images = tested_.store().figures().checkpoints;
    while (tested_.store().figures().checkpoints < images + 2) fill(100);
  }
}

TEST_F(StoreTrim, ABaseImageTellsWhatATrimEntryAsksFor) {
  fill(4);
  LogStart wanted{Index{2}, Term{1}, *tested_.store().next_offset_at(Uid{1}, Index{2}), 0};
  tested_.control(1, EntryKind::kTrim, Term{1}, encode_log_start(wanted));
  uint64_t images = tested_.store().figures().checkpoints;
  while (tested_.store().figures().checkpoints < images + 2) fill(100);
  tested_.close();
  ASSERT_TRUE(tested_.open(++starts_).ok());
  ASSERT_EQ(state().trims.size(), 1u);
  EXPECT_EQ(state().trims.front(), (WantedTrim{Index{5}, wanted}));
}

TEST_F(StoreTrim, WhatATrimEntryAsksForIsKnownUntilItIsDoneOrCutOff) {
  fill(4);
  LogStart wanted{Index{2}, Term{1}, *tested_.store().next_offset_at(Uid{1}, Index{2}), 0};
  auto body = encode_log_start(wanted);
  EXPECT_EQ(decode_log_start(body).value(), wanted);
  tested_.control(1, EntryKind::kTrim, Term{1}, body);
  EXPECT_EQ(state().trims.size(), 1u);
  EXPECT_EQ(state().trims.front(), (WantedTrim{Index{5}, wanted}));
  round();
  tested_.close();
  ASSERT_TRUE(tested_.open(++starts_).ok());
  EXPECT_EQ(state().trims.front(), (WantedTrim{Index{5}, wanted})) << "the journal tells";
  tested_.store().truncate(Uid{1}, Index{5});
  EXPECT_TRUE(state().trims.empty());
}

TEST_F(StoreTrim, PiecesEndWhereTheLogSaysSo) {
  fill(300);
  std::vector<LogPiece> pieces = tested_.store().pieces(Uid{1});
  ASSERT_GE(pieces.size(), 4u);
  uint64_t bytes = 0;
  for (const LogPiece& piece : pieces) {
    bytes += piece.bytes;
    EXPECT_EQ(tested_.store().term_at(Uid{1}, piece.end.index), piece.end.term);
  }
  EXPECT_EQ(bytes, state().bytes);
  EXPECT_EQ(pieces.back().end.index, state().last);
  trim(pieces[1].end.index.value);
  EXPECT_EQ(state().start.chain, pieces[1].end.chain);
  EXPECT_EQ(tested_.store().pieces(Uid{1}).front().end, pieces[2].end);
}

TEST_F(StoreTrim, TheEntryBelowAnOffsetIsKnownWhileItIsInMemory) {
  fill(300);
  auto end_of = [&](uint64_t index) {
    return *tested_.store().next_offset_at(Uid{1}, Index{index});
  };
  auto below = [&](Offset offset, uint64_t last = 300) {
    auto point = tested_.store().point_below(Uid{1}, offset, Index{last});
    return point ? point->index : Index{};
  };
  EXPECT_EQ(below(end_of(299)), Index{299});
  EXPECT_EQ(below(Offset{end_of(299).value - 1}), Index{298}) << "the next one holds it";
  EXPECT_EQ(below(end_of(300).plus(1)), Index{300});
  EXPECT_EQ(below(end_of(300), 297), Index{297});
  EXPECT_EQ(below(Offset{1}), Index{}) << "only the disk knows";
  Offset end = state().next_offset;
  restart();
  EXPECT_EQ(below(end), Index{300});
  EXPECT_EQ(below(Offset{1}), Index{});
}

TEST_F(StoreTrim, ASegmentLimitEndsSegmentsEarlier) {
  tested_.store().limit_segments(Uid{1}, 3000);
  fill(60);

  const std::vector<LogPiece> pieces = tested_.store().pieces(Uid{1});
  ASSERT_GT(pieces.size(), 10u);
  EXPECT_LT(pieces.front().bytes, 4200u);
  restart();
}

TEST_F(StoreTrim, DeadReplicasAreForgottenWithTheirFilesOnlyWhenThatIsAllowed) {
  for (uint64_t uid : {2, 3, 4}) tested_.make(uid);
  fill(60);
  ASSERT_FALSE(segments().empty());
  for (uint64_t uid : {1, 2, 3}) tested_.store().set_life(Uid{uid}, Life::kDead);
  round();
  idle();
  EXPECT_EQ(tested_.store().replicas().size(), 4u);

  tested_.store().enable_current_formats();
  idle();

  EXPECT_EQ(tested_.store().replicas().size(), 2u) << "the live one and the highest dead one";
  EXPECT_FALSE(disk_.list(segment_directory(Uid{1})).ok());
  tested_.store().renew_journal();
  idle();
  tested_.close();
  disk_.end_process(7);
  ASSERT_TRUE(tested_.open(7).ok());
  EXPECT_EQ(tested_.store().replicas().size(), 2u);
  EXPECT_TRUE(tested_.store().may_have_died(Uid{1}));
  EXPECT_FALSE(tested_.store().may_have_died(Uid{5}));
}

}  // namespace
}  // namespace strandlog::store
