// The locks of jobs that wait for the next poll().
#include "client/queue/held_jobs.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"

namespace strandlog::client {
namespace {

constexpr int64_t kHeldLockMs = 3000;

HeldJobs one_waiting_job() {
  BatchBuilder builder;
  EXPECT_TRUE(builder.add({}).ok());
  Job blank;
  blank.lock_timeout = milliseconds(kHeldLockMs);
  HeldJobs jobs;
  jobs.add({}, builder.build(Codec::kNone).value(), {wire::AcquiredRange{}}, blank);
  return jobs;
}

TEST(HeldJobs, AWaitingJobIsRenewedBeyondItsLockTimeout) {
  HeldJobs jobs = one_waiting_job();
  Time now;
  for (int round = 0; round < 10; ++round) {
    ASSERT_LT(jobs.next_renewal(), now.plus_ms(kHeldLockMs / 2));
    now = jobs.next_renewal();
    EXPECT_EQ(jobs.renew(now).size(), 1U);
  }
  Acknowledgements renewals;
  EXPECT_EQ(jobs.take(now.plus_ms(500), 1, renewals).size(), 1U);
  EXPECT_EQ(renewals.size(), 1U);  // the worker gets the whole timeout
}

TEST(HeldJobs, AJobWhoseLockEndedDuringAPauseIsDropped) {
  HeldJobs jobs = one_waiting_job();
  Acknowledgements renewals;
  EXPECT_TRUE(jobs.take(Time{}.plus_ms(kHeldLockMs), 1, renewals).empty());
}

}  // namespace
}  // namespace strandlog::client
