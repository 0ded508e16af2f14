// RestorePace: unbounded alone, steady beside clients, and never slower than they write.
#include "broker/replication/restore_pace.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

constexpr uint64_t kMiB = 1u << 20;

class Pace : public testing::Test {
 protected:
  /// Until the next append may leave behind one of so many bytes.
  int64_t rest_ms(uint64_t bytes) {
    pace_.sent(now_, bytes);
    const int64_t rest = (pace_.next().us - now_.us) / 1000;
    now_ = std::max(now_, pace_.next());
    return rest;
  }

  BrokerConfig config_ = [] {
    BrokerConfig config;
    config.restore_busy_bytes_per_second = 10 * kMiB;
    return config;
  }();
  Time now_{5'000'000};
  RestorePace pace_{config_};
};

TEST_F(Pace, RestsNeverWhileNobodyWrites) {
  EXPECT_FALSE(pace_.is_bounded(now_));
  EXPECT_LE(rest_ms(100 * kMiB), 0);
}

TEST_F(Pace, RestsBehindEachAppendWhileClientsWrite) {
  pace_.clients_wrote(now_, 0);
  EXPECT_TRUE(pace_.is_bounded(now_));
  EXPECT_EQ(rest_ms(kMiB), 100);
  EXPECT_EQ(rest_ms(2 * kMiB), 200);
}

TEST_F(Pace, GoesOnAsBeforeASecondOrTwoAfterTheLastRecord) {
  pace_.clients_wrote(now_, 0);
  EXPECT_TRUE(pace_.is_bounded(now_.plus_ms(1'000)));
  EXPECT_FALSE(pace_.is_bounded(now_.plus_ms(2'000)));
}

TEST_F(Pace, IsSeveralTimesThatOfTheClients) {
  for (int second = 0; second < 5; ++second) {
    pace_.clients_wrote(now_, 100 * kMiB);
    uint64_t sent = 0;
    for (const Time end = now_.plus_ms(1'000); now_ < end; sent += kMiB) rest_ms(kMiB);
    EXPECT_NEAR(static_cast<double>(sent / kMiB), 410, 2) << second;
  }
}

TEST_F(Pace, IsNeverFasterThanTheBoundForAllTimes) {
  config_.restore_bytes_per_second = 5 * kMiB;
  EXPECT_EQ(rest_ms(kMiB), 200);
  pace_.clients_wrote(now_, 100 * kMiB);
  EXPECT_EQ(rest_ms(kMiB), 200);
}

TEST_F(Pace, TakesNoNoticeOfClientsWhenToldSo) {
  config_.restore_busy_bytes_per_second = 0;
  pace_.clients_wrote(now_, kMiB);
  EXPECT_FALSE(pace_.is_bounded(now_));
}

}  // namespace
}  // namespace strandlog::broker
