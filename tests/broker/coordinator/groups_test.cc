// Groups: how a coordinator hands partitions from one member to another, and whose word counts.
#include "tests/broker/coordinator/groups_tester.h"

namespace strandlog::broker {
namespace {

using GroupsTest = GroupsTester;

TEST_F(GroupsTest, TheFirstMemberReadsEverything) {
  Member a{"a"};
  EXPECT_EQ(beat(a), "0 1 2 3");
  EXPECT_EQ(beat(a), "waits");
}

TEST_F(GroupsTest, APartitionGoesToAnotherOnlyOnceItsOwnerHasLetGoOfIt) {
  Member a{"a"}, b{"b"};
  beat(a);
  ASSERT_EQ(beat(a), "waits");
  ASSERT_EQ(beat(b), "waits") << "all is still being read";

  Member told = a;
  told.reads = {a.reads[0], a.reads[1], a.reads[2], a.reads[3]};
  EXPECT_EQ(beat(told).size(), 3u) << "it is to keep two of them";
  const Member keeps = told;
  EXPECT_EQ(beat(told), "waits") << "it reads what it is to read";
  Member again = b;
  EXPECT_EQ(beat(again).size(), 3u);
  for (const auto& where : again.reads) {
    EXPECT_EQ(std::count(keeps.reads.begin(), keeps.reads.end(), where), 0);
  }
}

TEST_F(GroupsTest, TwoHundredMembersThatComeAtOnceSoonHaveTheirShare) {
  have_partitions(400);
  std::vector<Member> members;
  for (int i = 0; i < 200; ++i) members.push_back({"m" + std::to_string(i)});
  size_t rounds = 0;
  for (bool is_calm = false; !is_calm && rounds < 20; ++rounds) {
    is_calm = true;
    for (Member& member : members) is_calm &= beat(member) == "waits";
  }
  std::set<wire::TopicPartition> read;
  for (const Member& member : members) {
    EXPECT_EQ(member.reads.size(), 2u) << member.id;
    read.insert(member.reads.begin(), member.reads.end());
  }
  EXPECT_EQ(read.size(), 400u);
  EXPECT_LT(rounds, 10u) << "heartbeats of each";
}

// A command of the groups' log has 1 MiB at most.
TEST_F(GroupsTest, OneWithTenThousandPartitionsGivesMostOfThemToNineOthers) {
  have_partitions(10'000);
  const std::string long_as_usual(32, 'm');
  std::vector<Member> members{{long_as_usual + "0"}};
  for (int i = 0; i < 5; ++i) beat(members[0]);
  EXPECT_EQ(members[0].reads.size(), 10'000u);
  for (int i = 1; i < 10; ++i) members.push_back({long_as_usual + std::to_string(i)});
  for (int round = 0; round < 20; ++round) {
    for (Member& member : members) beat(member);
  }
  for (const Member& member : members) EXPECT_EQ(member.reads.size(), 1000u) << member.id;
}

TEST_F(GroupsTest, WhoIsSilentForItsSessionIsOutAndHearsSo) {
  Member a{"a"}, b{"b"};
  beat(a);
  beat(b);
  pass_ms(9'000);
  beat(b);
  pass_ms(2'000);

  EXPECT_EQ(beat(b), "0 1 2 3");
  EXPECT_EQ(commit(a, 0, 5), "refused");
  EXPECT_EQ(beat(a), "fenced");
}

TEST_F(GroupsTest, WhoSpeaksWhileItIsBeingPutOutHearsSo) {
  Member a{"a"};
  beat(a);
  turn_.now = turn_.now.plus_ms(11'000);
  logs_.tick();
  groups_.tick();
  EXPECT_EQ(beat(a), "fenced") << "its partitions may be another's before it has joined again";
}

TEST_F(GroupsTest, OnlyTheOwnerCommits) {
  Member a{"a"}, b{"b"};
  beat(a);
  EXPECT_EQ(commit(a, 0, 5), "done");
  EXPECT_EQ(commit(b, 0, 6), "refused");
}

TEST_F(GroupsTest, AnOffsetThatNoLogHasIsRefusedAndTakesNoneBack) {
  Member a{"a"};
  beat(a);
  ASSERT_EQ(commit(a, 0, 5), "done");
  const Member nobody{""};
  for (uint64_t wrong : {UINT64_MAX, uint64_t{1} << 63}) {
    EXPECT_EQ(commit(a, 0, wrong), "invalid-argument");
    EXPECT_EQ(commit(nobody, 0, wrong), "invalid-argument");
  }
  EXPECT_EQ(described()->offsets.at(0).offset, Offset{5});
}

TEST_F(GroupsTest, AWaitingHeartbeatGetsAResponseWhenItsMemberLeaves) {
  Member member{"a"};
  ASSERT_EQ(beat(member), "0 1 2 3");
  ASSERT_EQ(beat(member), "waits");
  Member waiting = member;
  beat(member, true);
  EXPECT_EQ(heard(waiting), code_name(Code::kStale));
}

TEST_F(GroupsTest, WhoLeavesIsFollowedAtOnce) {
  Member a{"a"}, b{"b"};
  beat(a);
  ASSERT_EQ(beat(b), "waits");
  beat(a, true);
  EXPECT_EQ(heard(b), "0 1 2 3");
}

TEST_F(GroupsTest, ANewCoordinatorKnowsWhoReadsWhatAndGivesEverybodyHisTime) {
  Member a{"a"};
  beat(a);
  ASSERT_EQ(commit(a, 1, 5), "done");
  replicas_.step_down_all();
  act();
  for (int i = 0; i < 100 && !replicas_.find(kAlone)->leads(); ++i) tick();
  act();
  pass_ms(9'000);
  pass_ms(9'000);

  EXPECT_EQ(beat(a), "waits");
  EXPECT_EQ(commit(a, 1, 6), "done");
}

TEST_F(GroupsTest, OffsetsAreToldWhenAMajorityConfirmsTheCoordinator) {
  Member a{"a"};
  beat(a);
  commit(a, 1, 5);
  const auto group = described();
  ASSERT_TRUE(group);
  ASSERT_EQ(group->offsets.size(), 1u);
  EXPECT_EQ(group->offsets[0].offset, Offset{5});
  EXPECT_EQ(group->owners.size(), 4u);
}

TEST_F(GroupsTest, ALongLogBeginsAnewAndAStartReadsTheSnapshot) {
  config_.catalog_entries = 20;
  Member a{"a"};
  beat(a);
  for (uint64_t i = 1; i <= 40; ++i) {
    ASSERT_EQ(commit(a, 0, i), "done");
    pass_ms(100);
    beat(a);
  }
  for (int i = 0; i < 50; ++i) poll();
  ASSERT_GT(store_->replicas().at(kAlone).start.index, Index{20});

  store::MemoryStateStore blank;
  GroupLog log(turn_, broker_state_, *store_, blank, replicas_, reporter_,
               replicas_.find(kAlone)->spec, [](Index, const auto&, const auto&) {});
  log.advance();

  ASSERT_NE(log.table().find("g"), nullptr);
  EXPECT_EQ(log.table().offsets_of("g").at(0).offset, Offset{40});
  EXPECT_EQ(log.table().find("g")->members.size(), 1u);
}

TEST_F(GroupsTest, CommitsThatNeverPauseWaitForASnapshotInSteps) {
  config_.catalog_entries = 20;
  config_.snapshot_step_bytes = 1;
  const auto start_commit = [&](const std::string& group, uint64_t offset) {
    groups_.handle(client(++requests_),
                   wire::CommitOffsetsRequest{{group, "", {{{topic_, 0}, Offset{offset}}}}});
  };
  for (const char* group : {"a", "b", "c"}) start_commit(group, 7);
  for (uint64_t i = 1; i <= 60; ++i) {
    start_commit("g", i);
    pass_ms(100);
    poll();
  }
  for (int i = 0; i < 10; ++i) pass_ms(100);

  EXPECT_EQ(std::ranges::count_if(answers(), [](const auto& one) { return !one.error; }), 63);
  ASSERT_GT(store_->replicas().at(kAlone).start.index, Index{20});
  store::MemoryStateStore blank;
  GroupLog log(turn_, broker_state_, *store_, blank, replicas_, reporter_,
               replicas_.find(kAlone)->spec, [](Index, const auto&, const auto&) {});
  log.advance();
  EXPECT_EQ(log.table().groups().size(), 4u);
  EXPECT_EQ(log.table().offsets_of("g").at(0).offset, Offset{60});
}

class UnknownGroupEntry : public GroupsTester, public testing::WithParamInterface<int> {};

TEST_P(UnknownGroupEntry, StopsTheApplier) {
  const auto kind = static_cast<EntryKind>(GetParam());
  ASSERT_TRUE(replicas_.propose(*replicas_.find(kAlone), kind, 0, view_of("unknown"), 0).ok());
  act();

  Member member{"m"};
  EXPECT_EQ(beat(member), "no-leader");
  EXPECT_NE(broker_state_.unsupported_entry.find("__groups/0"), std::string::npos);
}
INSTANTIATE_TEST_SUITE_P(CommandAndKind, UnknownGroupEntry,
                         testing::Values(static_cast<int>(EntryKind::kGroups), 99));

}  // namespace
}  // namespace strandlog::broker
