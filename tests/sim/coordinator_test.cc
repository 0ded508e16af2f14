// What coordinators of groups say while they do not know their log, and what outlives them.
#include "client/lookup/coordinator.h"

#include <gtest/gtest.h>

#include "tests/sim/story.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;
const std::string kGroup = "g";
constexpr int64_t kPatienceMs = 10'000;
constexpr uint64_t kCommits = 1'000;
const std::string kNote(3'000, 'n');  // a few of them fill a segment: there is much to read

// The only broker is started again and leads at once; what its groups have committed is still to be
// read from the disk.
Violations a_coordinator_starts() {
  Story story(1);
  SimPort port(story.cluster.schedule(), story.client);
  const wire::TopicPartition where{story.replica(1, 0).spec.topic, 0};
  for (uint64_t offset = 1; offset <= kCommits; ++offset) {
    wire::CommitOffsetsRequest commit;
    commit.commit = {kGroup, "", {{where, Offset{offset}, kNote}}};
    auto done = client::ask_coordinator(port, kGroup, commit, kPatienceMs, true);
    story.expect(done.ok(), "a commit was not taken");
  }
  story.kill(1);
  story.start(1);
  size_t answers = 0;
  const Time end = story.cluster.schedule().now().plus_ms(5'000);
  while (story.cluster.schedule().now() < end) {
    story.wait_ms(1);
    auto reply = port.call(story.cluster.broker(1).config().listen,
                           wire::DescribeGroupsRequest{0, {kGroup}}, 1'000);
    const auto* told = std::get_if<wire::DescribeGroupsAnswer>(&reply.answer.body);
    if (reply.failure || reply.answer.error || !told) continue;
    ++answers;
    const bool is_known = told->groups.size() == 1 && told->groups[0].offsets.size() == 1 &&
                          told->groups[0].offsets[0].offset == Offset{kCommits};
    story.expect(is_known, "I11: a coordinator forgot what was committed");
  }
  story.expect(answers > 0, "it never answered");
  return story.end();
}

TEST(Coordinator, TellsNothingBeforeItHasReadItsLog) {
  tell(a_coordinator_starts, Mutant::kCoordinatorReadsLater);
}

// Of the log that has the group.
Index end_at(Story& story, size_t broker) {
  Index end;
  for (const auto& [uid, state] : story.cluster.broker(broker).store().replicas()) {
    if (state.spec.topic_name == wire::kGroupsTopic) end = std::max(end, state.durable);
  }
  return end;
}

/// Its followers get what the next such request of `asker` makes it append, and it never hears so.
template <class Request>
void it_dies_before_it_answers(Story& story, const SimClient& asker,
                               const std::function<void()>& cause) {
  const auto coordinator =
      static_cast<size_t>(story.cluster.admin().describe_group(kGroup).value().coordinator.value());
  const size_t follower = coordinator % 3 + 1;
  Network& network = story.cluster.network();
  std::optional<Index> before;
  network.set_tap([&](const Sighting& sighting) {
    story.cluster.watch().saw(sighting);
    if (before || sighting.from != asker.host()) return;
    const auto request = wire::decode_request(sighting.message.control);
    if (!std::holds_alternative<Request>(request->body)) return;
    before = end_at(story, coordinator);
    for (const auto& other : story.cluster.brokers()) {
      network.cut(other->host(), story.cluster.broker(coordinator).host());
    }
  });
  cause();
  story.expect_soon([&] { return before && end_at(story, follower) > *before; },
                    "its followers have nothing of it");
  story.kill(coordinator);
  network.set_tap([&story](const Sighting& sighting) { story.cluster.watch().saw(sighting); });
  network.heal_all();
  story.wait_ms(3'000);
  story.start(coordinator);
  story.cluster.expect_redundancy();
}

bool has_committed(Story& story, int64_t next) {
  const auto told = story.cluster.admin().describe_group(kGroup);
  const auto is_there = [&](const auto& one) { return one.second == next; };
  return told.ok() && std::count_if(told->offsets.begin(), told->offsets.end(), is_there) == 2;
}

// Row C5 of the fault catalogue.
Violations coordinators_die_between_append_and_answer() {
  Story story;
  SimClient &first = story.cluster.add_client({}), &second = story.cluster.add_client({});
  story.cluster.add_member(first, "t").join();
  int64_t sent = 0;
  const auto send = [&] {
    for (int partition : {0, 1}) story.begin_send(partition, 10);
    sent += 10;
  };
  const auto goes_on = [&](const std::string& after) {
    send();
    story.expect_soon([&] { return has_committed(story, sent); }, "it is stuck after " + after);
  };
  goes_on("nothing");
  it_dies_before_it_answers<wire::CommitOffsetsRequest>(story, first, send);
  goes_on("a commit");
  it_dies_before_it_answers<wire::GroupHeartbeatRequest>(
      story, second, [&] { story.cluster.add_member(second, "t").join(); });
  goes_on("another one came");
  const auto told = story.cluster.admin().describe_group(kGroup);
  story.expect(told.ok() && told->members.size() == 2, "they are not two");
  return story.end();
}

TEST(Coordinator, MayDieBetweenAppendAndAnswer) {
  tell(coordinators_die_between_append_and_answer);
}

}  // namespace
}  // namespace strandlog::sim
