// An operator removes brokers and moves replicas while others fail: nothing is lost, all of it
// ends.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

std::vector<client::MoveDescription> moves(Story& story) {
  auto listed = story.cluster.admin().list_moves();
  return listed.ok() ? *listed : std::vector<client::MoveDescription>(1);
}

void expect_calm(Story& story) {
  for (int i = 0; i < 60 && !moves(story).empty(); ++i) story.wait_ms(500);
  story.expect(moves(story).empty(), "something is still to be moved");
}

bool is_known(Story& story, size_t broker) {
  auto found = story.cluster.admin().describe_broker(static_cast<int32_t>(broker));
  return found.ok() || found.error().code != client::Code::kNotFound;
}

bool has_nothing(Story& story, size_t broker) {
  const auto& all = story.cluster.broker(broker).store().replicas();
  return std::all_of(all.begin(), all.end(),
                     [](const auto& one) { return one.second.life == store::Life::kDead; });
}

size_t begin_to_remove_a_leader(Story& story) {
  story.send(0, 20);
  story.send(1, 20);
  size_t goes = story.leader(0);
  auto asked =
      story.cluster.admin().want_broker(static_cast<int32_t>(goes), wire::Wanted::kLeaving);
  story.expect(asked.ok(), "it may not leave: " + (asked.ok() ? "" : asked.error().text));
  return goes;
}

void expect_forgotten(Story& story, size_t broker) {
  for (int i = 0; i < 60 && is_known(story, broker); ++i) story.wait_ms(500);
  story.expect(!is_known(story, broker), "the cluster still has it");
}

// It leads, and so does the catalog's leader, which dies half way.
Violations a_leader_is_removed() {
  Story story(4);
  size_t goes = begin_to_remove_a_leader(story);
  story.begin_send(0, 20);
  auto catalog = story.cluster.admin().describe_cluster();
  auto leader = static_cast<size_t>(catalog.ok() ? catalog->catalog_leader : 0);
  if (leader != 0 && leader != goes) {
    story.kill(leader);
    story.wait_ms(3'000);
    story.start(leader);
  }
  expect_forgotten(story, goes);
  story.send(0, 20);
  expect_calm(story);
  story.expect_soon([&] { return has_nothing(story, goes); }, "it has kept a replica");
  story.read();
  return story.end(true);
}

TEST(Operations, ABrokerThatLeadsIsRemoved) { tell(a_leader_is_removed); }

// Nobody waits for its word, and it learns all of it when it is back.
Violations a_broker_is_removed_while_it_is_away() {
  Story story(4);
  size_t goes = begin_to_remove_a_leader(story);
  story.kill(goes);
  expect_forgotten(story, goes);
  story.start(goes);
  story.expect_soon([&] { return has_nothing(story, goes); }, "it has kept a replica");
  story.send(0, 20);
  story.read();
  return story.end(true);
}

// With an empty directory, under the number it had: it is a new one to everybody.
Violations a_removed_broker_is_added_again() {
  Story story(4);
  size_t goes = begin_to_remove_a_leader(story);
  expect_forgotten(story, goes);
  story.kill(goes);
  story.cluster.broker(goes).wipe();
  story.start(goes);
  story.expect_soon([&] { return is_known(story, goes); }, "it is not taken in again");
  story.expect_soon([&] { return !story.cluster.broker(goes).shard().cluster().is_nil(); },
                    "it does not know its cluster");
  story.send(0, 20);
  story.read();
  return story.end(false);
}

TEST(Operations, ABrokerThatWasRemovedIsAddedAgain) { tell(a_removed_broker_is_added_again); }

TEST(Operations, ABrokerThatWasRemovedWhileItWasAwayEmptiesItself) {
  tell(a_broker_is_removed_while_it_is_away);
}

// Whenever it is cancelled, there are three replicas in the end.
Violations a_move_is_cancelled(int64_t after_ms) {
  Story story(4);
  story.send(0, 40);
  size_t from = story.followers(0).first, to = 1;
  auto has_one = [&](size_t broker) {
    auto topic = story.cluster.admin().describe_topic("t");
    const auto& all = topic->partitions[0].replicas;
    return std::any_of(all.begin(), all.end(), [&](const auto& replica) {
      return replica.broker == static_cast<int32_t>(broker);
    });
  };
  while (has_one(to)) ++to;
  auto asked = story.cluster.admin().move_replica("t", 0, static_cast<int32_t>(from),
                                                  static_cast<int32_t>(to), false);
  story.expect(asked.ok(), "it does not begin: " + (asked.ok() ? "" : asked.error().text));
  story.wait_ms(after_ms);
  bool cancelled = story.cluster.admin().cancel_move("t", 0).ok();
  expect_calm(story);
  story.expect(has_one(from) != has_one(to), "neither, or both");
  story.expect(!cancelled || after_ms > 0 || has_one(from), "it was cancelled in vain");
  story.send(0, 20);
  story.read();
  return story.end(true);
}

TEST(Operations, AMoveIsCancelledAtAnyTime) {
  for (int64_t after_ms : {0, 50, 100, 200, 300, 400, 600, 1000}) {
    SCOPED_TRACE(std::to_string(after_ms) + " ms");
    tell([after_ms] { return a_move_is_cancelled(after_ms); });
  }
}

}  // namespace
}  // namespace strandlog::sim
