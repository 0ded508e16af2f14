// The index and the tail of keys, compared with a plain list of records.
#include "broker/keys/key_index.h"

#include <gtest/gtest.h>

#include "broker/keys/batch_cache.h"
#include "broker/keys/key_scan.h"
#include "store/state/memory_state_store.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

class IndexedLog {
 public:
  explicit IndexedLog(uint64_t seed) : dice_(seed) { start_over(); }

  void step() {
    const KeyHead& head = index_->head();
    if (dice_.percent(55)) {
      scan(head.end, head.end.plus(1 + dice_.below(dice_.percent(20) ? 3000 : 30)), true);
    } else if (head.has_stale_range() && dice_.percent(70)) {
      scan(head.stale_begin, std::min(head.stale_end, head.stale_begin.plus(1 + dice_.below(4000))),
           false);
    } else if (dice_.percent(60)) {
      merge();
    } else if (head.begin < head.end && dice_.percent(30)) {
      index_->drop_below(
          head.begin.plus(1 + dice_.below((head.end.value - head.begin.value) / 3 + 1)));
    } else if (dice_.percent(30)) {
      index_->set_prefix(head.prefix_version.plus(1), Offset{dice_.below(head.end.value + 1)});
    } else if (dice_.percent(50)) {
      ASSERT_TRUE(index_->save().ok());
    } else {
      store_.crash(dice_);
      index_ = KeyIndex::load(store_, rows_);
      if (!index_) start_over();
    }
  }

  void compare() {
    const KeyHead& head = index_->head();
    const std::string key = key_at(dice_.below(head.end.value + 10));
    const Offset from{dice_.below(head.end.value + 1)};
    const Offset to = dice_.percent(50) ? Offset{UINT64_MAX} : from.plus(1 + dice_.below(5000));
    std::vector<Offset> expected, found;
    std::optional<KeyHit> last;
    for (Offset at = head.begin; at < std::min(head.end, to); at = at.plus(1)) {
      if (key_at(at.value) != key) continue;
      last = {at, 0, is_tombstone(at.value)};
      if (at >= from && expected.size() < 700) expected.push_back(at);
    }
    ASSERT_EQ(find_last(rows_, head.runs, KeyName::of(key), to).value(), last);
    ASSERT_TRUE(find_all(rows_, head.runs, KeyName::of(key), from, to, 700, found).ok());
    ASSERT_EQ(found, expected);
  }

  void expect_no_other_rows() {
    while (index_->needs_save()) ASSERT_TRUE(index_->save().ok());
    size_t rows = 0;
    for (const KeyRun& run : index_->head().runs) rows += run.pages + 1;
    EXPECT_EQ(store_.scan(rows_.machine, "p", "", SIZE_MAX).value().rows.size(), rows);
  }

  static KeyedBatch batch_of(Offset base, Offset end) {
    BatchBuilder builder;
    for (uint64_t at = base.value; at < end.value; ++at) {
      const std::string key = key_at(at);
      const auto value = is_tombstone(at) ? std::nullopt : std::optional(ByteView());
      CHECK(builder.add({.key = view_of(key), .value = value}).ok());
    }
    const auto keys = RecordKeys::of(builder.build(Codec::kNone).value(), INT32_MAX).value();
    return {base, end, 0, {}, std::make_shared<const RecordKeys>(keys)};
  }

  /// Two of the keys fill many pages, and have the same hash.
  static std::string key_at(uint64_t offset) {
    static const std::array<std::string, 2> kColliding = [] {
      std::map<uint32_t, std::string> by_hash;
      for (Dice dice(1);;) {
        std::string key = std::to_string(dice.next());
        std::string other = std::exchange(by_hash[KeyName::of(key).hash], key);
        if (!other.empty()) return std::array{key, other};
      }
    }();
    Dice dice(offset);
    if (dice.percent(60)) return kColliding.at(dice.below(2));
    return dice.percent(2) ? std::string(dice.below(2) * 4096, 'x')
                           : std::to_string(dice.below(900));
  }

 private:
  static bool is_tombstone(uint64_t offset) { return offset % 7 == 0; }

  void start_over() { index_ = std::make_unique<KeyIndex>(store_, rows_, KeyHead{Uid{1}, {}}); }

  void scan(Offset begin, Offset end, bool extends) {
    SortedKeys sorted = SortedKeys::of({begin, end, {batch_of(begin, end)}}, {}, 0);
    KeyIndex::Draft draft(*index_);
    while (draft.store(sorted.pages, true).value()) {
    }
    if (dice_.percent(5)) return;  // its task was cancelled
    const auto run = draft.take(sorted.pages, begin, end, {});
    extends ? index_->extend(end, run, {}, {}) : index_->refresh(end, run);
  }

