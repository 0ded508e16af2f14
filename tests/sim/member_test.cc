// A group's member sees what it is not given.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "client/admin/log_trim.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using testing::HasSubstr;
using testing::Optional;

client::ConsumedRecord record_at(int64_t offset) {
  client::ConsumedRecord record;
  record.where = {"t", 0};
  record.offset = offset;
  return record;
}

TEST(Member, SeesAGapInWhatItReadsUnlessRetentionMadeIt) {
  const Place where{"t", 0};
  client::Polled polled;
  polled.records = {record_at(5), record_at(6), record_at(9)};
  EXPECT_THAT(missing_in(polled, where, 5, 10), Optional(HasSubstr("2 offsets")));
  client::Error expired;
  expired.code = client::Code::kExpired;
  polled.events = {{client::ConsumerEvent::Kind::kGap, where, 7, 9, expired}};
  EXPECT_EQ(missing_in(polled, where, 5, 10), std::nullopt);
  polled.events[0].error.code = client::Code::kCorruption;
  EXPECT_THAT(missing_in(polled, where, 5, 10), Optional(HasSubstr("from offset 7")));
  polled = {{record_at(5), record_at(5)}, {}};
  EXPECT_THAT(missing_in(polled, where, 5, 7), Optional(HasSubstr("again")));
}

// Each waits for what it is given; one comes and goes all the while.
std::vector<std::string> many_come_at_once() {
  constexpr size_t kMembers = 200, kPartitions = 50;
  Story story;
  story.cluster.create_topic("wide", {kPartitions, 3});
  std::vector<SimMember*> members;
  for (size_t i = 0; i < kMembers; ++i) {
    members.push_back(&story.cluster.add_member(story.cluster.add_client({}), "wide"));
  }
  for (SimMember* member : members) member->join();
  for (int i = 0; i < 10; ++i) {
    story.wait_ms(1'000);
    members[0]->leave();
    story.wait_ms(1'000);
    members[0]->join();
  }
  const auto& tenures = story.cluster.group().tenures;
  const size_t begun = tenures.size();
  std::set<Place> read;
  for (const Tenure& one : tenures) read.insert(one.where);
  story.expect(read.size() == kPartitions, "nobody reads some partitions");
  story.wait_ms(10'000);
  story.expect(tenures.size() == begun, "they do not come to rest");
  return story.end();
}

TEST(Member, OfTwoHundredThatComeAtOnceEachPartitionSoonHasOne) { tell(many_come_at_once); }

// How far the group "g" has read a partition.
auto has_read(Story& story, const Place& where, int64_t next) {
  return [&story, where, next] {
    const auto& tenures = story.cluster.group().tenures;
    return std::any_of(tenures.begin(), tenures.end(),
                       [&](const Tenure& one) { return one.where == where && one.next == next; });
  };
}

// Row C7 of the fault catalogue.
std::vector<std::string> offsets_point_where_nothing_is() {
  Story story;
  const Place where{"t", 0};
  SimMember& member = story.cluster.add_member(story.client, "t");
  auto comes_back = [&] {
    member.leave();
    story.wait_ms(10'000);
    return [&member] { member.join(); };
  };
  member.join();
  story.send(0, 20);
  story.expect_soon(has_read(story, where, 20), "it does not read");
  auto joins = comes_back();
  story.send(0, 20);
  story.expect(client::trim_logs(story.cluster.port(), {{where, 30}}, false, 30'000).ok(),
               "the trim was not taken");
  joins();
  story.expect_soon(has_read(story, where, 40), "it does not go on where the log begins now");
  comes_back();
  const auto set = [&](int64_t offset) {
    return story.cluster.admin().set_offsets(SimMember::kGroup, {{where, offset}}).ok();
  };
  story.expect(set(1'000), "an offset behind the end is refused");
  member.join();
  story.wait_ms(10'000);
  const auto troubles = member.take_troubles();
  story.expect(troubles.size() == 1, "it does not say, once, that nothing is there");
  return story.cluster.violations();  // the group's offsets went back and forth by hand
}

TEST(Member, SaysWhereItsOffsetsPointToNothing) { tell(offsets_point_where_nothing_is); }

// Row C6: the second one takes the place of the first, and both come to rest.
std::vector<std::string> two_have_one_name() {
  Story story;
  SimMember& first = story.cluster.add_member(story.client, "t", "one");
  SimMember& second = story.cluster.add_member(story.cluster.add_client({}), "t", "one");
  first.join();
  story.send(0, 20);
  story.expect_soon(has_read(story, {"t", 0}, 20), "it does not read");
  second.join();
  story.wait_ms(20'000);
  const size_t begun = story.cluster.group().tenures.size();
  story.send(0, 20);
  story.expect_soon(has_read(story, {"t", 0}, 40), "nobody reads on");
  story.wait_ms(20'000);
  story.expect(story.cluster.group().tenures.size() == begun, "they take it from each other");
  return story.end();
}

TEST(Member, OfTwoWithOneInstanceIdOneReads) { tell(two_have_one_name); }

std::vector<std::string> session_ends_during_assignment() {
  Story story;
  const Place where{"t", 0};
  SimClient& paused = story.cluster.add_client({});
  SimMember& successor = story.cluster.add_member(story.cluster.add_client({}), "t");
  successor.join();
  story.send(0, 20);
  story.send(1, 20);
  story.wait_ms(5'000);
  successor.leave();
  story.wait_ms(5'000);

  SimMember& member = story.cluster.add_member(paused, "t");
  member.hang_when_assigned(2 * SimMember::kSessionMs * 1'000);
  member.join();
  story.expect_soon([&] { return paused.stands_still(); }, "the member was not paused");
  successor.join();
  story.send(0, 20);
  story.expect_soon(has_read(story, where, 40), "the successor does not take over");
  const auto& tenures = story.cluster.group().tenures;
  const auto before = static_cast<ptrdiff_t>(tenures.size());
  story.wait_ms(3 * SimMember::kSessionMs);
  const auto is_stale = [&](const Tenure& one) { return one.where == where && one.start == 20; };
  story.expect(std::any_of(tenures.begin() + before, tenures.end(), is_stale),
               "the paused member did not resume with its old start");
  story.expect(
      story.cluster.admin().describe_group(SimMember::kGroup).value().offsets.at(where) == 40,
      "the paused member changed the successor's offset");
  return story.end();
}

TEST(Member, ThatExpiresWhileItIsAssignedDoesNotUndoItsSuccessor) {
  tell(session_ends_during_assignment);
}

// Row C8.
std::vector<std::string> one_hardly_reads() {
  Story story;
  SimClient& slow = story.cluster.add_client({});
  slow.consume({{"t", 0}});
  story.send(0, 20);
  for (int i = 0; i < 5; ++i) {
    slow.stand_still(10'000'000);
    story.send(0, 200);
    story.wait_ms(9'000);
  }
  story.expect_soon([&] { return slow.position({"t", 0}) == 1'020; }, "it does not read on");
  return story.end();
}

TEST(Member, AReaderThatHardlyReadsHoldsUpNobody) { tell(one_hardly_reads); }

}  // namespace
}  // namespace strandlog::sim
