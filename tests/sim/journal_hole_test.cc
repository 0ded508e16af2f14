// Several consecutive group commits are lost, also during an election.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/journal/journal_scan.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

broker::BrokerConfig without_checkpoints() {
  broker::BrokerConfig config = Story::small_files();
  config.store.journal_file_bytes = 4U << 20;
  config.store.journal_max_bytes = 32U << 20;
  return config;
}

RoundNumber newest_commit(Story& story, size_t broker) {
  store::FakeDisk image = story.disk(broker);
  image.end_process(0);
  return store::scan_journal(image, story.cluster.broker(broker).store_id()).value().highest;
}

/// Of a broker that is down.
void erase_commits(Story& story, size_t broker, RoundNumber after, RoundNumber last) {
  store::FakeDisk image = story.disk(broker);
  const auto scan = store::scan_journal(image, story.cluster.broker(broker).store_id()).value();
  for (const auto& [number, found, ends_hole] : scan.chain) {
    if (found && number > after && number <= last)
      story.disk(broker).flip(scan.files[found->file].path, found->position);
  }
}

// Each broker loses all that it wrote in another period, in which the leader has changed.
std::vector<std::string> each_journal_has_a_hole(uint64_t seed) {
  Story story(3, without_checkpoints());
  Dice dice(seed);
  std::map<size_t, std::pair<RoundNumber, RoundNumber>> holes;
  for (const size_t broker : {1U, 2U, 3U}) {
    story.wait_ms(1000);
    holes[broker].first = newest_commit(story, broker);
    story.send(0, 2 + static_cast<int>(dice.below(10)));
    story.make_leader(1 + dice.below(3), static_cast<int>(dice.below(2)));
    story.send(1, static_cast<int>(dice.below(10)));
    story.wait_ms(1000);
    holes[broker].second = newest_commit(story, broker);
  }
  story.send(1, 1);
  story.wait_ms(1000);
  for (const auto& [broker, hole] : holes) {
    const store::ReplicaState before = story.replica(broker, 0);
    story.kill(broker);
    erase_commits(story, broker, hole.first, hole.second);
    story.start(broker);
    if (!story.cluster.violations().empty()) return story.cluster.violations();
    const store::ReplicaState& after = story.replica(broker, 0);
    story.expect(
        after.term == before.term && after.vote == before.vote && after.had == before.end(),
        "I65: a replica has forgotten a promise");
    story.kill(broker);
  }
  for (const size_t broker : {1U, 2U, 3U}) story.start(broker);
  story.send(0, 5);
  story.send(1, 5);
  story.read();
  return story.end();
}

TEST(JournalHoles, InEveryJournalHealWithoutAnOperator) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    tell([&] { return each_journal_has_a_hole(seed); });
  }
}

}  // namespace
}  // namespace strandlog::sim
