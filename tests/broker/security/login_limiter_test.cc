// The limits on guessing passwords.
#include "broker/security/login_limiter.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

int guesses_allowed(LoginLimiter& limiter, Time now, const std::string& host, bool varies_user) {
  int allowed = 0;
  for (int i = 0; i < 1000; ++i)
    allowed += limiter.try_attempt(now, host, varies_user ? std::to_string(i) : "alice") ? 1 : 0;
  return allowed;
}

TEST(LoginLimiter, SlowsDownGuessesAndLocksNobodyElseOut) {
  LoginLimiter limiter;
  EXPECT_EQ(guesses_allowed(limiter, {}, "a", false), 10);
  EXPECT_EQ(guesses_allowed(limiter, Time{}.plus_ms(3000), "a", false), 3);
  EXPECT_TRUE(limiter.try_attempt(Time{}.plus_ms(3000), "b", "alice"));
  EXPECT_TRUE(limiter.try_attempt(Time{}.plus_ms(3000), "a", "bob"));
  EXPECT_EQ(guesses_allowed(limiter, Time{}.plus_ms(3000), "c", true), 100);
}

TEST(LoginLimiter, AUserWithoutAttemptsLeftGetsSlowOnesFromItsAddress) {
  LoginLimiter limiter;
  const int fast = guesses_allowed(limiter, {}, "a", false);
  int slow = 0;
  for (int i = 0; i < 1000; ++i) slow += limiter.try_slow_attempt({}, "a") ? 1 : 0;
  EXPECT_EQ(fast + slow, 100);
  EXPECT_TRUE(limiter.try_slow_attempt(Time{}.plus_ms(200), "a"));
}

TEST(LoginLimiter, SuccessfulLoginsAreFree) {
  LoginLimiter limiter;
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(limiter.try_attempt({}, "a", "alice"));
    limiter.succeeded({}, "a", "alice");
  }
}

}  // namespace
}  // namespace strandlog::broker
