// The spellings of a not-before time.
#include "broker/queue/not_before.h"

#include <gtest/gtest.h>

#include "tests/dice.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {
namespace {

TEST(NotBefore, ReadsOrdinarySpellings) {
  for (const char* text :
       {"1798761600000", "1798761599999.25", " 1798761600000\r", "1.7987616E12", "1798761600",
        "2027-01-01T00:00:00Z", "2027-01-01 01:00:00.000+01:00", "20261231T190000-0500"})
    EXPECT_EQ(parse_not_before(text), 1'798'761'600'000) << text;
  for (const char* text : {"", "0", "0.0", "1969-01-01T00:00:00Z"})
    EXPECT_EQ(parse_not_before(text), 0) << text;
}

TEST(NotBefore, GuessesNothing) {
  for (const char* text : {"tomorrow", "2027-01-01", "2027-01-01T00:00:00", "2027-02-30T00:00:00Z",
                           "1798761600000000", "nan", "inf", "1798761600000ms", "\x01\xa2\xce\x8b"})
    EXPECT_FALSE(parse_not_before(text)) << text;
}

TEST(NotBefore, ADelayIsNoTime) {
  for (const char* text : {"60000", "1", "-5", "0.5", "86400000", "978307199999", "999999999"})
    EXPECT_FALSE(parse_not_before(text)) << text;
  EXPECT_EQ(parse_not_before("978307200000"), 978'307'200'000);
}

TEST(PriorityHeader, IsOneDigitOrNothing) {
  EXPECT_EQ(wire::parse_priority("3"), 3);
  EXPECT_EQ(wire::parse_priority(" 0\r\n"), 0);
  EXPECT_EQ(wire::parse_priority(""), 1);
  for (const char* text : {"4", "-1", "high", "1 2", "10", "1.0", "\x03"})
    EXPECT_FALSE(wire::parse_priority(text)) << text;
}

TEST(NotBefore, NoFractionMakesAJobEarly) {
  Dice dice(1);
  for (int i = 0; i < 10'000; ++i) {
    const int64_t ms = dice.between(1'000'000'000'000, 9'000'000'000'000);
    ASSERT_EQ(parse_not_before(std::to_string(ms)), ms);
    ASSERT_EQ(parse_not_before(std::to_string(ms) + "." + std::to_string(dice.between(1, 99))),
              ms + 1);
  }
}

}  // namespace
}  // namespace strandlog::broker
