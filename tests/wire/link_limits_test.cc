// The pure rules of a link: its address, when it is dead, and when it holds too much.
#include <gtest/gtest.h>

#include "tests/dice.h"
#include "wire/host_address.h"
#include "wire/inbound_limits.h"
#include "wire/link_liveness.h"

namespace strandlog::wire {
namespace {

constexpr uint64_t kMiB = 1U << 20;

TEST(HostAddress, AcceptsOneHostAndPortAndNothingElse) {
  for (const char* valid : {"a.example:1", "127.0.0.1:7400", "[::1]:65535", "*:0", "my_host:80"}) {
    ASSERT_TRUE(parse_host_port(valid).ok()) << valid;
    EXPECT_EQ(parse_host_port(valid)->text(), valid);
  }
  for (const char* invalid : {"", "a", ":1", "a:", "a:65536", "a:-1", "a:1,b:2", "a:1;b:2", "::1:7",
                              "PLAINTEXT://a:1", "[a]:1", "a\n:1"}) {
    EXPECT_FALSE(parse_host_port(invalid).ok()) << invalid;
  }
}

TEST(HostAddress, WhatItAcceptsHasNoSeparatorAndParsesAgainToTheSame) {
  const std::vector<std::string> parts = {"a", "1", ".", ":", "[", "]", "::1", ",", ";", "/", "80"};
  Dice dice(1);
  size_t accepted = 0;
  for (int i = 0; i < 100'000; ++i) {
    std::string text;
    for (uint64_t left = 1 + dice.below(6); left > 0; --left) text += dice.pick(parts);
    const auto parsed = parse_host_port(text);
    if (!parsed.ok()) continue;
    ++accepted;
    ASSERT_EQ(parsed->host.find_first_of(",;/"), std::string::npos) << text;
    ASSERT_EQ(parse_host_port(parsed->text())->text(), parsed->text());
  }
  EXPECT_GT(accepted, 100U);
}

/// Seconds until the link counts as dead; `step` advances its counters by one second.
template <class Step>
int seconds_alive(const Step& step) {
  LinkLiveness liveness;
  TcpCounters counters;
  int seconds = 0;
  for (; seconds < 1000 && liveness.is_alive(counters); ++seconds) step(counters);
  return seconds;
}

TEST(LinkLiveness, ASlowLinkStaysUpAndOneThatSwallowsEverythingDoesNot) {
  EXPECT_EQ(seconds_alive([](TcpCounters& c) { c.bytes_read += 5; }), 1000);
  EXPECT_EQ(seconds_alive([](TcpCounters& c) { c = {0, c.bytes_acked + 1000, kMiB}; }), 1000);
  EXPECT_LE(seconds_alive([](TcpCounters& c) { c.bytes_not_sent = kMiB; }), 6);
  EXPECT_LE(seconds_alive([](TcpCounters& c) { c.bytes_acked += 1000; }), 6);
  EXPECT_LE(seconds_alive([](TcpCounters& c) { c.bytes_acked += kMiB; }), 38);
}

class InboundLimitsTest : public testing::Test {
 protected:
  InboundLimitsTest() {
    for (const int fd : {1, 2, 3}) limits_.add(fd);
    now_.bytes_read = [this](int fd) { return std::optional(read_[fd]); };
    now_.resident_bytes = 20 * kMiB;
    EXPECT_EQ(check(), "");
  }
  std::string check() {
    std::string closed;
    for (const auto& one : limits_.check(now_)) closed += std::to_string(one.fd) + " " + one.limit;
    now_.received.clear();
    return closed;
  }

  InboundLimits limits_{{16 * kMiB, 64 * kMiB, 100 * kMiB, 128 * kMiB}};
  InboundLimits::Observation now_;
  std::map<int, uint64_t> read_;
};

TEST_F(InboundLimitsTest, ABacklogIsOneMessageOnlyOnceTheQueueWasSearched) {
  read_[1] = 17 * kMiB;
  for (int i = 0; i < 5; ++i) EXPECT_EQ(check(), "");
  now_.times_drained += 2;
  EXPECT_EQ(check(), "1 message size");
}

TEST_F(InboundLimitsTest, WhatWasReceivedDoesNotCount) {
  for (int i = 0; i < 100; ++i) {
    read_[1] += 60 * kMiB;
    now_.received[1] = 60 * kMiB;
    ASSERT_EQ(check(), "");
  }
  read_[1] += 65 * kMiB;
  EXPECT_EQ(check(), "1 backlog of one connection");
}

TEST_F(InboundLimitsTest, OfManyBacklogsTheLargestIsClosed) {
  read_ = {{1, 30 * kMiB}, {2, 50 * kMiB}, {3, 30 * kMiB}};
  EXPECT_EQ(check(), "2 backlog of all connections");
}

TEST_F(InboundLimitsTest, TinyFramesAreFoundByTheMemoryTheyTake) {
  read_ = {{1, 5 * kMiB}, {2, 1000}};
  EXPECT_EQ(check(), "");
  now_.resident_bytes += 160 * kMiB;
  ++now_.times_drained;
  EXPECT_EQ(check(), "1 memory used for a backlog");
}

class AfterAClosedFloodTest : public InboundLimitsTest {
 protected:
  /// The memory of connection 1 is still in the process when connection 4 arrives.
  AfterAClosedFloodTest() {
    read_[1] = 5 * kMiB;
    now_.resident_bytes += 160 * kMiB;
    ++now_.times_drained;
    EXPECT_EQ(check(), "1 memory used for a backlog");
    limits_.add(4);
  }
};

TEST_F(AfterAClosedFloodTest, TheNextFloodCannotStartFromItsMemory) {
  read_[2] = kMiB;
  read_[3] = 9 * kMiB;
  now_.received[3] = kMiB;
  read_[4] = 5 * kMiB;
  EXPECT_EQ(check(), "4 memory used for a backlog");
}

TEST_F(AfterAClosedFloodTest, AFloodOnTheOtherPortCannotEither) {
  InboundLimits other({16 * kMiB, 64 * kMiB, 100 * kMiB, 128 * kMiB});
  other.add(4);
  read_[4] = 5 * kMiB;
  now_.other_closed_baseline = limits_.closed_baseline();
  EXPECT_EQ(other.check(now_).size(), 1U);
  EXPECT_EQ(other.closed_baseline(), UINT64_MAX) << "the ports would prolong each other's period";
}

TEST_F(AfterAClosedFloodTest, MemoryThatStaysIsNotHeldAgainstLaterMessages) {
  now_.elapsed_ms = 10'000;
  read_[4] = 5 * kMiB;
  EXPECT_EQ(check(), "");
}

TEST_F(InboundLimitsTest, TheHeartbeatsOfAnIdleConnectionNeverAddUp) {
  now_.elapsed_ms = 3'600'000;
  for (int hour = 0; hour < 24 * 365; ++hour) {
    read_[1] += uint64_t{1800} * 16;
    ++now_.times_drained;
    ASSERT_EQ(check(), "");
  }
}

}  // namespace
}  // namespace strandlog::wire
