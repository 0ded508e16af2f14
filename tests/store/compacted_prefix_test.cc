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

}  // namespace
}  // namespace strandlog::store
