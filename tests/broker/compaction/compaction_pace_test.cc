// How long a pass of compaction rests.
#include "broker/compaction/compaction_pace.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

/// The milliseconds that a pass takes for 1,000 reads of 1 MB.
int64_t paced_pass_ms(int64_t bytes_per_second, int64_t read_ms, bool do_clients_write) {
  const CleanerConfig config{.bytes_per_second = bytes_per_second};
  CompactionPace pace(config);
  const Time start{1'000'000};
  Time now = start;
  for (int i = 0; i < 1000; ++i) {
    now = std::max(now, pace.resume_at());
    pace.on_work_begun(now);
    now = now.plus_ms(read_ms);
    pace.on_bytes(now, 1'000'000);
    pace.on_work_done(now, do_clients_write);
  }
  return (now.us - start.us) / 1000;
}

TEST(CompactionPace, TakesHalfOfAnyDiskWhileClientsWrite) {
  for (const int64_t read_ms : {1, 8, 50}) {
    const auto ms = static_cast<double>(paced_pass_ms(CleanerConfig::kAdaptiveRate, read_ms, true));
    EXPECT_NEAR(ms / static_cast<double>(read_ms), 2000, 20);
  }
}

TEST(CompactionPace, DoesNotRestOnAnIdleBrokerOrWithoutALimit) {
  EXPECT_EQ(paced_pass_ms(CleanerConfig::kAdaptiveRate, 1, false), 1000);
  EXPECT_EQ(paced_pass_ms(0, 1, true), 1000);
}

TEST(CompactionPace, KeepsToAConfiguredRateWhateverClientsDo) {
  for (const bool do_clients_write : {false, true})
    EXPECT_NEAR(static_cast<double>(paced_pass_ms(100'000'000, 8, do_clients_write)), 10'000, 20);
}

}  // namespace
}  // namespace strandlog::broker
