// Headers of segments, which no reader looks at, are checked and written anew.
#include <gtest/gtest.h>

#include "store/format/segment_format.h"
#include "tests/store/filled_store.h"

namespace strandlog::store {
namespace {

/// The segments of a log, oldest first.
class SegmentHeaderMending : public testing::Test {
 protected:
  SegmentHeaderMending() {
    for (const std::string& path : f_.disk.files()) {
      if (path.starts_with(segment_directory(Uid{1}) + "/")) paths_.push_back(path);
    }
  }
  /// How many were written anew.
  size_t mend_at(Index read) {
    f_.store().mend_header(Uid{1}, read);
    std::vector<StoreEvent> events;
    for (int i = 0; i < 100; ++i) f_.store().poll(events);
    std::erase_if(events, [](auto& one) { return !std::holds_alternative<HeaderDamaged>(one); });
    in_vain_ +=
        std::erase_if(events, [](auto& one) { return !std::get<HeaderDamaged>(one).is_mended; });
    return events.size();
  }
  SegmentHeader header(size_t n) {
    return decode_segment_header(f_.disk.bytes_of(paths_[n])).value();
  }

  FilledStore f_;
  std::vector<std::string> paths_;
  size_t in_vain_ = 0;
};

TEST_F(SegmentHeaderMending, GivesEachSegmentTheBytesThatItHad) {
  for (size_t n = 0; n < paths_.size(); ++n) {
    const std::vector<uint8_t> whole = f_.disk.bytes_of(paths_[n]);
    const Index first = header(n).first;
    f_.disk.flip(paths_[n], n * 97 % kSegmentHeaderBytes);
    EXPECT_EQ(mend_at(first), 1u);
    EXPECT_EQ(f_.disk.bytes_of(paths_[n]), whole) << paths_[n];
  }
}

TEST_F(SegmentHeaderMending, WritesNothingWhereItIsWhole) {
  mend_at(Index{1});
  const uint64_t writes = f_.disk.figures().writes;
  EXPECT_EQ(mend_at(Index{1}), 0u);
  EXPECT_EQ(f_.disk.figures().writes, writes);
}

TEST_F(SegmentHeaderMending, LooksOnceASegment) {
  const uint64_t reads = f_.disk.figures().reads;
  for (Index at{1}; at < header(2).first; at = at.plus(1)) mend_at(at);
  EXPECT_EQ(f_.disk.figures().reads, reads + 2);
}

TEST_F(SegmentHeaderMending, SaysWhenTheDiskDoesNotKeepIt) {
  f_.disk.flip(paths_[0], 0);
  f_.disk.lead_astray(FakeDisk::Astray::kLost, 1, paths_[0]);
  EXPECT_EQ(mend_at(Index{1}), 0u);
  EXPECT_EQ(in_vain_, 1u);
}

TEST_F(SegmentHeaderMending, ComesWithEntriesThatWereLostWithIt) {
  const std::vector<uint8_t> whole = f_.disk.bytes_of(paths_[0]);
  f_.disk.flip(paths_[0], 0);
  f_.disk.flip(paths_[0], kSegmentHeaderBytes);
  ASSERT_TRUE(f_.store().mend(Uid{1}, f_.modelled.model.replicas[Uid{1}].entries[0]).ok());
  for (int i = 0; i < 100; ++i) f_.modelled.poll();
  EXPECT_EQ(f_.disk.bytes_of(paths_[0]), whole);
}

TEST_F(SegmentHeaderMending, WritesOverASectorThatCannotBeRead) {
  f_.disk.add_read_error(paths_[0], 0, 1);
  EXPECT_EQ(mend_at(Index{1}), 1u);
  EXPECT_EQ(mend_at(Index{1}), 0u);
}

TEST_F(SegmentHeaderMending, WritesOverTheHeaderOfAnotherSegment) {
  const std::vector<uint8_t> whole = f_.disk.bytes_of(paths_[0]);
  std::vector<uint8_t> astray = whole;
  encode_segment_header(header(1), MutableByteView(astray).first(kSegmentHeaderBytes));
  f_.disk.put(paths_[0], astray);
  EXPECT_EQ(mend_at(Index{1}), 1u);
  EXPECT_EQ(f_.disk.bytes_of(paths_[0]), whole);
}

// Once a write that went astray took a header and entries, and these were trimmed: nobody looked.
TEST_F(SegmentHeaderMending, NeedsNothingOfEntriesThatWereTrimmed) {
  SegmentHeader expected = header(1);
  ASSERT_GT(header(2).first, expected.first.plus(1));
  for (int i = 0; i < 1000 && !f_.store().may_trim(); ++i) f_.modelled.poll();
  f_.modelled.trim(1, expected.first.value);
  f_.disk.flip(paths_[1], 0);

  EXPECT_EQ(mend_at(expected.first.plus(1)), 1u);
  expected.chain_before = 0;
  EXPECT_EQ(header(1), expected);
}

}  // namespace
}  // namespace strandlog::store
