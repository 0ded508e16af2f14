// Segments and checkpoints behind a running store: reads from disk, bounds, recycling, the dead.
#include <gtest/gtest.h>

#include <algorithm>

#include "base/crc32c.h"
#include "store/engine/redo.h"
#include "store/format/segment_format.h"
#include "tests/store/filled_store.h"

namespace strandlog::store {
namespace {

TEST(StoreSegments, AnswerForWhatMemoryLetGo) {
  FilledStore f;
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
  expect_valid_logs(f.store());
  EXPECT_GT(f.store().figures().disk_reads, 0u);
  EXPECT_LE(f.store().figures().tail_cache_bytes, 64u << 10);
}

TEST(StoreSegments, RememberNoMoreProducersThanMayBeInAnImage) {
  auto remembered = [](const StoreOptions& options) {
    FilledStore f(60, options);
    size_t bytes = 0;
    for (const auto& [uid, state] : f.store().replicas()) bytes += state.producers.bytes();
    return bytes;
  };
  StoreOptions options = tiny_files();
  const size_t all = remembered(options);
  options.producer_bytes = 500;
  EXPECT_LT(remembered(options), all / 2);  // those that came since the last image are there, too
}

TEST(StoreSegments, FindAnOffsetThatMemoryLetGo) {
  FilledStore f;
  ReadResult result;
  auto ready = f.store().read({Uid{1}, Offset{1}, Index{9}, 1}, 5, result);
  ASSERT_TRUE(ready.ok());
  ASSERT_FALSE(*ready);
  std::vector<StoreEvent> events;
  for (int i = 0; i < 100 && events.empty(); ++i) f.store().poll(events);
  ASSERT_EQ(events.size(), 1u);
  const auto& done = std::get<ReadDone>(events[0]);
  EXPECT_EQ(done.ticket, 5u);
  ASSERT_TRUE(done.result.ok());
  EXPECT_EQ(done.result->first, Index{2});  // one record per entry
  EXPECT_EQ(done.result->last, Index{2});
}

/// Entry i of 60 was appended at 999 + i.
TEST(StoreSegments, FindATimeWhereverItLies) {
  FilledStore f;
  auto first_at = [&](int64_t ms) {
    ReadResult result;
    auto ready = f.store().read({Uid{1}, AppendedAt{ms}, Index{60}, 1}, 5, result);
    EXPECT_TRUE(ready.ok());
    for (int i = 0; i < 100 && !*ready; ++i) {
      std::vector<StoreEvent> events;
      f.store().poll(events);
      for (const StoreEvent& event : events) {
        const auto* done = std::get_if<ReadDone>(&event);
        if (!done) continue;
        EXPECT_TRUE(done->result.ok()) << done->result.error().text;
        result = done->result.ok() ? *done->result : ReadResult{};
        *ready = true;
      }
    }
    return result.last < result.first ? Index{0} : result.first;
  };
  for (uint64_t start : {3u, 4u}) {
    for (uint64_t i = 1; i <= 60; ++i) {
      EXPECT_EQ(first_at(999 + static_cast<int64_t>(i)), Index{i}) << "start " << start;
    }
    EXPECT_EQ(first_at(1), Index{1});
    EXPECT_EQ(first_at(1060), Index{0}) << "nothing came then or later";
    f.modelled.close();
    ASSERT_TRUE(f.modelled.open(start + 1).ok());
  }
}

TEST(StoreSegments, FindATimeInWhatIsNotWrittenYet) {
  StoreOptions options = tiny_files();
  options.tail_cache_bytes = 0;
  FilledStore f(60, options);
  for (int i = 0; i < 100; ++i) f.store().poll(f.ignored);
  f.disk.hold(DiskOp::Lane::kBackground);
  for (int i = 0; i < 12; ++i) f.modelled.append(1, Term{1}, 3000);  // ends its segment
  f.modelled.submit();
  for (int i = 0; i < 20; ++i) f.store().poll(f.ignored);
  for (uint64_t entry = 61; entry <= 72; ++entry) {
    ReadResult result;
    const int64_t time = 999 + static_cast<int64_t>(entry);
    auto ready = f.store().read({Uid{1}, AppendedAt{time}, Index{72}, 1}, 5, result);
    ASSERT_TRUE(ready.ok() && *ready) << entry;
    EXPECT_EQ(result.first, Index{entry});
    EXPECT_EQ(result.last, Index{entry});
  }
}

TEST(StoreSegments, AreReadWhileTheirWritesStandStill) {
  FilledStore f;
  f.disk.hold(DiskOp::Lane::kBackground);
  f.disk.hold(DiskOp::Lane::kJournal);
  ReadResult result;
  auto ready = f.store().read({Uid{1}, Index{1}, Index{9}, 1}, 5, result);
  ASSERT_TRUE(ready.ok());
  ASSERT_FALSE(*ready);
  std::vector<StoreEvent> events;
  for (int i = 0; i < 100 && events.empty(); ++i) f.store().poll(events);
  ASSERT_EQ(events.size(), 1u);
  EXPECT_TRUE(std::get<ReadDone>(events[0]).result.ok());
}

TEST(StoreSegments, LetTheJournalRecycleItsFiles) {
  FilledStore f(200);
  EXPECT_GT(f.store().figures().checkpoints, 5u);
  EXPECT_LE(f.store().figures().journal_bytes, 512u << 10);
  f.modelled.close();
  ASSERT_TRUE(f.modelled.open(4).ok());
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

// A start once took every file that had ever been used for one in use.
TEST(StoreSegments, LetTheJournalRecycleItsFilesAfterEachStart) {
  FilledStore f(200);
  for (uint64_t start = 0; start < 20; ++start) {
    f.modelled.close();
    ASSERT_TRUE(f.modelled.open(4 + start).ok());
    for (int round = 0; round < 5; ++round) f.fill();
    EXPECT_LE(f.store().figures().journal_bytes, 512u << 10) << "after start " << start;
  }
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

// Files that the process before had no use for any more still have their headers.
TEST(StoreSegments, LetTheJournalRecycleItsFilesAfterStartsThatComeSoon) {
  for (int rounds = 0; rounds < 8; ++rounds) {
    FilledStore f(100);
    for (uint64_t start = 0; start < 20; ++start) {
      f.modelled.close();
      ASSERT_TRUE(f.modelled.open(4 + start).ok());
      for (int round = 0; round < rounds; ++round) f.fill();
    }
    EXPECT_LE(f.store().figures().journal_bytes, 512u << 10) << rounds << " rounds after a start";
  }
}

TEST(StoreSegments, RefuseAppendsWhileTheyLagBehindAFullJournal) {
  FilledStore f(10);
  f.disk.hold(DiskOp::Lane::kBackground);
  int rounds = 0;
  while (f.store().room_for(7000).ok() && rounds < 200) {
    f.fill();
    ++rounds;
  }
  ASSERT_LT(rounds, 200);
  EXPECT_EQ(f.store().room_for(7000).error().code, Code::kBusy);
  f.modelled.hard_state(1, Term{9}, Uid{1});  // still has room
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  f.disk.release();
  for (int i = 0; i < 500; ++i) f.modelled.poll();
  auto room = f.store().room_for(7000);
  EXPECT_TRUE(room.ok()) << room.error().text << ", unsegmented "
                         << f.store().figures().unsegmented_bytes << ", checkpoints "
                         << f.store().figures().checkpoints;
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

TEST(StoreSegments, TakeAnAppendLongerThanTheWholeJournal) {
  FilledStore f(10);
  ASSERT_TRUE(f.store().room_for(1u << 20).ok());
  f.modelled.append(1, Term{1}, 1u << 20);
  EXPECT_EQ(f.store().room_for(1u << 20).error().code, Code::kBusy) << "only alone in its round";
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  for (int i = 0; i < 50; ++i) f.modelled.poll();
  EXPECT_TRUE(f.store().room_for(1u << 20).ok());
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

// A file that grew once took the place of those that appends need, for ever.
TEST(StoreSegments, HaveRoomAgainAfterAnAppendThatFilledTheYoungJournal) {
  FilledStore f(1);
  f.modelled.append(1, Term{1}, 260u << 10);
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  for (int round = 0; round < 200; ++round) {
    for (int i = 0; i < 500 && !f.store().room_for(7000).ok(); ++i) f.modelled.poll();
    auto room = f.store().room_for(7000);
    ASSERT_TRUE(room.ok()) << room.error().text << " after " << round << " rounds";
    ASSERT_TRUE(f.modelled.settle());
    f.fill();
  }
  EXPECT_LE(f.store().figures().journal_bytes, 512u << 10);
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

// Once a slow disk let entries behind the frozen end be filed while the checkpoint still waited for
// a free piece: the image's ranges went past its log and the replica was refused at the next start.
TEST(StoreSegments, InAnImageEndWhereItsLogEndsHoweverSlowTheDisk) {
  FakeDisk disk;
  ModelledStore modelled(disk, tiny_files());
  ASSERT_TRUE(modelled.open(3).ok());
  constexpr uint64_t kReplicas = 12;
  for (uint64_t uid = 1; uid <= kReplicas; ++uid) modelled.make(uid);
  for (int round = 0; round < 400; ++round) {
    if (round % 5 == 0) disk.hold(DiskOp::Lane::kBackground);
    if (round % 5 == 3) disk.release();
    for (uint64_t uid = 1; uid <= kReplicas && modelled.store().room_for(40'000).ok(); ++uid) {
      modelled.append(uid, Term{1}, 2000 + 10 * uid);
    }
    if (modelled.store().dirty() && !modelled.store().writing()) modelled.submit();
    EXPECT_TRUE(modelled.settle());
    modelled.poll();
  }
  disk.release();
  for (int i = 0; i < 500; ++i) modelled.poll();
  EXPECT_GT(modelled.store().figures().checkpoints, 5u);
  modelled.close();

  ASSERT_TRUE(modelled.open(4).ok());

  for (const auto& [uid, state] : modelled.store().replicas()) {
    EXPECT_FALSE(state.fault) << state.fault.value_or("");
  }
  EXPECT_TRUE(model_of(modelled.store()) == modelled.model);
}

TEST(StoreSegments, WithADamagedByteAreNeverServed) {
  FilledStore f;
  std::string path;
  for (const std::string& file : f.disk.files()) {
    if (file.starts_with(segment_directory(Uid{1}) + "/") && path.empty()) path = file;
  }
  ASSERT_FALSE(path.empty());
  f.disk.flip(path, kSegmentHeaderBytes + 100);
  ReadResult result;
  auto ready = f.store().read({Uid{1}, Index{1}, Index{1}}, 5, result);
  ASSERT_TRUE(ready.ok());
  std::vector<StoreEvent> events;
  for (int i = 0; i < 100 && events.size() < 2; ++i) f.store().poll(events);
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(std::get<EntriesDamaged>(events[0]).uid, Uid{1});
  EXPECT_EQ(std::get<ReadDone>(events[1]).result.error().code, Code::kCorruption);
  EXPECT_FALSE(f.store().replicas().at(Uid{1}).fault) << "it has its other entries";
}

// Also when the whole window cannot be read for it, and nobody knows yet where entries begin.
TEST(StoreSegments, WithAnUnreadablePageLackItsEntriesAlone) {
  StoreOptions options = tiny_files();
  options.segment_bytes = 256u << 10;
  FilledStore f(150, options);
  f.modelled.close();
  std::string path;
  for (const std::string& file : f.disk.files()) {
    if (file.starts_with(segment_directory(Uid{1}) + "/") && path.empty()) path = file;
  }
  f.disk.add_read_error(path, 10 * kPageBytes, 10 * kPageBytes + 1);
  ASSERT_TRUE(f.modelled.open(4).ok());
  const Index last = f.store().replicas().at(Uid{1}).last;
  uint64_t found = 0, damaged = 0;
  for (Index next{1}; next <= last;) {
    ReadResult result;
    auto ready = f.store().read({Uid{1}, next, last}, 5, result);
    ASSERT_TRUE(ready.ok());
    std::vector<StoreEvent> events;
    const ReadDone* done = nullptr;
    for (int i = 0; i < 1000 && !*ready && !done; ++i) {
      f.store().poll(events);
      if (!events.empty()) done = std::get_if<ReadDone>(&events.back());
    }
    if (done && !done->result.ok()) {
      ASSERT_GT(done->damaged->end, next);
      damaged += done->damaged->end.value - next.value;
      next = done->damaged->end;
      continue;
    }
    const ReadResult& got = done ? *done->result : result;
    ASSERT_EQ(got.first, next);
    found += got.last.value - got.first.value + 1;
    next = got.last.plus(1);
  }
  EXPECT_EQ(found + damaged, last.value);
  EXPECT_GT(damaged, 0u);
  EXPECT_LE(damaged, 3u) << "of 3000 bytes each";
}

TEST(StoreSegments, AreReadForWhoWantsToKnowWhatIsOnTheDisk) {
  StoreOptions options = tiny_files();
  options.tail_cache_bytes = 8u << 20;
  FilledStore f(60, options);
  ReadResult result;
  auto cached = f.store().read({Uid{1}, Index{1}, Index{1}}, 5, result);
  ASSERT_TRUE(cached.ok() && *cached);
  for (const std::string& path : f.disk.files()) {
    if (path.starts_with(segment_directory(Uid{1}) + "/")) {
      f.disk.flip(path, kSegmentHeaderBytes + 100);
    }
  }
  ReadRequest request{Uid{1}, Index{1}, Index{1}};
  request.past_memory = true;
  auto ready = f.store().read(request, 5, result);
  ASSERT_TRUE(ready.ok() && !*ready);
  std::vector<StoreEvent> events;
  for (int i = 0; i < 100 && events.size() < 2; ++i) f.store().poll(events);
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(std::get<ReadDone>(events[1]).result.error().code, Code::kCorruption);
}

// Its index and chain go on, and its CRCs are right: it was an entry of this log once.
TEST(StoreSegments, NeverGiveAnEntryThatWasTruncated) {
  const auto first_file = [](Term from_the_second, FakeDisk& disk) {
    auto tested = std::make_unique<ModelledStore>(disk, tiny_files());
    EXPECT_TRUE(tested->open(3).ok());
    tested->make(1);
    for (int i = 0; i < 60; ++i) {
      tested->append(1, i == 0 ? Term{1} : from_the_second, 3000);
      tested->submit();
      EXPECT_TRUE(tested->settle());
      for (int polls = 0; polls < 3; ++polls) tested->poll();
      EXPECT_TRUE(tested->settle());
    }
    return tested;
  };
  FakeDisk before, disk;
  first_file(Term{1}, before);
  const auto tested = first_file(Term{2}, disk);
  const std::string path = segment_file_path(Uid{1}, {Index{1}, Term{1}});
  disk.put(path, before.bytes_of(path));

  ReadResult result;
  ASSERT_FALSE(tested->store().read({Uid{1}, Index{2}, Index{2}}, 5, result).value());
  std::vector<StoreEvent> events;
  for (int i = 0; i < 100 && events.empty(); ++i) tested->store().poll(events);
  const ReadDone& done = std::get<ReadDone>(events.back());
  ASSERT_FALSE(done.result.ok());
  EXPECT_EQ(done.damaged->first, Index{2});
  EXPECT_EQ(done.damaged->end, tested->store().pieces(Uid{1})[0].end.index.plus(1));
}

TEST(StoreSegments, AreCutBehindDamage) {
  FilledStore f;
  const std::string path = segment_file_path(Uid{1}, {Index{1}, Term{1}});
  f.disk.flip(path, kSegmentHeaderBytes + 20);
  ASSERT_GT(f.store().pieces(Uid{1})[0].end.index, Index{2});
  f.modelled.truncate(1, 3);
  const ReplicaState& state = f.store().replicas().at(Uid{1});
  ASSERT_FALSE(state.fault) << *state.fault;
  ASSERT_TRUE(f.store().mend(Uid{1}, f.modelled.model.replicas[Uid{1}].entries[0]).ok());
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

TEST(StoreSegments, AreCutBehindASectorThatCannotBeRead) {
  StoreOptions options = tiny_files();
  options.segment_bytes = 64u << 10;
  FilledStore f(60, options);
  const std::string path = segment_file_path(Uid{1}, {Index{1}, Term{1}});
  f.disk.add_read_error(path, kSegmentHeaderBytes, kSegmentHeaderBytes + 1);
  ASSERT_GT(f.store().pieces(Uid{1})[0].end.index, Index{4});
  f.modelled.truncate(1, 5);
  const ReplicaState& state = f.store().replicas().at(Uid{1});
  ASSERT_FALSE(state.fault) << *state.fault;
  EXPECT_EQ(state.last, Index{4});
}

// Once the round of a replica that had become faulty meanwhile made its entries be filed.
TEST(StoreSegments, OfAReplicaThatBecameFaultyGetNothingMore) {
  FilledStore f;
  for (int i = 0; i < 1000 && !f.store().may_trim(); ++i) f.modelled.poll();
  f.disk.hold(DiskOp::Lane::kJournal);
  for (int i = 0; i < 5; ++i) f.modelled.append(1, Term{1}, 3000);
  f.modelled.submit();
  f.store().trim(Uid{1}, {Index{1}, Term{9}, Offset{4711}, 1});  // of another log
  ASSERT_TRUE(f.store().replicas().at(Uid{1}).fault);
  uint64_t files = f.disk.files().size();
  f.disk.release();
  ASSERT_TRUE(f.modelled.settle());
  for (int i = 0; i < 100; ++i) f.modelled.poll();
  EXPECT_EQ(f.disk.files().size(), files);
}

// Once a replica lost its service when the last entry that stayed was known to the writer of its
// segment alone.
TEST(StoreSegments, AreCutAtTheLastEntryThatWasFiled) {
  StoreOptions options = tiny_files();
  options.tail_cache_bytes = 0;
  for (int rounds = 2; rounds <= 20; ++rounds) {
    FilledStore f(rounds, options);
    f.modelled.append(1, Term{1}, 100);
    for (int i = 0; i < 50; ++i) f.modelled.poll();  // all before it is filed and forgotten
    f.modelled.truncate(1, static_cast<uint64_t>(rounds) + 1);
    f.modelled.submit();
    ASSERT_TRUE(f.modelled.settle());
    f.fill();
    EXPECT_FALSE(f.store().replicas().at(Uid{1}).fault) << rounds << " rounds";
    EXPECT_TRUE(model_of(f.store()) == f.modelled.model) << rounds << " rounds";
  }
}

// Once the writer of a segment that had been cut counted as having written what came in its place:
// entries left memory before they could be read.
TEST(StoreSegments, AreReadableBeforeMemoryLetsGoWhateverIsCut) {
  StoreOptions options = tiny_files();
  options.tail_cache_bytes = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    FilledStore f(3, options);
    Dice dice(seed);
    uint64_t term = 1;
    for (int step = 0; step < 40; ++step) {
      bool held = dice.percent(50);
      if (held) f.disk.hold(DiskOp::Lane::kBackground);
      if (dice.percent(25) && f.modelled.last(1) > 3) {
        f.modelled.truncate(1, f.modelled.last(1) - dice.below(3));
        // An older leader's entries may come back: then a file of the same name begins again.
        term = dice.percent(50) ? term + 1 : f.modelled.last_term(1).value;
      }
      f.modelled.append(1, Term{term}, 3000);
      ASSERT_TRUE(f.modelled.settle());  // a round that the store wrote by itself
      f.modelled.submit();
      ASSERT_TRUE(f.modelled.settle());
      for (uint64_t i = dice.below(4); i > 0; --i) f.modelled.poll();
      ASSERT_TRUE(model_of(f.store()) == f.modelled.model) << "seed " << seed << ", step " << step;
      ASSERT_FALSE(f.store().replicas().at(Uid{1}).fault) << "seed " << seed << ", step " << step;
      if (dice.percent(50)) f.disk.release(DiskOp::Lane::kBackground);
    }
  }
}

TEST(StoreSegments, OfADeadReplicaAreRemoved) {
  FilledStore f;
  f.modelled.life(1, Life::kDead);
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  for (int i = 0; i < 50; ++i) f.modelled.poll();
  for (const std::string& file : f.disk.files()) {
    EXPECT_FALSE(file.starts_with(segment_directory(Uid{1}) + "/") && file.ends_with(".seg"))
        << file;
  }
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

/// Runs everything within a poll.
struct CountingDisk : FakeDisk {
  void submit(DiskOp op) override {
    if (op.kind == DiskOp::Kind::kRemove) most_removals = std::max(most_removals, ++removals);
    FakeDisk::submit(std::move(op));
  }
  void poll(std::vector<DiskDone>& done) override {
    removals = 0;
    FakeDisk::poll(done);
  }
  int removals = 0, most_removals = 0;
};

// All at once they would fill the disk's queue, and what comes next would wait for them.
TEST(StoreSegments, OfALongDeadLogAreRemovedAFewAtATime) {
  CountingDisk disk;
  ModelledStore modelled(disk, tiny_files());
  ASSERT_TRUE(modelled.open(3).ok());
  modelled.make(1);
  auto round = [&] {
    modelled.submit();
    ASSERT_TRUE(modelled.settle());
    for (int i = 0; i < 5; ++i) modelled.poll();
    ASSERT_TRUE(modelled.settle());  // the store may have begun one of its own
  };
  for (int i = 0; i < 700; ++i) {
    modelled.append(1, Term{1}, 3000);
    round();
  }
  auto left = [&] {
    const std::vector<std::string> files = disk.files();
    return std::count_if(files.begin(), files.end(), [](const std::string& file) {
      return file.starts_with(segment_directory(Uid{1}) + "/") && file.ends_with(".seg");
    });
  };
  ASSERT_GT(left(), 100);
  modelled.life(1, Life::kDead);
  round();
  for (int i = 0; i < 20; ++i) modelled.poll();
  EXPECT_EQ(left(), 0);
  EXPECT_LE(disk.most_removals, 64);
}

// Redo meets a truncation of files that are gone before it comes to the end of their replica.
TEST(StoreSegments, ADeadReplicaIsNotCalledOutOfServiceAtTheNextStart) {
  FilledStore f;
  f.modelled.truncate(1, 4);
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  f.modelled.life(1, Life::kDead);
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  for (int i = 0; i < 50; ++i) f.modelled.poll();
  f.modelled.close();
  testing::internal::CaptureStderr();
  const bool opened = f.modelled.open(4).ok();
  const std::string said = testing::internal::GetCapturedStderr();
  ASSERT_TRUE(opened);
  EXPECT_EQ(said.find("out of service"), std::string::npos) << said;
}

TEST(StoreSegments, AreCutByATruncationFarBelowMemory) {
  FilledStore f;
  f.modelled.truncate(1, 4);
  f.modelled.append(1, Term{2}, 100);
  f.modelled.submit();
  ASSERT_TRUE(f.modelled.settle());
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
  f.modelled.close();
  ASSERT_TRUE(f.modelled.open(4).ok());
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
  expect_valid_logs(f.store());
}

TEST(StoreSegments, PaceAppendsInsteadOfStoppingThemAtTheCachesLimit) {
  constexpr uint64_t kLogs = 300;
  FakeDisk disk;
  ModelledStore tested(disk, {.journal_file_bytes = 1u << 20,
                              .journal_max_bytes = 32u << 20,
                              .tail_cache_bytes = 4u << 20,
                              .cache_overflow_bytes = 4u << 20});
  ASSERT_TRUE(tested.open(1).ok());
  for (uint64_t uid = 1; uid <= kLogs; ++uid) tested.make(uid);
  Store& store = tested.store();
  disk.hold(DiskOp::Lane::kBackground);
  const std::vector<uint8_t> body(4000);
  std::vector<StoreEvent> events;
  int pause = 0, longest_pause = 0;
  // In each step, the journal takes 16 entries and the segments one write.
  for (uint64_t appended = 0; appended < 12'000 && pause < 1000;) {
    const bool has_room = !store.full() && store.room_for(0).ok();
    for (int i = 0; has_room && i < 16; ++i)
      store.append(Uid{1 + appended++ * 7 % kLogs}, {EntryKind::kData, Term{1}, 1, 0, body});
    pause = has_room ? 0 : pause + 1;
    longest_pause = std::max(longest_pause, pause);
    if (store.dirty() && !store.writing()) store.submit();
    disk.finish_one(DiskOp::Lane::kBackground);
    store.poll(events);
  }
  EXPECT_LT(longest_pause, 60);
  disk.release();
}

}  // namespace
}  // namespace strandlog::store
