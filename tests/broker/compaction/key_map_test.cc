// KeyMap against std::map, with far more keys than fit.
#include "broker/compaction/key_map.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/dice.h"

namespace strandlog::broker {
namespace {

TEST(KeyMap, KeysThatShareTheirHighBitsStayApart) {
  KeyMap keys(1 << 20, 10);
  EXPECT_EQ(keys.put({7, 1}, 0), std::nullopt);
  EXPECT_EQ(keys.put({7, 2}, 1), std::nullopt);
  EXPECT_EQ(keys.put({7, 1}, KeyMap::kMaxPosition), 0u);
  EXPECT_EQ(keys.put({7, 1}, 3), KeyMap::kMaxPosition);
  EXPECT_FALSE(keys.contains({7, 3}));
  EXPECT_FALSE(keys.has_next_range());
}

TEST(KeyMap, EveryKeyIsCompleteInExactlyOneRange) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Dice dice(seed);
    std::vector<KeyHash> hashes(5000);
    for (KeyHash& hash : hashes) hash = {dice.next(), static_cast<uint32_t>(dice.below(1 << 24))};
    KeyMap keys(4096 + dice.below(16'384), hashes.size());
    std::map<size_t, int> ranges_of;
    int ranges = 0;
    do {
      if (ranges++ > 0) keys.next_range();
      for (size_t i = 0; i < hashes.size(); ++i) ASSERT_EQ(keys.put(hashes[i], i), std::nullopt);
      for (size_t i = 0; i < hashes.size(); ++i) {
        if (!keys.contains(hashes[i])) continue;
        ++ranges_of[i];
        ASSERT_EQ(keys.put(hashes[i], 0), i) << "seed " << seed;
      }
    } while (keys.has_next_range());
    EXPECT_GT(ranges, 3);
    EXPECT_LT(ranges, 64);
    ASSERT_EQ(ranges_of.size(), hashes.size()) << "seed " << seed;
    for (const auto& [key, count] : ranges_of) ASSERT_EQ(count, 1) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strandlog::broker
