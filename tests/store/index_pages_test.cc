// The index that a segment ends with.
#include "store/segment/index_pages.h"

#include <gtest/gtest.h>

#include "store/pages.h"
#include "store/segment/segment_reads.h"
#include "tests/store/scan_segment.h"
#include "tests/store/segment_builder.h"

namespace strandlog::store {
namespace {

TEST(Pages, ThatCannotBeAllocatedAreALackOfMemory) {
  EXPECT_DEATH(Pages(uint64_t{1} << 60), "out of memory|allocation-size-too-big");
}

/// A segment of about 700 KiB that has ended.
struct Ended {
  Ended() {
    LogBuilder log(bench.group);
    log.add_many(230, 3000, 3);
    writer = bench.create();
    bench.write(*writer, log.all());
    writer->end();
    EXPECT_TRUE(bench.poll(*writer).empty());
    const std::vector<uint8_t> file = bench.disk.bytes_of(writer->file().path);
    const ByteRange place = index_pages(range());
    EXPECT_EQ(file.size(), place.position + place.bytes);
    pages.assign(file.begin() + static_cast<ptrdiff_t>(place.position), file.end());
  }
  const SegmentRange& range() const { return writer->written(); }
  Result<SegmentIndex> decode() const { return decode_index_pages(Uid{7}, range(), pages); }

  SegmentBench bench;
  std::unique_ptr<SegmentWriter> writer;
  std::vector<uint8_t> pages;
};

TEST(IndexPages, AreWhatAScanOfTheSegmentFinds) {
  Ended ended;
  const auto index = ended.decode();
  ASSERT_TRUE(index.ok()) << index.error().text;
  EXPECT_GE(index->points().size(), 10u);
  const auto scanned = scan_segment(ended.bench.disk, ended.writer->file());
  ASSERT_TRUE(scanned.ok()) << scanned.error().text;
  EXPECT_EQ(index->points(), scanned->points());
}

TEST(IndexPages, DetectDamageOfEveryByteThatCounts) {
  Ended ended;
  const size_t used = 64 + 32 * ended.decode().value().points().size();
  for (size_t bit = 0; bit < 8 * used; ++bit) {
    ended.pages[bit / 8] ^= static_cast<uint8_t>(1 << bit % 8);
    ASSERT_FALSE(ended.decode().ok()) << "bit " << bit;
    ended.pages[bit / 8] ^= static_cast<uint8_t>(1 << bit % 8);
  }
  for (size_t bytes : {size_t{0}, size_t{63}, size_t{64}, used - 1}) {
    const ByteView cut = ByteView(ended.pages).first(bytes);
    EXPECT_FALSE(decode_index_pages(Uid{7}, ended.range(), cut).ok()) << bytes;
  }
}

// A segment that was cut, or written again by a later life of its log, may still have old ones.
TEST(IndexPages, CountForOneEndOfOneSegmentAlone) {
  Ended ended;
  EXPECT_FALSE(decode_index_pages(Uid{8}, ended.range(), ended.pages).ok());
  SegmentRange other = ended.range();
  other.end.index = other.end.index.previous();
  EXPECT_FALSE(decode_index_pages(Uid{7}, other, ended.pages).ok());
  other = ended.range();
  other.end.chain ^= 1;
  EXPECT_FALSE(decode_index_pages(Uid{7}, other, ended.pages).ok());
}

// After a crash the same entries may be filed again with other pieces, and end at the same place.
TEST(IndexPages, OfAnEarlierLifeWithOtherPiecesDoNoHarm) {
  SegmentBench bench;
  LogBuilder log(bench.group);
  log.add_many(51, 3000);
  auto write = [&](std::vector<std::pair<size_t, size_t>> pieces) {
    auto writer = bench.create();
    for (auto [first, last] : pieces) bench.write(*writer, log.run(first, last));
    return writer;
  };
  auto before = write({{0, 49}, {50, 50}});
  before->end();
  ASSERT_TRUE(bench.poll(*before).empty());
  auto now = write({{0, 0}, {1, 45}, {46, 49}, {50, 50}});
  ASSERT_EQ(now->written(), before->written());
  ASSERT_NE(now->index().points(), before->index().points());

  SegmentReads reads(bench.disk);
  ASSERT_TRUE(reads.start({now->file(), nullptr, {Index{30}, Index{30}, 1}, 5, false}).ok());
  std::optional<SegmentReads::Finished> finished;
  for (int i = 0; i < 100 && !finished; ++i) {
    std::vector<DiskDone> done;
    bench.disk.poll(done);
    for (const DiskDone& one : done) finished = reads.on_done(one);
  }
  ASSERT_TRUE(finished.has_value());
  ASSERT_TRUE(finished->done.result.ok()) << finished->done.result.error().text;
  EXPECT_EQ(finished->done.result->first, Index{30});
  EXPECT_FALSE(finished->done.damaged);
}

TEST(IndexPages, AreDoneWithoutOnAFullDisk) {
  SegmentBench bench;
  LogBuilder log(bench.group);
  log.add_many(5, 3000);
  auto writer = bench.create();
  bench.write(*writer, log.all());
  bench.disk.set_capacity(bench.disk.bytes_of(writer->file().path).size());
  writer->end();
  EXPECT_TRUE(bench.poll(*writer).empty());
  EXPECT_TRUE(writer->idle());
  EXPECT_FALSE(writer->must_retry());
}

}  // namespace
}  // namespace strandlog::store
