// No single input deletes: not a broker's file (I60), a clock (I61) or an unread copy (I62).
#include <gtest/gtest.h>

#include <array>

#include "store/format/segment_format.h"
#include "tests/sim/journal_holes.h"
#include "tests/sim/story.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

constexpr int kRecordsPerSend = 20;

Offset log_start_of(Story& story, int partition) {
  return story.replica(story.leader(partition), partition).start.offset;
}

std::vector<std::string> brokers_have_different_files() {
  const auto file = [](int64_t retention_ms, bool has_line) {
    return wire::LifetimeReport{{.retention_ms = retention_ms, .clock_wait_ms = 0},
                                has_line ? 1U : 0U};
  };
  broker::BrokerConfig config = Story::small_files();
  config.own_lifetimes = file(-1, true);
  Story story(3, config);
  const auto restart_with = [&](size_t number, const wire::LifetimeReport& report) {
    story.kill(number);
    story.cluster.broker(number).next_config().own_lifetimes = report;
    story.start(number);
    story.wait_ms(3000);
  };
  story.send(0, kRecordsPerSend);
  for (const size_t number : {1, 2, 3}) {
    restart_with(number, file(1000, number != 3));
    story.make_leader(number, 0);
    story.wait_ms(15'000);
    story.expect(log_start_of(story, 0) == Offset{}, "I60: not all files agree on this deletion");
  }
  restart_with(3, file(1000, true));
  story.expect_soon([&] { return log_start_of(story, 0) == Offset{kRecordsPerSend}; },
                    "I60: all files agree, but nothing expires");
  return story.cluster.violations();
}

TEST(Deletion, NeedsTheFilesOfAllBrokers) { tell(brokers_have_different_files); }

/// Partition 0 is written before all clocks step for half of the wait, and partition 1 meanwhile.
std::vector<std::string> all_clocks_step(int64_t step_ms, bool restarts) {
  constexpr int64_t kJumpWaitMs = 120'000, kKeptMs = 200'000;
  broker::BrokerConfig config = Story::small_files();
  config.own_lifetimes.values = {.retention_ms = kKeptMs, .clock_wait_ms = kJumpWaitMs};
  Story story(3, config);
  // The schedule is the true clock.
  std::array<Time, 2> due;
  const auto write = [&](int partition) {
    due.at(static_cast<size_t>(partition)) = story.cluster.schedule().now().plus_ms(kKeptMs);
    story.send(partition, kRecordsPerSend);
  };
  const auto watch = [&](int64_t ms, int partitions) {
    for (; ms > 0; ms -= 2000) {
      story.wait_ms(2000);
      for (int partition = 0; partition < partitions; ++partition) {
        story.expect(log_start_of(story, partition) == Offset{} ||
                         story.cluster.schedule().now() >= due.at(static_cast<size_t>(partition)),
                     "I61: records were deleted early");
      }
    }
  };
  const auto set_clocks = [&](int64_t offset_ms) {
    for (const size_t number : {1, 2, 3}) {
      if (restarts) story.kill(number);
      story.cluster.broker(number).set_wall_offset(offset_ms);
    }
    for (const size_t number : {1, 2, 3}) {
      if (restarts) story.start(number);
    }
  };
  write(0);
  set_clocks(step_ms);
  watch(kJumpWaitMs / 4, 1);
  write(1);
  watch(kJumpWaitMs / 4, 2);
  set_clocks(0);
  watch(kKeptMs + kJumpWaitMs + 30'000, 2);
  story.expect(log_start_of(story, 0) == Offset{kRecordsPerSend}, "I61: due records were kept");
  // A record is due by its stored append time, which a step ahead has put into the future.
  story.expect(log_start_of(story, 1) == Offset{step_ms > 0 ? 0U : kRecordsPerSend},
               "I61: records did not expire by their append time");
  return story.cluster.violations();
}

TEST(Deletion, IgnoresAShortStepOfAllClocks) {
  constexpr int64_t kStepMs = int64_t{8} * 86'400'000;
  for (const int64_t step_ms : {kStepMs, -kStepMs}) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(std::to_string(step_ms) + (restarts ? " ms, with restarts" : " ms"));
      tell([&] { return all_clocks_step(step_ms, restarts); });
    }
  }
}

std::vector<std::string> only_one_replica_is_good(size_t good) {
  Story story;
  story.send(0, 6 * kRecordsPerSend);
  story.wait_ms(3000);
  for (const size_t number : {1, 2, 3}) {
    if (number != good) story.disk(number).flip(story.segment(number, 0), 5000);
  }
  client::AdminCore admin = story.cluster.admin();
  story.expect(admin.set_replication("t", 1).ok(), "the replication factor is refused");
  story.expect_soon(
      [&] {
        const auto topic = admin.describe_topic("t");
        return topic.ok() && topic->partitions.at(0).replicas.size() == 1;
      },
      "the old replicas stay");
  if (!story.cluster.violations().empty()) return story.cluster.violations();
  story.read();
  story.expect(story.cluster.violations().empty(), "I62: the only good copy was deleted");
  return story.cluster.violations();
}

TEST(Deletion, KeepsTheOnlyGoodCopy) {
  for (const size_t good : {1, 2, 3}) {
    SCOPED_TRACE(good);
    tell([&] { return only_one_replica_is_good(good); });
  }
}

