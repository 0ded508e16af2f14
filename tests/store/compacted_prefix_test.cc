// The trim entry that lists a compacted prefix.
#include "store/compacted_prefix.h"

#include <gtest/gtest.h>

#include "store/store.h"
#include "tests/dice.h"

namespace strandlog::store {
namespace {

TEST(CompactedPrefix, ATrimEntryWithoutOneHasTheBytesOfFormat1) {
  const LogStart start{Index{4}, Term{2}, Offset{9}, 7};
  EXPECT_EQ(encode_trim_entry(start, {}), encode_log_start(start));
}

TEST(CompactedPrefix, SurvivesItsEncodingAndRefusesEveryPartOfIt) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Dice dice(seed);
    LogStart start{Index{dice.below(1000)}, Term{1}, Offset{dice.below(uint64_t{1} << 50)}, 7};
    CompactedPrefix prefix{start.offset, {}, {{Index{dice.below(1000)}, dice.below(1000)}}};
    Index index = start.index;
    for (uint64_t parts = 1 + dice.below(8); parts > 0; --parts) {
      index = Index{index.value + 1 + dice.below(5)};
      start.offset = start.offset.plus(100 + dice.below(1 << 30));
      prefix.parts.push_back({index, start.offset, static_cast<uint32_t>(dice.next()),
                              static_cast<uint32_t>(dice.below(100)), dice.between(0, 1 << 30),
                              dice.between(-1, 1 << 30), dice.between(0, 1 << 30)});
    }
    if (seed % 2 == 1) {
      std::swap(prefix.parts.front().index, prefix.parts.back().index);
      prefix.parts.back().tombstones_ms = CompactedPrefix::kPendingTombstones;
      prefix.dirty_from = prefix.start;
      if (dice.percent(50)) prefix.pass = {index, start.offset.plus(dice.below(9))};
      if (dice.percent(50)) prefix.marked_end = start.offset.plus(1 + dice.below(9));
    }
    EXPECT_EQ(prefix.fits_format_7(), seed % 2 == 0);
    const auto body = encode_trim_entry(start, std::make_shared<const CompactedPrefix>(prefix));
    const WantedTrim trim = decode_trim_entry(index.plus(1), body).value();
    EXPECT_EQ(trim.start, start);
    EXPECT_EQ(*trim.prefix, prefix);
    EXPECT_EQ(prefix.find(prefix.start), 0u);
    EXPECT_EQ(prefix.find(prefix.parts.front().end), 1u);
    EXPECT_FALSE(decode_trim_entry(index, body).ok()) << "a part must precede the trim entry";
    for (size_t size = encode_log_start(start).size() + 1; size < body.size(); ++size)
      ASSERT_FALSE(decode_trim_entry(index.plus(1), ByteView(body).first(size)).ok());
  }
}

TEST(CompactedPrefix, KeepsTheBytesOfFormat7) {
  const CompactedPrefix prefix{
      Offset{1},
      {{Index{5}, Offset{4}, 90, 2, 6, 7, 0}, {Index{7}, Offset{9}, 80, 1, 3, 4, 5}},
      {{Index{2}, 8}}};
  const std::vector<uint8_t> bytes{1, 2, 5, 3, 90, 2, 6, 7, 0, 2, 5, 80, 1, 3, 4, 5, 1, 2, 8};
  EXPECT_EQ(prefix.encode(), bytes);
  EXPECT_EQ(CompactedPrefix::decode(bytes).value(), prefix);
}

}  // namespace
}  // namespace strandlog::store
