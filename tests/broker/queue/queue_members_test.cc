// The batches of a worker that is too slow for its locks.
#include "broker/queue/queue_members.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

TEST(QueueMembers, ALateBatchHalvesTheLimitAndAQuickOneDoublesIt) {
  QueueMembers members;
  const QueueMembers::Key slow{1, "q"}, other{2, "q"};
  const auto batch = [&](int64_t takes_ms) {
    const uint32_t jobs = members.batch_limit(slow, 500);
    members.on_delivered(slow, {});
    members.on_acknowledged(slow, jobs, takes_ms > 1000, Time{}.plus_ms(takes_ms), 1000);
    return members.batch_limit(slow, 500);
  };

  EXPECT_EQ(batch(2400), 250U);
  EXPECT_EQ(batch(1200), 125U);
  EXPECT_EQ(batch(600), 125U);
  EXPECT_EQ(members.batch_limit(other, 500), 500U);
  EXPECT_EQ(batch(200), 250U);
  members.expire(Time{}.plus_ms(3'600'000));
  EXPECT_EQ(members.batch_limit(slow, 500), 500U);
}

}  // namespace
}  // namespace strandlog::broker
