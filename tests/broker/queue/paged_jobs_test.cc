// Pages of jobs against a model with one row per offset, and the entries that store them.
#include <gtest/gtest.h>

#include "store/state/memory_state_store.h"
#include "tests/broker/queue/stored_log.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

constexpr auto kWaitingRow = DeliveryRange::Status::kRetry;
constexpr QueueSizes kSmallPages{.page_rows = 8, .inline_bytes = 20, .entry_bytes = 100};

DeliveryRange random_row(Dice& dice, uint64_t offsets) {
  const Offset begin{dice.below(offsets)};
  DeliveryRange row{begin, begin.plus(1), kWaitingRow, static_cast<uint16_t>(dice.below(2))};
  if (dice.percent(30)) row.retry_at_ms = dice.between(1, 100);
  row.priority = static_cast<uint8_t>(dice.below(2));
  if (dice.percent(50)) {
    row.key = 1 + dice.below(6);
  } else {
    row.end = begin.plus(1 + dice.below(dice.percent(90) ? 2 : 40));
  }
  return row;
}

class PagedJobsModel {
 public:
  explicit PagedJobsModel(uint64_t seed) : dice_(seed) { jobs_.use_cache(&cache_, 8); }

  void step() {
    const DeliveryRange row = random_row(dice_, 300);
    const bool puts = dice_.percent(65);
    const uint64_t erased = std::erase_if(
        model_, [&](const auto& one) { return row.begin <= one.first && one.first < row.end; });
    for (Offset at = row.begin; puts && at < row.end; at = at.plus(1))
      model_[at] = row.part(at, at.plus(1));
    if (puts) jobs_.put(row);
    if (!puts) {
      ASSERT_EQ(jobs_.erase({row.begin, row.end}), erased);
    }
    ASSERT_TRUE(cache_.spill().ok());
    const auto changes = decode_rows(encode_rows(jobs_.changes()));
    ASSERT_EQ(changes, jobs_.changes());
    for (const DeliveryRange& change : *changes) replayed_.apply(change);
    jobs_.forget_changes();
    ASSERT_EQ(jobs_.find_broken_invariant(true), std::nullopt);
    expect_rows();
    expect_searches();
  }

 private:
  void expect_rows() const {
    std::map<Offset, DeliveryRange> rows = single_rows(jobs_);
    ASSERT_EQ(rows, single_rows(replayed_));
    for (auto& [offset, row] : rows) row.is_behind = false;
    ASSERT_EQ(rows, model_);
  }
  void expect_searches() {
    const uint64_t key = 1 + dice_.below(6);
    const auto first =
        std::ranges::find(model_, key, [](const auto& one) { return one.second.key; });
    ASSERT_EQ(jobs_.first_of(key).has_value(), first != model_.end());
    if (first != model_.end()) {
      ASSERT_EQ(jobs_.first_of(key)->begin, first->first);
    }
    const int64_t now_ms = dice_.between(0, 100);
    const Offset from{dice_.below(300)};
    jobs_.set_time(now_ms);
    const auto due = std::find_if(model_.lower_bound(from), model_.end(), [&](const auto& one) {
      return one.second.priority == 1 && one.second.retry_at_ms <= now_ms &&
             !jobs_.find(one.first)->is_behind;
    });
    const auto found = jobs_.next_due(1, from, [](uint64_t) { return false; });
    ASSERT_EQ(found ? found->begin : Offset{999}, due != model_.end() ? due->first : Offset{999});
    ASSERT_EQ(jobs_.count({from, {999}}), std::distance(model_.lower_bound(from), model_.end()));
  }

  Dice dice_;
  store::MemoryStateStore store_;
  PageCache cache_{store_, 1, 30};
  PagedJobs jobs_, replayed_;
  std::map<Offset, DeliveryRange> model_;
};

TEST(PagedJobs, AgreesWithAModel) {
  for (uint64_t seed = 0; seed < 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    PagedJobsModel model(seed);
    for (int step = 0; step < 500 && !HasFailure(); ++step) model.step();
  }
}

