// RecordCounts against a model, in a log with markers and the gaps of forced recoveries.
#include "broker/partition/record_counts.h"

#include <gtest/gtest.h>

#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class RecordCountsTest : public BrokerOne {
 protected:
  RecordCountsTest() : BrokerOne(small_segments()) {
    create_topic({spec_.group});
    elect();
  }
  void append(EntryKind kind, uint32_t offsets, const std::vector<uint8_t>& body) {
    const Offset first = replicas_.propose(replica(), kind, offsets, body, 0).value().base_offset;
    for (uint32_t i = 0; kind == EntryKind::kData && i < offsets; ++i)
      records_.push_back(first.plus(i));
    follow();
  }
  void fill(bool has_transactions) {
    BatchBuilder builder;
    for (int i = 0; i < 3; ++i) CHECK(builder.add({.value = view_of(std::string(900, 'x'))}).ok());
    for (uint64_t serial = 1; serial <= 30; ++serial) {
      append(EntryKind::kData, 3, *builder.build(Codec::kNone));
      if (has_transactions) append(EntryKind::kMarker, 1, Marker{7, 0, serial, true}.encode(0));
      if (serial % 12 == 0) append(EntryKind::kLossMarker, 1'999'999'000, {});
    }
  }
  /// Each count begins once with an empty index, and once with what the earlier ones have left.
  void expect_exact_counts() {
    store::MemoryStateStore state;
    TimeIndex kept(turn_, *store_, state, replicas_);
    for (size_t i = 0; i < records_.size(); ++i) {
      TimeIndex empty(turn_, *store_, state, replicas_);
      for (TimeIndex* index : {&empty, &kept})
        ASSERT_EQ(count(*index, records_[i].plus(1)), records_.size() - i - 1) << i;
    }
    EXPECT_EQ(count(kept, {}), records_.size());
  }
  uint64_t count(TimeIndex& index, Offset from) { return ask(index, {partition(0), from}).records; }
  wire::CountRecordsAnswer::Item ask(TimeIndex& index,
                                     const wire::CountRecordsRequest::Item& item) {
    RecordCounts counts(turn_, replicas_, locator_, partition_log_, index);
    counts.handle(client(1), {{item}}, 1000);
    for (int i = 0; i < 1000 && responder_.answers.empty(); ++i) {
      counts.run();
      poll();
      for (const auto& done : std::exchange(reads_, {})) {
        partition_log_.on_read(done);
        counts.on_read(done);
      }
    }
    return std::get<wire::CountRecordsAnswer>(answers().at(0).body).items.at(0);
  }

  std::vector<Offset> records_;
};

TEST_F(RecordCountsTest, LeavesOutTheGapsOfForcedRecoveries) {
  fill(false);
  expect_exact_counts();
}

TEST_F(RecordCountsTest, ACountMayBeginAtTheEndOfAGap) {
  fill(false);
  store::MemoryStateStore state;
  TimeIndex index(turn_, *store_, state, replicas_);
  EXPECT_EQ(count(index, records_[72].previous()), records_.size() - 72);
}

TEST_F(RecordCountsTest, LeavesOutTransactionMarkers) {
  fill(true);
  expect_exact_counts();
}

TEST_F(RecordCountsTest, FindsTheAgeOfTheFirstRecordAndNotThatOfAMarkerBeforeIt) {
  turn_.wall_ms = 1'000'000;
  BatchBuilder builder;
  ASSERT_TRUE(builder.add({.value = view_of("x")}).ok());
  const auto batch = *builder.build(Codec::kNone);
  const auto append_at = [&](int64_t ms, EntryKind kind, const std::vector<uint8_t>& body) {
    ASSERT_TRUE(replicas_.propose(replica(), kind, 1, body, ms).ok());
    follow();
  };
  append_at(100'000, EntryKind::kData, batch);
  append_at(200'000, EntryKind::kMarker, Marker{7, 0, 1, true}.encode(0));
  append_at(900'000, EntryKind::kData, batch);
  store::MemoryStateStore state;
  TimeIndex index(turn_, *store_, state, replicas_);
  const auto age_from = [&](uint64_t offset) {
    return ask(index, {partition(0), Offset{offset}, 0, true}).age_ms;
  };

  EXPECT_EQ(age_from(0), 900'000u);
  EXPECT_EQ(age_from(1), 100'000u);
  EXPECT_EQ(age_from(3), 0u);
  EXPECT_EQ(ask(index, {partition(0), Offset{0}}).age_ms, 0u);
}

}  // namespace
}  // namespace strandlog::broker
