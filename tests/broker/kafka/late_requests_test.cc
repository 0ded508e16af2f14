// Which connection may end a producer's transaction.
#include "broker/kafka/late_requests.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class LateRequestsTest : public testing::Test {
 protected:
  LateRequests late_;
  const LateRequests::Sender sender_{3, "user", 7, 0, 26};
  const uint64_t old_ = late_.open_connection();
  const uint64_t new_ = late_.open_connection();
};

TEST_F(LateRequestsTest, AReplacedConnectionIsRefused) {
  EXPECT_TRUE(late_.admit(sender_, old_));
  EXPECT_TRUE(late_.admit(sender_, new_));
  late_.expect(sender_, old_);
  EXPECT_FALSE(late_.admit(sender_, old_));
  EXPECT_TRUE(late_.admit(sender_, new_));
  EXPECT_FALSE(late_.admit(sender_, old_));
}

TEST_F(LateRequestsTest, AClientThatRetriesOnItsOlderConnectionGoesOn) {
  EXPECT_TRUE(late_.admit(sender_, new_));
  EXPECT_FALSE(late_.admit(sender_, old_));
  EXPECT_TRUE(late_.admit(sender_, old_));
  EXPECT_TRUE(late_.admit(sender_, old_));
  EXPECT_FALSE(late_.admit(sender_, new_));
}

TEST_F(LateRequestsTest, ANewCoordinatorTrustsNoEarlierConnection) {
  EXPECT_TRUE(late_.admit(sender_, new_));
  late_.on_elected(sender_.coordinator_log + 1);
  EXPECT_TRUE(late_.admit(sender_, new_));
  late_.on_elected(sender_.coordinator_log);
  EXPECT_FALSE(late_.admit(sender_, new_));
  late_.on_elected(sender_.coordinator_log);
  late_.expect(sender_, old_);
  EXPECT_TRUE(late_.admit(sender_, old_));
}

TEST_F(LateRequestsTest, AForgottenProducerIsNotTrusted) {
  EXPECT_TRUE(late_.admit(sender_, new_));
  for (size_t i = 0; i < LateRequests::kMaxSenders; ++i)
    late_.expect({0, "other", static_cast<int64_t>(i)}, new_);
  EXPECT_FALSE(late_.admit(sender_, old_));
}

}  // namespace
}  // namespace strandlog::broker