  void merge() {
    const KeyHead& head = index_->head();
    const auto [first, end] =
        choose_merge(head.runs, head.has_stale_range() ? head.stale_begin : Offset{});
    if (first == end) return;
    const auto chosen = std::span(head.runs).subspan(first, end - first);
    const std::vector<KeyRun> runs(chosen.begin(), chosen.end());
    RunMerge merging(rows_, runs);
    KeyIndex::Draft draft(*index_);
    for (bool has_more = true; has_more;) {
      has_more = merging.step(5000).value();
      ASSERT_FALSE(draft.store(merging.output(), !has_more).value());
      ASSERT_TRUE(index_->save().ok());
    }
    index_->replace(runs.front().id, runs.back().id,
                    draft.take(merging.output(), runs.front().begin, runs.back().end, {}));
  }

  Dice dice_;
  store::MemoryStateStore store_;
  const KeyRows rows_{std::make_shared<SharedStateReader>(store_), "keys-1"};
  std::unique_ptr<KeyIndex> index_;
};

TEST(KeyIndex, FindsWhatTheLogHasThroughMergesTrimsAndCrashes) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    IndexedLog log(seed);
    for (int step = 0; step < 120 && !testing::Test::HasFailure(); ++step) {
      log.step();
      log.compare();
    }
    log.expect_no_other_rows();
  }
}

TEST(KeyIndex, RunsAndRewritesGrowWithTheLogarithmOfItsSize) {
  std::vector<KeyRun> runs;
  uint64_t rewritten = 0;
  constexpr uint64_t kScans = 20'000, kScanBytes = 10'000;
  for (uint64_t scan = 0; scan < kScans; ++scan) {
    runs.push_back({.written_from = {}, .begin = {scan}, .end = {scan + 1}, .bytes = kScanBytes});
    const auto [first, end] = choose_merge(runs, {});
    for (size_t next = first + 1; next < end; ++next) runs[first].bytes += runs[next].bytes;
    if (first < end) rewritten += runs[first].bytes;
    if (first < end) runs.resize(first + 1);
    ASSERT_LE(runs.size(), 32U);
  }
  EXPECT_LE(rewritten, 6 * kScans * kScanBytes);
}

TEST(BatchCache, KeepsWhatIsRepeatedWithinItsLimit) {
  BatchCache cache;
  const auto batch =
      std::make_shared<const UnpackedBatch>(UnpackedBatch{{}, std::vector<uint8_t>(100'000)});
  for (uint64_t base = 0; base < 1000; ++base) {
    const BatchCache::Name name{Uid{1}, Offset{base}, 7};
    ASSERT_FALSE(cache.find(name).is_repeated);
    ASSERT_TRUE(cache.find(name).is_repeated);
    cache.keep(name, batch);
    ASSERT_EQ(cache.find(name).batch, batch);
    ASSERT_EQ(cache.find({Uid{1}, Offset{base}, 8}).batch, nullptr);
    ASSERT_LE(cache.memory_bytes(), BatchCache::kMaxBytes);
  }
  EXPECT_EQ(cache.find({Uid{1}, Offset{0}, 7}).batch, nullptr);
}

TEST(KeyTail, FindsTheNewestFirstWhileItGrowsAndShrinksAtBothEnds) {
  Dice dice(1);
  KeyTail tail;
  tail.restart({5000});
  for (int step = 0; step < 300; ++step) {
    const uint64_t count = 1 + dice.below(40);
    if (dice.percent(70)) {
      tail.append(IndexedLog::batch_of(tail.end(), tail.end().plus(count)));
    } else if (dice.percent(30)) {
      const Offset begin{tail.begin().value - count};
      tail.prepend(begin, {IndexedLog::batch_of(begin, tail.begin())});
    } else if (!tail.batches().empty()) {
      tail.drop_below(tail.batches().front().end);
    }
    const std::string key = IndexedLog::key_at(tail.end().value - count);
    std::vector<uint64_t> expected, found;
    for (uint64_t at = tail.end().value; at-- > tail.begin().value;) {
      if (IndexedLog::key_at(at) == key) expected.push_back(at);
    }
    tail.search(KeyName::of(key), [&](const KeyedBatch&, const KeyHit& hit) {
      found.push_back(hit.offset.value);
      return true;
    });
    ASSERT_EQ(found, expected) << step;
  }
}

}  // namespace
}  // namespace strandlog::broker
