// TimeLookups and TimeIndex: exact answers for unordered timestamps, with and without the index.
#include "broker/partition/time_lookups.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"
#include "store/state/memory_state_store.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class TimeLookupsTest : public BrokerOne {
 protected:
  using Found = std::pair<uint64_t, std::optional<int64_t>>;

  /// 30 batches of 4 records with seeded timestamps. The older ones are only on disk.
  TimeLookupsTest() : BrokerOne(small_segments()) {
    create_topic({spec_.group});
    elect();
    for (int batch = 0; batch < 30; ++batch) {
      BatchBuilder builder;
      for (int i = 0; i < 4; ++i) {
        times_.push_back(int64_t{batch} * 10 + dice_.between(0, 100));
        CHECK(builder.add({.timestamp_ms = times_.back(), .value = view_of(std::string(900, 'x'))})
                  .ok());
      }
      CHECK(replicas_
                .propose(replica(), EntryKind::kData, 4,
                         *builder.build(batch % 2 ? Codec::kLz4 : Codec::kNone), 0)
                .ok());
      follow();
    }
    for (int i = 0; i < 10; ++i) poll();
  }
  Found look_up(TimeIndex& index, int64_t timestamp_ms) {
    TimeLookups lookups(config_, turn_, replicas_, locator_, partition_log_, index);
    lookups.handle(client(1), {{{partition(0), timestamp_ms}}}, 1000);
    for (int i = 0; i < 1000 && responder_.answers.empty(); ++i) {
      lookups.run();
      poll();
      for (const auto& done : std::exchange(reads_, {})) lookups.on_read(done);
    }
    const auto item = std::get<wire::OffsetsForTimesAnswer>(answers().at(0).body).items.at(0);
    EXPECT_FALSE(item.error);
    return {item.offset.value, item.timestamp_ms};
  }
  Found expected(size_t start, int64_t timestamp_ms) const {
    for (size_t i = start; i < times_.size(); ++i) {
      if (times_[i] >= timestamp_ms) return {i, times_[i]};
    }
    return {times_.size(), std::nullopt};
  }

  std::vector<int64_t> times_;
  store::MemoryStateStore state_;
  TimeIndex index_{turn_, *store_, state_, replicas_};
};

TEST_F(TimeLookupsTest, FindsTheFirstRecordAtOrAfterEachTime) {
  for (const size_t start : std::vector<size_t>{0, 41, 118, 120}) {
    replica().deleted_below = Offset{start};
    for (int64_t ms = 0; ms < 420; ms += 7)
      ASSERT_EQ(look_up(index_, ms), expected(start, ms)) << start << " " << ms;
    const auto highest =
        std::max_element(times_.begin() + static_cast<ptrdiff_t>(start), times_.end());
    EXPECT_EQ(look_up(index_, wire::kMaxTimestamp),
              expected(start, highest == times_.end() ? 0 : *highest));
  }
}

TEST_F(TimeLookupsTest, ASavedIndexSparesTheReadsAfterARestart) {
  const uint64_t at_first = store_->figures().disk_reads;
  look_up(index_, 1000);
  const uint64_t after_scan = store_->figures().disk_reads;
  ASSERT_GT(after_scan, at_first);
  index_.tick();

  TimeIndex restarted(turn_, *store_, state_, replicas_);

  EXPECT_EQ(look_up(restarted, 1000), expected(0, 1000));
  EXPECT_EQ(store_->figures().disk_reads, after_scan);
}

}  // namespace
}  // namespace strandlog::broker
