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

TEST(LoginLimiter, SuccessfulLoginsAreFree) {
  LoginLimiter limiter;
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(limiter.try_attempt({}, "a", "alice"));
    limiter.succeeded({}, "a", "alice");
  }
}

}  // namespace
}  // namespace strandlog::broker
