// A follower's pace: back-off, the byte window, what ends a pause.
#include "raft/progress.h"

#include <gtest/gtest.h>

namespace strandlog::raft {
namespace {

Send send_of(uint64_t prev, uint64_t last) {
  return {.to = Uid{2},
          .term = Term{1},
          .prev = Index{prev},
          .prev_term = {},
          .last = Index{last},
          .max_bytes = 100,
          .commit = {},
          .read_round = 0};
}

Progress replicating(uint64_t match) {
  Progress progress(BrokerId{2}, Index{match + 1});
  progress.accepted(Index{match});
  return progress;
}

TEST(Progress, ProbeSendsOneAppendUntilItIsAnsweredOrAHeartbeatPasses) {  // case 25
  Progress progress(BrokerId{2}, Index{5});
  progress.ask(send_of(4, 6));
  progress.sent(Index{6}, 20);
  EXPECT_FALSE(progress.may_send(100));

  progress.heartbeat_passed();
  EXPECT_TRUE(progress.may_send(100));
  EXPECT_EQ(progress.next(), Index{5});
}

TEST(Progress, AProbeOfOneLargeEntryIsRepeatedLessOften) {
  Progress progress(BrokerId{2}, Index{5});
  progress.stalled();
  int probes = 0;
  for (int heartbeats = 0; heartbeats < 32; ++heartbeats, progress.heartbeat_passed()) {
    if (!progress.may_send(100)) continue;
    progress.ask(send_of(4, 6));
    progress.sent(Index{5}, 1U << 20);
    ++probes;
  }
  EXPECT_EQ(probes, 2);
}

TEST(Progress, ProbesAreShortBecauseTheyAreRepeated) {
  Progress progress(BrokerId{2}, Index{5});
  EXPECT_EQ(progress.append_bytes(4U << 20), 64U << 10);
  EXPECT_EQ(progress.append_bytes(400), 400U);

  progress.accepted(Index{4});

  EXPECT_EQ(progress.append_bytes(4U << 20), 4U << 20);
}

TEST(Progress, AcceptedProbeStartsReplication) {
  Progress progress(BrokerId{2}, Index{5});
  progress.ask(send_of(4, 6));
  progress.sent(Index{6}, 20);

  EXPECT_TRUE(progress.accepted(Index{6}));

  EXPECT_EQ(progress.pace(), Pace::kReplicate);
  EXPECT_EQ(progress.next(), Index{7});
}

TEST(Progress, WindowClosesAtItsBytesAndOpensByAnswers) {
  Progress progress = replicating(4);
  progress.ask(send_of(4, 9));
  progress.sent(Index{6}, 60);
  EXPECT_TRUE(progress.may_send(100));
  progress.ask(send_of(6, 9));
  progress.sent(Index{8}, 60);
  EXPECT_FALSE(progress.may_send(100));
  EXPECT_EQ(progress.unanswered_bytes(), 120u);

  progress.accepted(Index{7});

  EXPECT_EQ(progress.unanswered_bytes(), 60u);
  EXPECT_TRUE(progress.may_send(100));
}

/// Entries 5 to 16 are in flight, in four appends of 30 bytes.
Progress with_four_appends() {
  Progress progress = replicating(4);
  for (uint64_t prev = 4; prev < 16; prev += 3) {
    progress.ask(send_of(prev, 20));
    progress.sent(Index{prev + 3}, 30);
  }
  return progress;
}

Progress probed_after_a_timeout() {
  Progress progress = with_four_appends();
  progress.stalled();
  progress.ask(send_of(4, 20));
  progress.sent(Index{5}, 10);
  return progress;
}

TEST(Progress, AppendsThatWereOnlySlowAreNotSentAgain) {
  Progress progress = probed_after_a_timeout();

  progress.accepted(Index{7});

  EXPECT_EQ(progress.next(), Index{17});
  EXPECT_EQ(progress.unanswered_bytes(), 90U);
  EXPECT_EQ(progress.append_bytes(400), 400U);
  EXPECT_TRUE(progress.is_sound(Index{20}));
}

TEST(Progress, AppendsAreSentAgainIfOnlyTheProbeArrived) {
  Progress progress = probed_after_a_timeout();

  progress.accepted(Index{5});

  EXPECT_EQ(progress.next(), Index{6});
  EXPECT_EQ(progress.unanswered_bytes(), 0U);
}

TEST(Progress, AsksOneSendAtATime) {
  Progress progress = replicating(4);
  progress.ask(send_of(4, 9));

  EXPECT_FALSE(progress.may_send(100));
}

TEST(Progress, RefusalNeverMovesNextToMatchOrBelow) {  // case 5
  Progress progress = replicating(4);
  progress.ask(send_of(4, 9));
  progress.sent(Index{9}, 10);

  EXPECT_FALSE(progress.refused(Index{4}, Index{2}));
  EXPECT_FALSE(progress.refused(Index{3}, Index{0}));
  EXPECT_TRUE(progress.refused(Index{9}, Index{1}));

  EXPECT_EQ(progress.pace(), Pace::kProbe);
  EXPECT_EQ(progress.next(), Index{5});
  EXPECT_EQ(progress.unanswered_bytes(), 0u);
}

TEST(Progress, RefusalOfAnotherProbeThanTheLastIsStale) {  // case 5
  Progress progress(BrokerId{2}, Index{9});

  EXPECT_FALSE(progress.refused(Index{7}, Index{3}));
  EXPECT_TRUE(progress.refused(Index{8}, Index{3}));
  EXPECT_EQ(progress.next(), Index{4});
  EXPECT_FALSE(progress.refused(Index{8}, Index{1}));
  EXPECT_EQ(progress.next(), Index{4});
}

TEST(Progress, NextNeverFallsBelowOne) {  // case 5
  Progress progress(BrokerId{2}, Index{2});

  EXPECT_TRUE(progress.refused(Index{1}, Index{0}));
  EXPECT_EQ(progress.next(), Index{1});
  EXPECT_FALSE(progress.refused(Index{0}, Index{0}));
  EXPECT_EQ(progress.next(), Index{1});
}

TEST(Progress, SendBegunBeforeAResetMovesNothing) {
  Progress progress = replicating(4);
  progress.ask(send_of(4, 9));
  progress.to_probe(Index{5});
  EXPECT_FALSE(progress.may_send(100)) << "the driver still holds the old one";

  EXPECT_FALSE(progress.sent(Index{9}, 50));

  EXPECT_EQ(progress.next(), Index{5});
  EXPECT_EQ(progress.unanswered_bytes(), 0u);
  EXPECT_TRUE(progress.may_send(100));
}

TEST(Progress, NothingReadableWaitsForTheNextHeartbeat) {
  Progress progress = replicating(4);
  progress.ask(send_of(4, 9));
  EXPECT_TRUE(progress.sent(Index{4}, 0));
  EXPECT_FALSE(progress.may_send(100));

  progress.heartbeat_passed();
  EXPECT_TRUE(progress.may_send(100));
}

TEST(Progress, SnapshotEndsByAnAnswerThatReachesIt) {  // case 22
  Progress progress(BrokerId{2}, Index{3});
  progress.to_snapshot(Index{10});
  EXPECT_FALSE(progress.may_send(100));

  progress.accepted(Index{9});
  EXPECT_EQ(progress.pace(), Pace::kSnapshot);
  progress.accepted(Index{12});
  EXPECT_EQ(progress.pace(), Pace::kReplicate);
  EXPECT_EQ(progress.next(), Index{13});
}

TEST(Progress, ProbesWhereItStoodWhenNothingIsKnown) {
  Progress progress(BrokerId{2}, Index{900});

  progress.reprobe();
  EXPECT_EQ(progress.next(), Index{900});
  progress.forget_match();
  EXPECT_EQ(progress.next(), Index{900});
}

TEST(Progress, ForgetsMatchOfARestartedFollowerAndProbesThere) {
  Progress progress = replicating(4);

  progress.forget_match();

  EXPECT_EQ(progress.match(), Index{0});
  EXPECT_EQ(progress.next(), Index{5});
  EXPECT_EQ(progress.pace(), Pace::kProbe);
}

TEST(Progress, IsInSyncWhileItHasWhatWasCommittedALimitAgo) {
  for (const uint64_t lag : {3u, 11u}) {
    Progress progress(BrokerId{2}, Index{1});
    EXPECT_FALSE(progress.is_in_sync());
    progress.assume_in_sync(10);
    for (uint64_t tick = 1; tick < 50; ++tick) {  // one entry per tick
      progress.tick();
      progress.accepted(Index{tick});
      progress.measure_lag(Index{tick + lag}, 10);
      EXPECT_EQ(progress.is_in_sync(), lag == 3 || tick < 10) << lag << " " << tick;
    }
  }
}

TEST(Progress, IsOutOfSyncAfterAnAbsenceUntilItHasCaughtUp) {
  Progress progress(BrokerId{2}, Index{1});
  progress.accepted(Index{5});
  progress.measure_lag(Index{5}, 10);
  progress.reachable = false;
  progress.measure_lag(Index{5}, 10);
  progress.reachable = true;

  progress.measure_lag(Index{6}, 10);
  EXPECT_FALSE(progress.is_in_sync());
  progress.accepted(Index{6});
  progress.measure_lag(Index{7}, 10);
  EXPECT_TRUE(progress.is_in_sync());
}

}  // namespace
}  // namespace strandlog::raft