TEST(PagedJobs, AScatteredRetryTakesAboutOneByteAndSparsePagesAreJoined) {
  PagedJobs jobs;
  for (uint64_t at = 0; at < 200'000; at += 2)
    jobs.put({{at}, {at + 1}, kWaitingRow, 1, 1'800'000'000'000});
  EXPECT_LT(jobs.unwritten_bytes(), 110'000U);

  for (uint64_t at = 0; at < 200'000; at += 1000) jobs.erase({{at + 1}, {at + 1000}});

  EXPECT_EQ(jobs.jobs(), 200U);
  EXPECT_LE(jobs.pages(), 4U);
}

TEST(PageCache, AFailedReadIsRememberedAndEndsTheUseOfTheStore) {
  store::MemoryStateStore store;
  PageCache cache(store, 1, 0);
  {
    const PageCache::Page page(&cache, Bytes::copy("rows"));
    ASSERT_TRUE(cache.spill().ok());
    EXPECT_EQ(page.read().text(), "rows");
    const PageCache of_next_process(store, 2, 0);
    EXPECT_TRUE(page.read().empty());
    EXPECT_EQ(cache.failure().value_or(Error{}).code, Code::kCorruption);
  }
  cache.recover();
  const PageCache::Page page(&cache, Bytes::copy("more"));

  ASSERT_TRUE(cache.spill().ok());

  EXPECT_TRUE(store.machines()->empty());
  EXPECT_EQ(page.read().text(), "more");
}

DeliveryState scattered_state(uint64_t jobs) {
  DeliveryState state(Offset{3 * jobs});
  state.use_cache(nullptr, kSmallPages.page_rows);
  state.is_extended = state.is_paged = true;
  for (uint64_t at = 0; at < 3 * jobs; at += 3) {
    state.waiting.put({{at}, {at + 1}, kWaitingRow, 1});
    state.dead_jobs.put({{at + 1}, {at + 2}, kWaitingRow});
  }
  return state;
}

TEST(PageEntries, ASnapshotWritesOnlyThePagesThatHaveChanged) {
  DeliveryState state = scattered_state(1000);
  StoredLog log(kSmallPages);
  log.snapshot(state);
  const uint64_t written = log.page_bytes();
  for (const uint64_t at : {0U, 900U, 2400U}) state.waiting.erase({{at}, {at + 1}});

  log.snapshot(state);

  EXPECT_LT(log.page_bytes() - written, 60U);
  EXPECT_EQ(single_rows(log.load().waiting), single_rows(state.waiting));
}

TEST(PageEntries, OldEntriesThatAreMostlyUnusedAreGivenUp) {
  Dice dice(1);
  DeliveryState state = scattered_state(500);
  StoredLog log(kSmallPages);
  log.snapshot(state);
  const uint64_t whole = log.page_bytes();
  for (int snapshots = 0; snapshots < 300; ++snapshots) {
    for (int i = 0; i < 5; ++i) state.waiting.put(random_row(dice, 1500));
    log.snapshot(state);
  }

  const DeliveryState loaded = log.load();

  EXPECT_LT(log.loaded_bytes(), 5 * std::max(whole, export_delivery(state).size()));
  EXPECT_EQ(single_rows(loaded.waiting), single_rows(state.waiting));
}

TEST(PageEntries, ALostPageRepeatsJobsAndSkipsNone) {
  DeliveryState state = scattered_state(100);
  for (uint64_t lost = 1; lost <= 4; ++lost) {
    DeliveryState copy = state;
    StoredLog log(kSmallPages);
    log.snapshot(copy);
    log.lose(Index{lost});

    const DeliveryState loaded = log.load();

    EXPECT_GT(loaded.waiting.jobs() + loaded.dead_jobs.jobs(), 200U);
    EXPECT_TRUE(loaded.facts.is_mixed);
    for (const PagedPart part : {kPagedWaiting, kPagedDead}) {
      for (const auto& [offset, row] : single_rows(state.paged(part)))
        ASSERT_TRUE(loaded.paged(part).find(offset)) << offset.value;
    }
  }
}

TEST(PageEntries, ALostPageLeavesThoseOfLaterEntriesAsTheyAre) {
  DeliveryState state = scattered_state(100);
  StoredLog log(kSmallPages);
  log.snapshot(state);
  const Offset first = state.waiting.first();
  state.waiting.erase({first, first.plus(1)});
  state.waiting.forget_entries([](Index entry) { return entry == Index{1}; });
  log.snapshot(state);
  const StoredPage intact = state.waiting.directory(false).front();
  ASSERT_GT(intact.entry, Index{2});
  log.lose(Index{2});

  const DeliveryState loaded = log.load();

  ASSERT_TRUE(loaded.facts.is_mixed);
  EXPECT_EQ(loaded.waiting.within({intact.begin, intact.end}),
            state.waiting.within({intact.begin, intact.end}));
}

TEST(PageEntries, ALinksCopyWritesOnlyThePagesThatDiffer) {
  DeliveryState source = scattered_state(1000),
                copy = import_delivery(export_delivery(source)).value();
  StoredLog log(kSmallPages);
  log.snapshot(copy);
  source.waiting.erase({{900}, {901}});
  DeliveryState next = import_delivery(export_delivery(source)).value();

  for (size_t part = 0; part < kPagedParts; ++part) next.paged(part).share_pages(copy.paged(part));

  EXPECT_LT(next.waiting.unwritten_bytes() + next.dead_jobs.unwritten_bytes(), 60U);
  log.snapshot(next);
  EXPECT_EQ(single_rows(log.load().waiting), single_rows(source.waiting));
}

}  // namespace
}  // namespace strandlog::broker
