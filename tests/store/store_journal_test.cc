// What happens to the files of the journal under a running store.
#include <gtest/gtest.h>

#include "store/format/journal_format.h"
#include "tests/store/filled_store.h"

namespace strandlog::store {
namespace {

std::vector<std::string> journal_paths(const FakeDisk& disk) {
  std::vector<std::string> paths = disk.files();
  std::erase_if(paths, [](const std::string& path) { return !path.ends_with(".jnl"); });
  return paths;
}

void expect_whole_after_a_start(FilledStore& f) {
  for (int i = 0; i < 1000; ++i) f.modelled.poll();
  f.modelled.close();
  const auto opened = f.modelled.open(4);
  ASSERT_TRUE(opened.ok()) << opened.error().text;
  EXPECT_TRUE(model_of(f.store()) == f.modelled.model);
}

TEST(StoreJournal, ThatIsRenewedNeedsNothingOfWhatItHeld) {
  FilledStore f(2);
  for (const std::string& path : journal_paths(f.disk)) {
    const uint64_t bytes = f.disk.bytes_of(path).size();
    for (uint64_t at = 2 * kPageBytes; at < bytes; at += kPageBytes) f.disk.flip(path, at);
  }
  f.store().renew_journal();
  expect_whole_after_a_start(f);
}

void trim_one_entry(FilledStore& f) {
  while (!f.store().may_trim()) f.modelled.poll();
  f.modelled.trim(1, f.store().replicas().at(Uid{1}).start.index.value + 1);
  f.modelled.submit();
  EXPECT_TRUE(f.modelled.settle());
}

/// Erases one page per step, for at most `max_steps`. Returns the steps that it took.
int erase_in_steps(FilledStore& f, int max_steps = 100'000) {
  int steps = 0;
  for (; steps < max_steps && f.store().erase_journal(kPageBytes); ++steps) {
    f.modelled.poll();
    EXPECT_TRUE(f.modelled.settle());
  }
  return steps;
}

TEST(StoreJournal, IsErasedOnlyWhereItWasWrittenSinceTheLastErasure) {
  FilledStore f;
  trim_one_entry(f);
  const int first = erase_in_steps(f);
  ASSERT_LT(first, 100'000);
  trim_one_entry(f);
  erase_in_steps(f);
  trim_one_entry(f);
  EXPECT_LT(erase_in_steps(f), first / 3);
  expect_whole_after_a_start(f);
}

TEST(StoreJournal, OpensWholeAfterAPowerCutAtAnyStepOfAnErasure) {
  FilledStore f;
  trim_one_entry(f);
  for (bool is_erasing = true; is_erasing;) {
    is_erasing = erase_in_steps(f, 1) == 1;
    FakeDisk disk = f.disk;
    disk.lose_unflushed();
    ModelledStore again(disk, tiny_files());
    ASSERT_TRUE(again.open(4).ok());
    ASSERT_TRUE(model_of(again.store()) == f.modelled.model);
  }
}

TEST(StoreJournal, WhoseFilesAreCutShortUnderItIsMadeAnew) {
  FilledStore f;
  for (int i = 0; i < 1000; ++i) f.modelled.poll();
  const std::vector<std::string> paths = journal_paths(f.disk);
  for (const std::string& path : paths) f.disk.put(path, {});
  EXPECT_EQ(f.store().find_deleted_journal_files().size(), paths.size());
  f.fill();
  expect_whole_after_a_start(f);
}

TEST(StoreJournal, IsMadeAnewWithItsDirectoryWhileAReplicaIsFaulty) {
  FilledStore f(2);
  for (int i = 0; i < 1000; ++i) f.modelled.poll();
  f.store().trim(Uid{1}, {Index{1}, Term{9}, Offset{4711}, 1});  // of another log
  for (const std::string& path : journal_paths(f.disk)) f.disk.erase(path);
  f.disk.erase("journal");
  f.store().find_deleted_journal_files();
  EXPECT_TRUE(f.store().lacks_journal());
  EXPECT_TRUE(f.store().room_for(100).ok());
  for (int i = 0; i < 1000; ++i) f.modelled.poll();
  EXPECT_FALSE(f.store().lacks_journal());
  f.modelled.close();
  ASSERT_TRUE(f.modelled.open(4).ok());
  EXPECT_EQ(f.store().replicas().at(Uid{2}).last, Index{2});
}

TEST(StoreJournal, WhoseFilesAreDeletedUnderItIsMadeAnew) {
  for (int rounds : {2, 60}) {
    FilledStore f(rounds);
    for (int i = 0; i < 1000; ++i) f.modelled.poll();
    const std::vector<std::string> paths = journal_paths(f.disk);
    EXPECT_TRUE(f.store().find_deleted_journal_files().empty());
    for (const std::string& path : paths) f.disk.erase(path);
    EXPECT_EQ(f.store().find_deleted_journal_files().size(), paths.size());
    EXPECT_TRUE(f.store().find_deleted_journal_files().empty()) << "told once";
    for (int round = 0; round < rounds; ++round) f.fill();
    expect_whole_after_a_start(f);
  }
}

TEST(StoreJournal, IsMadeAnewThoughAFileIsNeededBeforeAnybodyLooks) {
  FilledStore f(2);
  for (const std::string& path : journal_paths(f.disk)) f.disk.erase(path);
  f.disk.erase("journal");
  for (int round = 0; round < 60 && !f.modelled.failed; ++round) f.fill();
  ASSERT_FALSE(f.modelled.failed);
  f.store().find_deleted_journal_files();
  expect_whole_after_a_start(f);
}

// An image would make room of old rounds, which may hold a last copy of what a faulty replica had.
TEST(StoreJournal, NeedsNoImageForASpareFileThatIsDeleted) {
  FilledStore f(1);
  for (int i = 0; i < 1000; ++i) f.modelled.poll();
  const std::string spare = journal_paths(f.disk).back();
  ASSERT_FALSE(is_journal_header(ByteView(f.disk.bytes_of(spare)).first(kPageBytes)));
  const uint64_t images = f.store().figures().checkpoints;
  f.disk.erase(spare);
  EXPECT_EQ(f.store().find_deleted_journal_files(), std::vector{spare});
  for (int i = 0; i < 1000; ++i) f.modelled.poll();
  EXPECT_EQ(f.store().figures().checkpoints, images);
  expect_whole_after_a_start(f);
}

// As a stop does, which a failed write of a segment has overtaken.
TEST(StoreJournal, ThatHasFailedIsNotSealed) {
  FilledStore f(2);
  f.disk.fail(FakeDisk::Step::kWrite, 1, "partitions");
  f.store().renew_journal();
  for (int i = 0; i < 1000 && !f.modelled.failed; ++i) f.modelled.poll();
  ASSERT_TRUE(f.modelled.failed);
  f.modelled.append(1, Term{1}, 100);
  f.store().submit();
  f.store().seal();
  EXPECT_FALSE(f.store().writing());
}

}  // namespace
}  // namespace strandlog::store
