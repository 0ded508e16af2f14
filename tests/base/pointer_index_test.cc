// PointerIndex agrees with std::map through growth, collisions and shrinking.
#include "base/pointer_index.h"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <random>

namespace strandlog {
namespace {

TEST(PointerIndex, AgreesWithAMap) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    std::mt19937_64 random(seed);
    std::array<Uid, 200> keys;
    for (Uid& key : keys) key = Uid{random()};
    keys.front() = Uid{};
    PointerIndex<Uid, Uid> index;
    std::map<Uid, Uid*> expected;
    for (int step = 0; step < 4000; ++step) {
      const Uid key = keys.at(random() % keys.size());
      const bool is_growing = step / 1000 % 2 == 0;
      if (is_growing && random() % 4 != 0) {
        expected[key] = &keys.at(random() % keys.size());
        index.set(key, *expected[key]);
      } else {
        expected[key] = nullptr;
        index.erase(key);
      }
      for (const auto& [known, object] : expected) ASSERT_EQ(index.find(known), object) << seed;
    }
  }
}

}  // namespace
}  // namespace strandlog
