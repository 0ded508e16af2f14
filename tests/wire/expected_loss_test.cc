// The estimate of what a change of settings deletes.
#include "wire/settings/expected_loss.h"

#include <gtest/gtest.h>

namespace strandlog::wire {
namespace {

using RecordsAndBytes = std::pair<uint64_t, uint64_t>;

RecordsAndBytes loss_of(KeepRule before, KeepRule after) {
  ExpectedLoss loss{before, after};
  loss.add({.records = 100, .bytes = 1000, .recent_records = 70});
  loss.add({});
  return {loss.records, loss.bytes};
}

TEST(ExpectedLoss, IsTheLargerOfWhatAgeAndSizeTake) {
  EXPECT_EQ(loss_of({}, {.ms = 5}), RecordsAndBytes(30, 300));
  EXPECT_EQ(loss_of({}, {.bytes = 900}), RecordsAndBytes(10, 100));
  EXPECT_EQ(loss_of({}, {.ms = 5, .bytes = 900}), RecordsAndBytes(30, 300));
  EXPECT_EQ(loss_of({}, {.ms = 5, .bytes = 0}), RecordsAndBytes(100, 1000));
}

TEST(ExpectedLoss, IsNothingUnlessALimitFalls) {
  EXPECT_EQ(loss_of({.ms = 5, .bytes = 9}, {.ms = 5, .bytes = 9}), RecordsAndBytes());
  EXPECT_EQ(loss_of({.ms = 5, .bytes = 9}, {.ms = 6, .bytes = -1}), RecordsAndBytes());
  EXPECT_EQ(loss_of({}, {.bytes = 1000}), RecordsAndBytes());
}

TEST(ExpectedLoss, NotesACompactionThatSparesLess) {
  const KeepRule spares{.compacts = true, .compaction_lag_ms = 9, .tombstone_ms = 9};
  EXPECT_FALSE((ExpectedLoss{spares, spares}.starts_compaction()));
  EXPECT_TRUE((ExpectedLoss{spares, {.compacts = true, .tombstone_ms = 9}}.starts_compaction()));
  EXPECT_TRUE(
      (ExpectedLoss{spares, {.compacts = true, .compaction_lag_ms = 9}}.starts_compaction()));
  EXPECT_FALSE((ExpectedLoss{spares, {}}.starts_compaction()));
}

TEST(ExpectedLoss, HasNoCutoffBefore1970) {
  EXPECT_EQ((ExpectedLoss{{}, {.ms = 30}}.cutoff_ms(100)), 70);
  EXPECT_EQ((ExpectedLoss{{}, {.ms = INT64_MAX}}.cutoff_ms(100)), 0);
}

}  // namespace
}  // namespace strandlog::wire
