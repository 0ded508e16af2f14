// Whole clusters with a wrong clock, a copied data directory, or brokers of different versions.
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using Findings = std::vector<std::string>;
constexpr int64_t kEightDaysMs = int64_t{8} * 24 * 3'600'000;

// --------------------------------------------------------------------------------------- clocks

Findings the_leader_has_a_wrong_clock(int64_t error_ms, bool restarts) {
  Story story;
  story.cluster.expect_true_time();
  story.send(0, 20);
  const size_t wrong = story.leader(0);
  story.cluster.broker(wrong).set_wall_offset(error_ms);
  if (restarts) {
    story.kill(wrong);
    story.start(wrong);
    story.make_leader(wrong, 0);
  }
  story.send(0, 20);
  story.wait_ms(12'000);
  story.expect(story.events(wrong, "clock-skew") == 1, "the skew is not reported once");
  story.expect(story.events(wrong % 3 + 1, "clock-skew") == 0, "a right clock reports skew");
  story.cluster.broker(wrong).set_wall_offset(0);
  story.wait_ms(12'000);
  story.send(0, 1);
  story.expect(story.events(wrong, "clock-in-sync") == 1, "the end of the skew is not reported");
  const store::ReplicaState& log = story.replica(wrong, 0);
  story.expect(log.start.offset == Offset{}, "records were deleted");
  const int64_t age_ms = story.cluster.broker(wrong).clock().wall_ms() - log.last_append_time_ms;
  story.expect(age_ms >= 0 && age_ms < 10'000, "append times did not return to the true time");
  story.read();
  return story.end();
}

TEST(Clocks, OneWrongClockNeitherDeletesNorPinsRecords) {
  for (const int64_t error_ms : {kEightDaysMs, -kEightDaysMs}) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(std::to_string(error_ms) + (restarts ? " ms, from its start" : " ms"));
      tell([&] { return the_leader_has_a_wrong_clock(error_ms, restarts); },
           Mutant::kOwnClockTrusted);
    }
  }
}

// --------------------------------------------------------------------------------------- copies

// Only the leader has met the follower since its backup was taken, and the leader is down.
Findings a_stale_copy_has_no_witness() {
  Story story;
  story.send(0, 20);
  const size_t leader = story.leader(0);
  const auto [away, restored] = story.followers(0);
  SimBroker& broker = story.cluster.broker(restored);
  story.kill(away);
  story.wait_ms(3'000);
  SimBroker::Directory backup = broker.backup();
  backup.is_file_copy = true;
  story.send(0, 20);
  story.wait_ms(2'000);
  story.kill(leader);
  broker.restore(std::move(backup));
  story.start(restored);
  story.start(away);
  story.wait_ms(10'000);
  story.expect(story.leader_now(0) == 0, "a replica leads without acknowledged records");
  story.expect(story.events(restored, "directory-copied") == 1, "the copy is not reported");
  story.start(leader);
  story.send(0, 10);
  story.expect_soon([&] { return broker.set_aside() == 1; }, "the stale copy is still there");
  story.cluster.expect_redundancy();
  story.read();
  return story.end(false);
}

TEST(Copies, AStaleCopyDoesNotVoteWithoutAWitness) {
  tell(a_stale_copy_has_no_witness, Mutant::kCopyVotesAtOnce);
}

Findings every_directory_is_moved() {
  Story story;
  story.send(0, 20);
  for (const size_t number : {1U, 2U, 3U}) story.kill(number);
  for (const size_t number : {1U, 2U, 3U}) {
    SimBroker::Directory copy = story.cluster.broker(number).backup();
    copy.is_file_copy = true;
    story.cluster.broker(number).restore(std::move(copy));
    story.start(number);
  }
  story.send(0, 20);
  for (const size_t number : {1U, 2U, 3U}) {
    story.expect_soon([&] { return story.events(number, "copy-verified") == 1; }, "not verified");
  }
  story.read();
  return story.end();
}

TEST(Copies, CurrentCopiesVoteOnceAllHaveMet) { tell(every_directory_is_moved); }

}  // namespace
}  // namespace strandlog::sim