/// The only replica moves to a disk that corrupts the first segment that it gets.
std::vector<std::string> the_target_of_a_move_is_corrupt(bool is_unreadable) {
  Story story;
  story.send(0, 6 * kRecordsPerSend);
  client::AdminCore admin = story.cluster.admin();
  const auto has_settled = [&] {
    const auto moves = admin.list_moves();
    const auto topic = admin.describe_topic("t");
    return moves.ok() && moves->empty() && topic.ok() &&
           topic->partitions.at(0).replicas.size() == 1;
  };
  story.expect(admin.set_replication("t", 1).ok(), "the replication factor is refused");
  story.expect_soon(has_settled, "the old replicas stay");
  story.wait_ms(3000);
  const size_t from = story.leader(0), to = from % 3 + 1;
  bool is_corrupt = false;
  std::function<void()> corrupt = [&] {
    const store::ReplicaState* log = story.find_replica(to, 0);
    for (const std::string& path : story.disk(to).files()) {
      if (is_corrupt || log == nullptr ||
          !path.starts_with(store::segment_directory(log->spec.uid) + "/") ||
          story.disk(to).bytes_of(path).size() < 2 * store::kPageBytes)
        continue;
      story.disk(to).flip(path, 5000);
      if (is_unreadable) story.disk(to).add_read_error(path, 5000, 5001);
      is_corrupt = true;
    }
    if (!is_corrupt) story.cluster.schedule().after_us(100, corrupt);
  };
  corrupt();
  story.expect(
      admin.move_replica("t", 0, static_cast<int32_t>(from), static_cast<int32_t>(to), false).ok(),
      "the move is refused");
  if (is_unreadable) {
    story.wait_ms(20'000);
    story.expect(admin.cancel_move("t", 0).ok(), "I62: the move has not waited for its target");
  }
  story.expect_soon([&] { return is_corrupt && has_settled(); }, "the move does not end");
  if (!story.cluster.violations().empty()) return story.cluster.violations();
  story.kill(to);  // so that it reads from its disk
  story.start(to);
  story.read();
  story.expect(story.cluster.violations().empty(), "I62: the only good copy was deleted");
  return story.cluster.violations();
}

TEST(Deletion, KeepsTheSourceOfAMoveUntilItsTargetIsWhole) {
  // What a disk cannot read is not repaired in place, so the repair cannot overtake the move.
  for (const bool is_unreadable : {false, true}) {
    SCOPED_TRACE(is_unreadable);
    tell([&] { return the_target_of_a_move_is_corrupt(is_unreadable); });
  }
}

std::vector<std::string> a_record_to_compact_is_corrupt() {
  Story story(1);
  story.send(0, 6 * kRecordsPerSend);
  story.wait_ms(3000);
  corrupt_all_copies(story.disk(1), story.segment(1, 0, 1), 5000);
  story.expect(
      story.cluster.admin()
          .alter_topic({"t", {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "1000"}}})
          .ok(),
      "the policy is refused");
  story.wait_ms(60'000);
  const Offset compacted = log_start_of(story, 0);
  story.expect(compacted > Offset{}, "the part before the corruption is not compacted");
  story.expect(compacted.value < uint64_t{6} * kRecordsPerSend,
               "I62: compaction has dropped a corrupt record");
  return story.cluster.violations();
}

TEST(Deletion, CompactionStopsAtCorruption) { tell(a_record_to_compact_is_corrupt); }

std::vector<std::string> a_commit_from_outside_is_delayed() {
  Story story;
  story.send(0, kRecordsPerSend);
  client::AdminCore admin = story.cluster.admin();
  const auto commit = [&](int64_t offset) {
    story.expect_soon(
        [&] {
          return admin.set_offsets("g", {{{"t", 0}, offset}}).ok();
        },
        "no commit");
  };
  std::optional<wire::RequestBody> delayed;
  story.cluster.network().set_tap([&](const Sighting& sighting) {
    story.cluster.watch().saw(sighting);
    if (sighting.kind != ListenerKind::kClient || !sighting.to_server) return;
    const auto request = wire::decode_request(sighting.message.control);
    if (request.ok() && std::holds_alternative<wire::CommitOffsetsRequest>(request->body))
      delayed = request->body;
  });
  commit(5);
  story.cluster.network().set_tap(
      [&story](const Sighting& seen) { story.cluster.watch().saw(seen); });
  const auto coordinator = [&] {
    return static_cast<size_t>(admin.describe_group("g").value().coordinator.value_or(0));
  };
  const size_t first = coordinator();
  story.kill(first);
  story.wait_ms(3000);
  story.start(first);
  commit(9);
  story.cluster.port().call(story.cluster.broker(coordinator()).config().listen,
                            delayed.value_or(wire::RequestBody()), 2000);
  story.expect(admin.describe_group("g").value().offsets.at({"t", 0}) == 9,
               "I64: a delayed commit has overwritten a later one");
  return story.cluster.violations();
}

TEST(Deletion, NoDelayedCommitOverwritesALaterOne) { tell(a_commit_from_outside_is_delayed); }

}  // namespace
}  // namespace strandlog::sim
