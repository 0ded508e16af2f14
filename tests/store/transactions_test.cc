// TransactionTable: against a scan of the log, after truncation, and through its encoding.
#include "store/transactions.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"
#include "store/producers.h"
#include "tests/dice.h"

namespace strandlog::store {
namespace {

/// Entry N has offset N - 1.
class TransactionalLog {
 public:
  enum class Step { kBatch, kCommit, kAbort };

  ProducerTable table;

  void append(int64_t producer, Step step) {
    steps_.emplace_back(producer, step);
    EntryHeader header;
    header.kind = step == Step::kBatch ? EntryKind::kData : EntryKind::kMarker;
    header.record_count = 1;
    header.index = Index{size()};
    header.base_offset = Offset{size() - 1};
    BatchBuilder builder;
    CHECK(builder.add({}).ok());
    const ProducerStamp stamp{producer, 0, 0, BatchHeader::kTransactional};
    table.add(header, step == Step::kBatch
                          ? builder.build(Codec::kNone, stamp).value()
                          : Marker{producer, 0, size(), step == Step::kCommit}.encode(0));
  }
  void cut(uint64_t last) {
    steps_.resize(last);
    table.cut(Index{last});
  }
  uint64_t size() const { return steps_.size(); }
  /// The index of the producer's last marker, or 0.
  uint64_t last_marker(int64_t producer) const {
    uint64_t index = size();
    while (index > 0 &&
           (steps_[index - 1].first != producer || steps_[index - 1].second == Step::kBatch))
      --index;
    return index;
  }

  struct Scan {
    std::optional<uint64_t> first_open;
    std::vector<std::pair<uint64_t, uint64_t>> aborted;
  };
  Scan scan(uint64_t last) const {
    Scan found;
    std::map<int64_t, uint64_t> open;
    for (uint64_t offset = 0; offset < last; ++offset) {
      const auto [producer, step] = steps_[offset];
      if (step == Step::kAbort && open.contains(producer))
        found.aborted.emplace_back(open[producer], offset);
      if (step == Step::kBatch) {
        open.try_emplace(producer, offset);
      } else {
        open.erase(producer);
      }
    }
    for (const auto& [producer, first] : open)
      found.first_open = std::min(first, found.first_open.value_or(first));
    return found;
  }

 private:
  std::vector<std::pair<int64_t, Step>> steps_;
};

TEST(TransactionTable, AgreesWithAScanOfTheLog) {
  using enum TransactionalLog::Step;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Dice dice(seed);
    TransactionalLog log;
    uint64_t commit = 0;
    for (int step = 0; step < 200; ++step) {
      const int64_t producer = dice.between(1, 4);
      if (log.last_marker(producer) <= commit)
        log.append(producer, dice.pick<TransactionalLog::Step>({kBatch, kBatch, kCommit, kAbort}));
      if (dice.percent(20)) commit += dice.below(log.size() - commit + 1);
      if (dice.percent(10)) log.cut(commit + dice.below(log.size() - commit + 1));
      if (dice.percent(10)) log.table = ProducerTable::decode(log.table.encode()).value();

      const TransactionTable& table = log.table.transactions();
      const auto* undecided = table.first_undecided(Index{commit});
      ASSERT_EQ(undecided ? std::optional(undecided->first_offset.value) : std::nullopt,
                log.scan(commit).first_open)
          << "seed " << seed;
      const uint64_t begin = dice.below(log.size() + 1), end = begin + 1 + dice.below(20);
      auto expected = log.scan(log.size()).aborted;
      std::erase_if(expected, [&](auto one) { return one.second < begin || one.first >= end; });
      decltype(expected) listed;
      for (const auto& one : table.aborted_in(Offset{begin}, Offset{end}))
        listed.emplace_back(one.first_offset.value, one.marker_offset.value);
      ASSERT_EQ(listed, expected) << "seed " << seed;
    }
  }
}

TEST(TransactionTable, ATrimKeepsAnAbortedTransactionAsLongAsItsMarker) {
  using enum TransactionalLog::Step;
  TransactionalLog log;
  for (const auto step : {kBatch, kBatch, kAbort}) log.append(1, step);
  log.table.trim(Index{2});
  EXPECT_EQ(log.table.transactions().aborted_count(), 1u);
  log.table.trim(Index{3});
  EXPECT_EQ(log.table.transactions().aborted_count(), 0u);
  EXPECT_EQ(log.table.transactions().last_ended(1)->serial, 3u);
}

TEST(TransactionTable, ALimitForgetsTheOldestMarkers) {
  TransactionalLog log;
  for (const int64_t producer : {1, 2, 3, 1}) log.append(producer, TransactionalLog::Step::kCommit);
  log.table.limit_ended_transactions(2);
  EXPECT_EQ(log.table.transactions().ended_count(), 2u);
  EXPECT_EQ(log.table.transactions().last_ended(2), nullptr);
}

TEST(Marker, SurvivesItsEncoding) {
  for (const Marker marker :
       {Marker{0, 0, 0, false}, Marker{INT64_MAX, INT16_MAX, UINT64_MAX, true}})
    EXPECT_EQ(Marker::decode(marker.encode(1'700'000'000'000)), marker);
}

}  // namespace
}  // namespace strandlog::store
