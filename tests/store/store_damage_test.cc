// Damage after the fact: what was durable is never taken for a torn write, and only the replicas it
// belongs to lose anything.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "tests/store/rotten_journal.h"

namespace strandlog::store {
namespace {

// Reads from `index` on; what comes is in `events`.
void read_from(Store& store, Uid uid, Index index, std::vector<StoreEvent>& events) {
  ReadResult result;
  auto ready = store.read({uid, index, store.replicas().at(uid).last}, 7, result);
  ASSERT_TRUE(ready.ok()) << ready.error().text;
  events.clear();
  if (*ready) events.push_back(ReadDone{7, std::move(result), {}});
  for (int i = 0; i < 100 && events.empty(); ++i) store.poll(events);
}

// One entry cannot be read, which the start tells; its replica and all others go on.
void expect_intact_but_for_entry(Rotten& opened, Model model, Uid uid, Index index) {
  ASSERT_FALSE(opened.error) << opened.error->text;
  EXPECT_EQ(opened.faulty(), std::set<uint64_t>{});
  const ModelReplica hurt = model.replicas.extract(uid).mapped();
  const ReplicaState& state = opened.store->replicas().at(uid);
  EXPECT_EQ(std::pair(state.term, state.vote), std::pair(hurt.term, hurt.vote));
  EXPECT_EQ(state.last.value, hurt.entries.size());

  std::vector<StoreEvent> events;
  opened.store->poll(events);
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(std::get<EntriesDamaged>(events[0]).uid, uid);
  EXPECT_EQ(std::get<EntriesDamaged>(events[0]).entries.first, index);

  read_from(*opened.store, uid, index, events);
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(std::get<ReadDone>(events[1]).result.error().code, Code::kCorruption);
  if (index > Index{1}) {
    read_from(*opened.store, uid, Index{1}, events);
    EXPECT_EQ(std::get<ReadDone>(events[0]).result->last, index.previous());
  }
  for (const auto& [other, expected] : model.replicas) {
    auto all = read_all(*opened.store, opened.store->replicas().at(other));
    std::vector<uint8_t> joined;
    for (const auto& entry : expected.entries) {
      joined.insert(joined.end(), entry.begin(), entry.end());
    }
    EXPECT_TRUE(all.ok() && *all == joined);
  }
}

TEST(StoreDamage, OfAnyByteOfADurableEntryTouchesItsReplicaAlone) {
  FiveRounds written;
  std::string path;
  ScannedRound round = round_of(written.disk, written.second, &path);
  const auto& entry = written.model.replicas[Uid{2}].entries[1];
  auto bytes = written.disk.bytes_of(path);
  auto at = std::search(bytes.begin(), bytes.end(), entry.begin(), entry.end());
  ASSERT_NE(at, bytes.end());
  uint64_t begin = static_cast<uint64_t>(at - bytes.begin());
  ASSERT_GT(begin, round.position);
  for (uint64_t i = 0; i < entry.size(); ++i) {
    SCOPED_TRACE("byte " + std::to_string(i) + " of the entry");
    Rotten opened(written.disk, path, {begin + i});
    if (i < kEntryHeaderBytes) {
      expect_cut(opened, written.model, Uid{2}, 1, {Term{2}, Index{2}});
    } else {
      expect_intact_but_for_entry(opened, written.model, Uid{2}, Index{2});
    }
    if (HasFailure()) return;
  }
}

TEST(StoreDamage, OfARoundSharedByAllReplicasTouchesTheOwnerOfTheBytes) {
  FiveRounds written;
  std::string path;
  round_of(written.disk, written.all, &path);
  auto bytes = written.disk.bytes_of(path);
  for (uint64_t uid = 1; uid <= 3; ++uid) {
    const auto& entry = written.model.replicas[Uid{uid}].entries[0];
    auto at = std::search(bytes.begin(), bytes.end(), entry.begin(), entry.end());
    ASSERT_NE(at, bytes.end());
    Rotten opened(written.disk, path, {static_cast<uint64_t>(at - bytes.begin()) + 2000});
    expect_intact_but_for_entry(opened, written.model, Uid{uid}, Index{1});
  }
}

// Its journal file is used again some day; its segment tells from then on.
TEST(StoreDamage, OfABodyIsKnownForEver) {
  FiveRounds written;
  std::string path;
  ScannedRound round = round_of(written.disk, written.second, &path);
  StoreOptions small = options();
  small.tail_cache_bytes = 0;
  FakeDisk disk = written.disk;
  disk.flip(path, round.position + round.fixed.payload_at + kEntryHeaderBytes + 50);
  Dice random{9};
  auto store = Store::open(small, disk, random, test_store_id());
  ASSERT_TRUE(store.ok());
  std::vector<StoreEvent> events;
  for (int checkpoints = 0; checkpoints < 3;) {
    std::vector<uint8_t> body(40'000);
    (*store)->append(Uid{1}, {EntryKind::kData, Term{2}, 1, 0, body});
    (*store)->submit();
    for (int i = 0; i < 50; ++i) (*store)->poll(events);
    checkpoints = static_cast<int>((*store)->figures().checkpoints);
  }
  store->reset();

  auto again = Store::open(small, disk, random, test_store_id());

  ASSERT_TRUE(again.ok());
  read_from(**again, Uid{2}, Index{2}, events);
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(std::get<EntriesDamaged>(events[0]).entries.first, Index{2});
  read_from(**again, Uid{2}, Index{1}, events);
  EXPECT_EQ(std::get<ReadDone>(events[0]).result->last, Index{1});
}

TEST(StoreDamage, OfTwoHeadsInARowWithoutSummariesLeavesEveryEndUnknown) {
  FiveRounds written;
  std::string path;
  ScannedRound all = round_of(written.disk, written.all, &path);
  ScannedRound second = round_of(written.disk, written.second, &path);
  Rotten opened(written.disk, path, {all.position, second.position});
  expect_unknown_ends(opened);
}

TEST(StoreDamage, OfANoteRefusesTheStore) {
  FiveRounds written;
  std::string path;
  ScannedRound notes = round_of(written.disk, written.notes, &path);
  Rotten opened(written.disk, path, {notes.position + notes.fixed.payload_at + 6});
  ASSERT_TRUE(opened.error);
  EXPECT_EQ(opened.error->code, Code::kCorruption);
}

// What a broker remembers of others is written every second: all else there must not depend on it.
TEST(StoreDamage, OfAReminderLeavesTheValueBeforeIt) {
  FakeDisk disk;
  ModelledStore tested(disk, options());
  ASSERT_TRUE(tested.open(5).ok());
  tested.make(1);
  uint64_t newer = 0;
  for (const char* value : {"older", "newer"}) {
    newer = tested.store().gathering().value;
    tested.store().put_reminder("peers", Bytes::copy(view_of(value)));
    tested.submit();
    ASSERT_TRUE(tested.settle());
  }
  tested.append(1, Term{1}, 700);
  tested.submit();
  ASSERT_TRUE(tested.settle());
  std::string path;
  const ScannedRound round = round_of(disk, newer, &path);
  for (uint64_t position : {round.position + 20, round.position + round.fixed.payload_at + 6}) {
    Rotten opened(disk, path, {position});
    ASSERT_FALSE(opened.error) << opened.error->text;
    EXPECT_EQ(opened.store->note("peers").text(), "older");
    EXPECT_EQ(opened.faulty(), std::set<uint64_t>{});
    EXPECT_EQ(opened.store->replicas().at(Uid{1}).last, Index{1});
  }
}

TEST(StoreDamage, OfOneFileHeaderCopyChangesNothing) {
  FiveRounds written;
  std::string path;
  round_of(written.disk, written.last, &path);
  for (uint64_t position : {uint64_t{20}, kPageBytes + 20}) {
    Rotten opened(written.disk, path, {position});
    expect_intact_except(opened, written.model, {});
  }
}

TEST(StoreDamage, OfBothFileHeaderCopiesRefusesTheStore) {
  FiveRounds written;
  std::string path;
  round_of(written.disk, written.last, &path);
  Rotten opened(written.disk, path, {20, kPageBytes + 20});
  ASSERT_TRUE(opened.error);
  EXPECT_EQ(opened.error->code, Code::kCorruption);
}

// One bad spot of a disk may cover both headers and what follows them.
TEST(StoreDamage, OfBothFileHeaderCopiesAndTheFirstRoundRefusesTheStore) {
  FiveRounds written;
  std::string path;
  round_of(written.disk, written.last, &path);
  Rotten opened(written.disk, path, {20, kPageBytes + 20, kJournalHeaderBytes});
  ASSERT_TRUE(opened.error);
  EXPECT_EQ(opened.error->code, Code::kCorruption);
}

TEST(StoreDamage, OfTheLastRoundIsATornWriteAndIsCut) {
  FiveRounds written;
  std::string path;
  ScannedRound last = round_of(written.disk, written.last, &path);
  uint64_t used = last.fixed.payload_at + 700;
  for (uint64_t i = 0; i < used; ++i) {
    SCOPED_TRACE("byte " + std::to_string(i) + " of the round");
    if (i >= last.fixed.head_bytes && i < last.fixed.payload_at) continue;  // padding
    Rotten opened(written.disk, path, {last.position + i});
    expect_intact_except(opened, written.after[written.notes], {});
    ASSERT_FALSE(HasFailure());
    EXPECT_GE(opened.store->durable().value, written.last);
  }
}

// Nothing tells how many rounds there were behind the cut.
TEST(StoreDamage, AJournalThatEndsAtAnyByteOfItsLastTwoRoundsIsNotTrusted) {
  FiveRounds written;
  std::string path;
  const ScannedRound before = round_of(written.disk, written.notes, &path);
  const ScannedRound last = round_of(written.disk, written.last, &path);
  const std::vector<uint8_t> whole = written.disk.bytes_of(path);
  for (uint64_t size = before.position; size <= last.position + last.fixed.total_bytes; ++size) {
    written.disk.put(path, ByteView(whole).first(size));
    Rotten opened(written.disk, path, {});
    expect_unknown_ends(opened);
    ASSERT_FALSE(HasFailure()) << "cut at byte " << size;
  }
}

TEST(StoreDamage, AJournalThatLostOnlyWhatItHadNotUsedGoesOnToItsNewEnd) {
  FiveRounds written;
  std::string path;
  const ScannedRound last = round_of(written.disk, written.last, &path);
  const std::vector<uint8_t> whole = written.disk.bytes_of(path);
  const uint64_t end = last.position + last.fixed.total_bytes;
  written.disk.put(path, ByteView(whole).first(end + 2 * kPageBytes));
  for (int start = 0; start < 4; ++start) {  // each takes a page
    Rotten opened(written.disk, path, {});
    expect_intact_except(opened, written.model, {});
    opened.store.reset();
    written.disk = opened.disk;
  }
}

TEST(StoreDamage, OfOneCopyOfTheNewestJournalHeaderIsMendedByAStart) {
  FiveRounds written;
  std::string path;
  round_of(written.disk, written.last, &path);
  for (uint64_t copy : {uint64_t{0}, kPageBytes}) {
    Rotten once(written.disk, path, {copy + 20});
    once.store.reset();
    Rotten twice(once.disk, path, {kPageBytes - copy + 20});
    expect_intact_except(twice, written.model, {});
  }
}

TEST(StoreDamage, AfterACutRoundTheNextStartFindsTheSame) {
  FiveRounds written;
  std::string path;
  ScannedRound last = round_of(written.disk, written.last, &path);
  Rotten once(written.disk, path, {last.position + last.fixed.payload_at + 1});
  ASSERT_FALSE(once.error);
  once.store.reset();
  Rotten twice(once.disk, path, {});
  expect_intact_except(twice, written.after[written.notes], {});
}

TEST(StoreDamage, LeavesAFaultyReplicaOutUntilItIsGivenUp) {
  FiveRounds written;
  std::string path;
  ScannedRound round = round_of(written.disk, written.made, &path);
  Rotten opened(written.disk, path, {round.position});
  ASSERT_FALSE(opened.error);
  ReadResult result;
  auto read = opened.store->read({Uid{2}, Index{1}, Index{1}}, 1, result);
  ASSERT_FALSE(read.ok());
  EXPECT_EQ(read.error().code, Code::kFaulty);

  opened.store->set_life(Uid{2}, Life::kDead);
  opened.store->submit();
  std::vector<StoreEvent> events;
  while (opened.store->writing()) opened.store->poll(events);
  opened.store.reset();
  Rotten again(opened.disk, path, {});
  ASSERT_FALSE(again.error);
  EXPECT_EQ(again.faulty(), (std::set<uint64_t>{1, 3}));
  EXPECT_EQ(again.store->replicas().at(Uid{2}).life, Life::kDead);
}

// ---- what no store writes, under right checksums

// The round with a head changed by `change` and sealed anew.
template <class Change>
FakeDisk forged(FakeDisk disk, uint64_t number, Change change) {
  auto scan = scan_journal(disk, test_store_id());
  std::string path;
  ScannedRound round = round_of(disk, number, &path);
  auto bytes = disk.bytes_of(path);
  const JournalFileHeader& file = *scan->files[round.file].header;
  MutableByteView whole = MutableByteView(bytes).subspan(round.position, round.fixed.total_bytes);
  RoundHead head = decode_round_head(whole, file).value();
  change(head);
  encode_round_head(head, file.salt, whole);
  disk.put(path, bytes);
  return disk;
}

TEST(StoreForgery, AnItemOfAnUnknownKindPutsItsReplicaOutOfService) {
  for (int kind : {0, 15, 16, 31, 32, 200}) {
    FiveRounds written;
    FakeDisk disk = forged(written.disk, written.second, [&](RoundHead& head) {
      for (Item& item : head.items) {
        if (item.kind == ItemKind::kHardState) item.kind = static_cast<ItemKind>(kind);
      }
    });
    Rotten opened(disk, "", {});
    expect_intact_except(opened, written.model, {2});
  }
}

TEST(StoreForgery, ARoundThatLeadsBackToItselfEndsTheSearch) {
  FiveRounds written;
  FakeDisk disk = forged(written.disk, written.notes,
                         [&](RoundHead& head) { head.fixed.before_previous = head.fixed.number; });
  std::string path;
  ScannedRound lost = round_of(written.disk, written.second, &path);
  expect_unknown_ends(Rotten(disk, path, {lost.position}));
}

TEST(StoreForgery, EntriesThatAreNotThereAreMissed) {
  FiveRounds written;
  FakeDisk disk = forged(written.disk, written.second, [&](RoundHead& head) {
    for (Item& item : head.items) {
      if (item.kind == ItemKind::kEntries) item.bytes = 0;
    }
  });
  Rotten opened(disk, "", {});
  expect_intact_except(opened, written.model, {2});
}

TEST(StoreForgery, AReplicaMadeTwiceIsOutOfService) {
  FiveRounds written;
  std::string path;
  ScannedRound made = round_of(written.disk, written.made, &path);
  Item again;
  forged(written.disk, written.made, [&](RoundHead& head) { again = head.items[1]; });
  // The round's payload begins where the item says; the entries' round is given the same bytes.
  auto bytes = written.disk.bytes_of(path);
  ScannedRound second = round_of(written.disk, written.second, &path);
  std::copy_n(bytes.begin() +
                  static_cast<ptrdiff_t>(made.position + made.fixed.payload_at + again.position),
              again.bytes,
              bytes.begin() + static_cast<ptrdiff_t>(second.position + second.fixed.payload_at));
  FakeDisk disk = written.disk;
  disk.put(path, bytes);
  disk = forged(disk, written.second, [&](RoundHead& head) {
    head.items = {again};
    head.items[0].position = 0;
  });
  Rotten opened(disk, "", {});
  expect_intact_except(opened, written.model, {2});
}

// The power goes right behind its first round: the file before was not told of it.
TEST(StoreDamage, OfTheNewestFileThatIsGoneIsNoticedAlsoWhenItBeganBeforeACrash) {
  FakeDisk disk;
  ModelledStore tested(disk, options());
  const auto newest = [&disk] {
    FakeDisk image = disk;
    const auto scan = scan_journal(image, test_store_id());
    return scan->files[scan->files_in_use - 1].path;
  };
  ASSERT_TRUE(tested.open(5).ok());
  tested.make(1);
  tested.submit();
  ASSERT_TRUE(tested.settle());
  const std::string first = newest();
  disk.hold(DiskOp::Lane::kJournal);
  while (newest() == first) {
    tested.append(1, Term{1}, 5000);
    tested.submit();
    disk.finish_one(DiskOp::Lane::kJournal);
    tested.poll();
  }
  tested.close();
  disk.end_process(1);
  disk.lose_unflushed();
  ASSERT_TRUE(tested.open(6).ok());
  for (int round = 0; round < 10; ++round) {
    tested.append(1, Term{1}, 500);
    tested.submit();
    ASSERT_TRUE(tested.settle());
  }
  tested.close();
  disk.end_process(2);
  ASSERT_NE(newest(), first);

  disk.erase(newest());

  expect_unknown_ends(Rotten(disk, "", {}));
}

// In the place of any of them: whoever sets the store aside keeps that file, too.
TEST(StoreDamage, AFileOfAnotherStoreAmongItsOwnIsDamage) {
  FakeDisk disk, elsewhere;
  ModelledStore tested(disk, options());
  ASSERT_TRUE(tested.open(5).ok());
  tested.make(1);
  for (int round = 0; round < 100; ++round) {
    tested.append(1, Term{1}, 5000);
    tested.submit();
    ASSERT_TRUE(tested.settle());
  }
  tested.close();
  disk.end_process(1);
  StoreId other = test_store_id();
  other.bytes[0] ^= 1;
  Dice random(7);
  ASSERT_TRUE(Store::open(options(), elsewhere, random, other).ok());
  const std::string theirs = scan_journal(elsewhere, other)->files.front().path;
  const auto scan = scan_journal(disk, test_store_id());
  ASSERT_GT(scan->files_in_use, 1u);
  for (const ScannedFile& file : scan->files) {
    FakeDisk mixed = disk;
    mixed.put(file.path, elsewhere.bytes_of(theirs));
    const auto found = Store::open(options(), mixed, random, test_store_id());
    ASSERT_FALSE(found.ok());
    EXPECT_EQ(found.error().code, Code::kCorruption) << found.error().text;
    EXPECT_NE(found.error().text.find(file.path), std::string::npos);
  }
}

}  // namespace
}  // namespace strandlog::store
