// ProducerTable: what is found again, what comes next, and what is forgotten.
#include "store/producers.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"

namespace strandlog::store {
namespace {

using Verdict = ProducerTable::Verdict;

// A log that grows by batches of ten records.
class Log {
 public:
  ProducerTable table;

  void add(int64_t producer, int32_t first, int16_t epoch = 0) {
    BatchBuilder builder;
    for (int i = 0; i < 10; ++i) CHECK(builder.add({}).ok());
    EntryHeader header;
    header.index = last_ = last_.plus(1);
    header.base_offset = Offset{100 * last_.value};
    header.record_count = 10;
    header.append_time_ms = now_ms_;
    table.add(header, *builder.build(Codec::kNone, {producer, epoch, first}));
  }
  void pass_ms(int64_t ms) { now_ms_ += ms; }
  Index last() const { return last_; }
  Verdict judge(int64_t producer, int32_t first, int16_t epoch = 0) const {
    return table.judge({producer, epoch, first, 10}).verdict;
  }
  uint64_t offset_of(int64_t producer, int32_t first) const {
    auto judged = table.judge({producer, 0, first, 10});
    return judged.written ? judged.written->offset.value : 0;
  }

 private:
  Index last_;
  int64_t now_ms_ = 0;
};

TEST(ProducerTable, TellsBatchesThatItHasSeenFromThoseBeforeTheFirst) {
  Log log;
  for (int32_t first = 50; first < 1000; first += 10) log.add(1, first);
  EXPECT_EQ(log.judge(1, 50), Verdict::kWritten);
  EXPECT_FALSE(log.table.judge({1, 0, 50, 10}).is_assumed);
  EXPECT_TRUE(log.table.judge({1, 0, 40, 10}).is_assumed);
  log.add(1, 1100);
  log.table.forget_oldest(1, 1);
  EXPECT_TRUE(log.table.judge({1, 0, 1090, 10}).is_assumed);
}

TEST(ProducerTable, FindsWhatIsThereAndKnowsWhatComesNext) {
  Log log;
  EXPECT_EQ(log.judge(1, 0), Verdict::kFirst);
  EXPECT_EQ(log.judge(1, 10), Verdict::kUnknown);
  log.add(1, 0);
  log.add(2, 0);
  log.add(1, 10);

  EXPECT_EQ(log.judge(1, 20), Verdict::kNext);
  EXPECT_EQ(log.judge(1, 30), Verdict::kGap);
  EXPECT_EQ(log.offset_of(1, 0), 100u);
  EXPECT_EQ(log.offset_of(1, 10), 300u);
  EXPECT_EQ(log.offset_of(2, 0), 200u);
}

// A number was forged, or copied with the memory of a process.
TEST(ProducerTable, TellsAnotherBatchFromTheOneThatIsThere) {
  Log log;
  log.add(1, 0);
  ProducerBatch same{1, 0, 0, 10};
  same.crc = log.table.judge(same).written->crc;
  ProducerBatch other = same;
  ++other.crc;
  EXPECT_EQ(log.table.judge(same).verdict, Verdict::kWritten);
  EXPECT_EQ(log.table.judge(other).verdict, Verdict::kAnother);

  auto read_again = ProducerTable::decode(log.table.encode());
  ASSERT_TRUE(read_again.ok());
  EXPECT_EQ(read_again->judge(other).verdict, Verdict::kWritten) << "no disk tells";
}

TEST(ProducerTable, EndsAnEpochWithTheFirstBatchOfTheNext) {
  Log log;
  log.add(1, 0);
  EXPECT_EQ(log.judge(1, 10, 1), Verdict::kGap) << "its first batch is missing";
  EXPECT_EQ(log.judge(1, 0, 1), Verdict::kNext);
  log.add(1, 0, 1);
  EXPECT_EQ(log.judge(1, 10, 0), Verdict::kFenced);
}

TEST(ProducerTable, CountsFromTheHighestNumberOnFromZero) {
  Log log;
  log.add(1, 0x7ffffffa);
  EXPECT_EQ(log.judge(1, 4), Verdict::kNext);
  EXPECT_EQ(log.judge(1, 14), Verdict::kGap);
  log.add(1, 4);
  EXPECT_EQ(log.offset_of(1, 0x7ffffffa), 100u);
}

TEST(ProducerTable, GoesOnBehindWhatStaysWhenAWholeWindowIsCutOff) {
  Log log;
  log.add(1, 0);
  const Index acknowledged = log.last();
  for (size_t i = 1; i <= ProducerTable::kWindow; ++i) log.add(1, static_cast<int32_t>(10 * i));

  log.table.cut(acknowledged);

  EXPECT_EQ(log.judge(1, 10), Verdict::kNext);
  EXPECT_EQ(log.judge(1, 20), Verdict::kGap);
}

TEST(ProducerTable, StillKnowsThatABatchIsThereWhenItsPlaceIsForgotten) {
  Log log;
  for (int32_t i = 0; i < 200; ++i) log.add(1, 10 * i);
  EXPECT_EQ(log.judge(1, 0), Verdict::kWritten);
  EXPECT_EQ(log.offset_of(1, 0), ProducerTable::kForgotten.value);
  EXPECT_EQ(log.offset_of(1, 1990), 20'000u);
  EXPECT_EQ(log.judge(1, 1985), Verdict::kUnknown) << "no batch of its began there";
}

TEST(ProducerTable, ForgetsWhoIsIdleOnceTheLogHasGoneOn) {
  Log log;
  log.add(1, 0);
  log.add(1, 10);
  log.pass_ms(ProducerTable::kIdleMs + 60'000);
  log.add(2, 0);
  EXPECT_EQ(log.judge(1, 0), Verdict::kWritten);
  EXPECT_EQ(log.offset_of(1, 0), ProducerTable::kForgotten.value);

  log.pass_ms(ProducerTable::kForgottenMs + 60'000);
  log.add(2, 10);
  EXPECT_EQ(log.judge(1, 20), Verdict::kNext) << "it may be the clock that was wrong";
  for (uint64_t i = 2; i < ProducerTable::kForgottenEntries + 2; ++i) {
    log.add(2, static_cast<int32_t>(10 * i));
  }
  log.pass_ms(60'000);
  log.add(3, 0);
  EXPECT_EQ(log.judge(1, 20), Verdict::kUnknown);
  EXPECT_EQ(log.table.size(), 2u);
}

TEST(ProducerTable, RemembersAnIdleTransactionalProducer) {
  Log log;
  log.add(1, 0);
  EntryHeader marker;
  marker.kind = EntryKind::kMarker;
  log.table.add(marker, Marker{1, 0, 1, true}.encode(0));
  for (uint64_t i = 0; i < ProducerTable::kForgottenEntries; ++i)
    log.add(2, static_cast<int32_t>(10 * i));
  log.pass_ms(2 * ProducerTable::kForgottenMs);
  log.add(3, 0);
  EXPECT_EQ(log.judge(1, 10), Verdict::kNext);
}

TEST(ProducerTable, ForgetsWhoWroteLongestAgoWhenItIsCrowded) {
  Log log;
  const auto most = static_cast<int64_t>(ProducerTable::kMostProducers);
  for (int64_t id = 0; id < most; ++id) log.add(id, 0);
  EXPECT_EQ(log.judge(0, 10), Verdict::kNext);
  log.add(most, 0);
  EXPECT_EQ(log.judge(0, 10), Verdict::kUnknown);
  EXPECT_EQ(log.judge(most / 2, 10), Verdict::kNext);
  EXPECT_EQ(log.judge(most, 10), Verdict::kNext);

  for (int64_t id = most + 1; id < 100'000; ++id) log.add(id, 0);
  EXPECT_LE(log.table.size(), ProducerTable::kMostProducers);
}

TEST(ProducerTable, DoesNotTakeForNewWhoseRememberedBatchesAreAllCutOff) {
  Log log;
  log.add(1, 0);
  const Index committed = log.last();
  log.add(1, 10);
  log.add(2, 0);
  log.table.forget_oldest(2, 0);
  log.table.cut(committed);
  EXPECT_EQ(log.judge(1, 0), Verdict::kUnknown) << "its first batch is in the log";
  EXPECT_EQ(log.judge(2, 0), Verdict::kFirst);
}

// A late copy of what it wrote before its epoch rose must not pass for new.
TEST(ProducerTable, GoesBackToTheEpochBeforeWhenAllOfTheNextIsCutOff) {
  Log log;
  log.add(1, 0);
  const Index committed = log.last();
  log.add(1, 0, 1);
  log.table.cut(committed);
  EXPECT_EQ(log.judge(1, 0), Verdict::kUnknown);
  EXPECT_EQ(log.judge(1, 0, 1), Verdict::kNext);
}

TEST(ProducerTable, RemembersSoManyBatchesInAll) {
  Log log;
  for (int32_t i = 0; i < 60; ++i) {
    for (int64_t id = 0; id < 800; ++id) log.add(id, 10 * i);
  }
  size_t places = 0;
  for (int64_t id = 0; id < 800; ++id) {
    for (int32_t i = 0; i < 60; ++i) {
      ASSERT_EQ(log.judge(id, 10 * i), Verdict::kWritten);
      places += log.offset_of(id, 10 * i) != ProducerTable::kForgotten.value;
    }
  }
  EXPECT_LE(places, ProducerTable::kMostBatches);
}

TEST(ProducerTable, GivesWhoBeginsLaterWhatItsLogLacks) {
  Log log;
  for (int32_t i = 0; i < 5; ++i) log.add(1, 10 * i);
  ProducerTable offered = log.table.up_to(Index{3});

  auto taken = ProducerTable::decode(offered.encode());

  ASSERT_TRUE(taken.ok());
  EXPECT_EQ(*taken, offered);
  EXPECT_EQ(taken->judge({1, 0, 30, 10}).verdict, Verdict::kNext);
  EXPECT_EQ(taken->judge({1, 0, 20, 10}).written->index, Index{3});
}

TEST(ProducerTable, RefusesAnyTableThatIsCutShort) {
  Log log;
  log.add(1, 0);
  log.add(2, 0);
  const std::vector<uint8_t> whole = log.table.encode();
  for (size_t size = 0; size < whole.size(); ++size) {
    EXPECT_FALSE(ProducerTable::decode(ByteView(whole).first(size)).ok()) << size;
  }
}

}  // namespace
}  // namespace strandlog::store
