// GroupCore: what a member says and hears, and when it takes itself to be out.
#include "client/consumer/group_core.h"

#include <gtest/gtest.h>

#include "tests/client/fake_world.h"

namespace strandlog::client {
namespace {

struct News : GroupSink {
  std::vector<std::set<TopicPartition>> all;
  std::vector<Error> losses, silences;
  std::vector<std::string> lacks;
  void assigned(std::set<TopicPartition> partitions) override {
    all.push_back(std::move(partitions));
  }
  void lost(Error why) override { losses.push_back(std::move(why)); }
  void unheard(Error why) override { silences.push_back(std::move(why)); }
  void gone(const std::string& topic, Error) override { lacks.push_back(topic); }
};

class GroupCoreTest : public testing::Test {
 protected:
  explicit GroupCoreTest(const std::string& instance = "") : world_(4) {
    wire::MetadataAnswer::Topic groups;
    groups.name = wire::kGroupsTopic;
    groups.id = uuid_of<TopicId>(99);
    groups.partitions.push_back({0, group_of(90), true, BrokerId{2}, Term{1}, {}});
    world_.metadata.topics.push_back(groups);
    core_ = std::make_unique<GroupCore>(world_.core.requests(), world_.core.router(),
                                        world_.core.any(), news_,
                                        GroupSettings{.group = "g",
                                                      .instance = instance,
                                                      .session_ms = 10'000,
                                                      .max_poll_ms = 60'000,
                                                      .untold_ms = 2'000},
                                        [this] { return "member" + std::to_string(++ids_); });
    world_.core.add(*core_);
  }
  void subscribe() {
    core_->polled(world_.now);
    core_->subscribe({"t"});
    world_.pass_ms(300);
  }
  wire::GroupHeartbeatRequest next(Asked& asked) {
    asked = world_.take();
    return asked.body<wire::GroupHeartbeatRequest>();
  }
  void assign(const Asked& asked, uint64_t generation, const std::vector<uint32_t>& numbers) {
    wire::GroupHeartbeatAnswer answer{generation, {}};
    for (uint32_t number : numbers) answer.assigned.push_back({kTopic, number});
    world_.answer(asked, answer);
    world_.settle();
  }

  /// Makes it a member that reads partition 0; its heartbeat, which waits for news.
  Asked reads_first() {
    subscribe();
    Asked asked;
    next(asked);
    assign(asked, 3, {0});
    core_->reads(news_.all[0]);
    world_.settle();
    next(asked);
    return asked;
  }

  /// It reads partitions 0 and 1, and was told to read 0 alone.
  Asked is_to_let_go_of_the_second() {
    subscribe();
    Asked asked;
    next(asked);
    assign(asked, 3, {0, 1});
    core_->reads({{"t", 0}, {"t", 1}});
    world_.settle();
    next(asked);
    assign(asked, 4, {0});
    return asked;
  }

  FakeWorld world_;
  News news_;
  int ids_ = 0;
  std::unique_ptr<GroupCore> core_;
};

TEST_F(GroupCoreTest, TellsWhatItIsToReadAndThenWhatItReads) {
  subscribe();
  Asked asked;
  EXPECT_EQ(next(asked).generation, 0u);
  EXPECT_EQ(asked.address, address_of(2));
  assign(asked, 3, {0, 2});
  ASSERT_EQ(news_.all.size(), 1u);
  EXPECT_EQ(news_.all[0], (std::set<TopicPartition>{{"t", 0}, {"t", 2}}));
  EXPECT_TRUE(world_.inbox.empty()) << "nobody has begun to read yet";

  core_->reads(news_.all[0]);
  world_.settle();

  auto request = next(asked);
  EXPECT_EQ(request.generation, 3u);
  EXPECT_EQ(request.owned.size(), 2u);
}

// The group takes it back before its leader has said that the topic is gone.
TEST_F(GroupCoreTest, TellsOnceThatItsTopicIsGone) {
  const Asked waits = reads_first();
  world_.metadata.topics.erase(world_.metadata.topics.begin());
  assign(waits, 4, {});
  core_->reads({});
  world_.pass_ms(20'000);
  EXPECT_EQ(news_.lacks, std::vector<std::string>{"t"});
}

TEST_F(GroupCoreTest, SaysNothingOfATopicThatOthersRead) {
  const Asked waits = reads_first();
  assign(waits, 4, {});
  core_->reads({});
  world_.pass_ms(20'000);
  EXPECT_TRUE(news_.lacks.empty());
}

TEST_F(GroupCoreTest, SaysAtOnceWhatItLetsGo) {
  Asked asked = is_to_let_go_of_the_second();
  ASSERT_TRUE(world_.inbox.empty());

  core_->reads({{"t", 0}});
  world_.settle();

  EXPECT_EQ(next(asked).owned.size(), 1u);
}

TEST_F(GroupCoreTest, KeepsWhatItLetsGoUntilItHasCommittedThere) {
  Asked asked = is_to_let_go_of_the_second();
  core_->commit(world_.now, {{{"t", 1}, 5}}, {});
  core_->reads({{"t", 0}});
  world_.settle();
  const Asked commit = world_.take();
  EXPECT_EQ(next(asked).owned.size(), 2u) << "another would begin before it";
  assign(asked, 4, {0});
  EXPECT_TRUE(world_.inbox.empty()) << "it has nothing else to say yet";

  world_.answer(commit, wire::CommitOffsetsAnswer{});
  world_.settle();

  EXPECT_EQ(next(asked).owned.size(), 1u);
}

TEST_F(GroupCoreTest, KeepsItNoLongerThanThatWhileItCommitsElsewhere) {
  Asked asked = is_to_let_go_of_the_second();
  core_->commit(world_.now, {{{"t", 0}, 5}, {{"t", 1}, 7}}, {});
  core_->reads({{"t", 0}});
  core_->commit(world_.now, {{{"t", 0}, 6}}, {});
  world_.settle();
  Asked first = world_.take();
  EXPECT_EQ(next(asked).owned.size(), 2u);

  world_.answer(first, wire::CommitOffsetsAnswer{});
  world_.settle();

  EXPECT_TRUE(std::holds_alternative<wire::CommitOffsetsRequest>(world_.take().request.body));
  EXPECT_EQ(next(asked).owned.size(), 1u) << "another one can begin there";
}

TEST_F(GroupCoreTest, BeginsAnewAsAnotherMemberWhenItIsFenced) {
  subscribe();
  Asked asked;
  const std::string id = next(asked).member.id;
  assign(asked, 3, {0});
  core_->reads(news_.all[0]);
  world_.settle();
  next(asked);
  world_.refuse(asked, {strandlog::Code::kFenced, "out", {}, {}});
  world_.settle();

  ASSERT_EQ(news_.losses.size(), 1u);
  auto again = next(asked);
  EXPECT_NE(again.member.id, id);
  EXPECT_EQ(again.generation, 0u);
  EXPECT_TRUE(again.owned.empty());
}

TEST_F(GroupCoreTest, IsOutWhenNobodyAnswersForItsSession) {
  subscribe();
  Asked asked;
  next(asked);
  assign(asked, 3, {0});
  core_->reads(news_.all[0]);
  world_.pass_ms(9'000);
  EXPECT_TRUE(news_.losses.empty());
  world_.pass_ms(2'000);
  ASSERT_EQ(news_.losses.size(), 1u);

  world_.inbox.clear();
  world_.pass_ms(1'000);
  EXPECT_TRUE(world_.inbox.empty()) << "the application still reads";
  core_->knows_loss();
  world_.pass_ms(1'000);
  const auto farewell = next(asked);
  EXPECT_EQ(farewell.member.id, "member1") << "nobody has to wait for its session";
  EXPECT_TRUE(farewell.leaves);
  world_.answer(asked, wire::GroupHeartbeatAnswer{});
  world_.pass_ms(1'000);
  const auto joins = next(asked);
  EXPECT_EQ(joins.member.id, "member2");
  EXPECT_FALSE(joins.leaves);
}

class GroupInstanceTest : public GroupCoreTest {
 protected:
  GroupInstanceTest() : GroupCoreTest("i") {}
  /// Its coordinator is silent for a session; its first heartbeat once the application knows.
  wire::GroupHeartbeatRequest returns(Asked& asked) {
    reads_first();
    world_.pass_ms(11'000);
    EXPECT_EQ(news_.losses.size(), 1u);
    world_.inbox.clear();
    core_->knows_loss();
    world_.pass_ms(1'000);
    return next(asked);
  }
};

TEST_F(GroupInstanceTest, LeavesItsPlaceToWhoeverCameMeanwhile) {
  Asked asked;
  const auto first = returns(asked);
  EXPECT_EQ(first.member.id, "member1");
  EXPECT_EQ(first.generation, 3u) << "0 would put the other one out";
  EXPECT_TRUE(first.owned.empty());
  world_.refuse(asked, {strandlog::Code::kConflict, "taken", {}, {}});
  world_.pass_ms(5'000);
  ASSERT_EQ(news_.losses.size(), 2u);
  EXPECT_EQ(news_.losses[1].code, Code::kConflict);
  EXPECT_TRUE(world_.inbox.empty());
}

TEST_F(GroupInstanceTest, TakesItsPlaceAgainWhenNobodyCame) {
  Asked asked;
  returns(asked);
  world_.refuse(asked, {strandlog::Code::kFenced, "silent", {}, {}});
  world_.pass_ms(1'000);
  const auto joins = next(asked);
  EXPECT_NE(joins.member.id, "member1");
  EXPECT_EQ(joins.generation, 0u);
  EXPECT_EQ(news_.losses.size(), 1u) << "it has heard of that";
}

TEST_F(GroupCoreTest, IsLostWhenItSubscribesToOthersWhileItLeavesUnpolled) {
  Asked asked = reads_first();
  for (int i = 0; i < 200; ++i) {
    assign(asked, 3, {0});
    world_.pass_ms(500);
    while (world_.inbox.empty()) world_.pass_ms(500);
    if (next(asked).leaves) break;
  }
  ASSERT_TRUE(asked.body<wire::GroupHeartbeatRequest>().leaves);
  ASSERT_TRUE(news_.losses.empty());
  core_->polled(world_.now);
  core_->subscribe({"t", "u"});
  EXPECT_EQ(news_.losses.size(), 1u) << "others may have read on";
}

TEST_F(GroupCoreTest, SaysOnceThatNobodyAnswersWhoeverItAsks) {
  subscribe();
  world_.pass_ms(29'000);
  EXPECT_TRUE(news_.silences.empty());
  for (int i = 0; i < 100; ++i) {
    core_->polled(world_.now);
    world_.pass_ms(1'000);
  }
  ASSERT_EQ(news_.silences.size(), 1u);
  EXPECT_EQ(news_.silences[0].code, Code::kUnreachable);
  EXPECT_EQ(news_.silences[0].retry, Retry::kSafe);
}

TEST_F(GroupCoreTest, BlamesNobodyWhileNoTopicMatches) {
  auto pattern = Expression::compile("^none$");
  ASSERT_TRUE(pattern.ok());
  core_->subscribe({}, {*pattern});
  for (int i = 0; i < 100; ++i) {
    core_->polled(world_.now);
    world_.pass_ms(1'000);
  }
  EXPECT_TRUE(news_.silences.empty());
}

TEST_F(GroupCoreTest, LeavesWhenNobodyPollsAndComesBackWhenSomebodyDoes) {
  const Time polled = world_.now;
  subscribe();
  for (int i = 0; i < 200 && news_.losses.empty(); ++i) {
    world_.pass_ms(500);
    if (!world_.inbox.empty()) {  // the coordinator takes its time
      Asked asked;
      auto request = next(asked);
      assign(asked, 3, {0});
      EXPECT_TRUE(!request.leaves || world_.now >= polled.plus_ms(62'000)) << "polls may be untold";
    }
    if (!news_.all.empty()) core_->reads(news_.all.back());
  }
  ASSERT_EQ(news_.losses.size(), 1u);
  EXPECT_EQ(news_.losses[0].code, Code::kTimeout);
  world_.pass_ms(5'000);
  EXPECT_TRUE(world_.inbox.empty());

  core_->polled(world_.now);
  world_.pass_ms(500);
  EXPECT_FALSE(world_.inbox.empty());
}

TEST_F(GroupCoreTest, CommitsOneAfterTheOtherAndAgainAfterAFailure) {
  Asked asked = reads_first();
  std::string outcomes;
  auto note = [&](Result<void> result) {
    outcomes += result.ok() ? "done " : std::string(code_name(result.error().code)) + " ";
  };
  core_->commit(world_.now, {{{"t", 0}, 5}}, note);
  core_->commit(world_.now, {{{"t", 0}, 6}}, note);
  world_.settle();
  ASSERT_EQ(world_.inbox.size(), 1u);
  asked = world_.take();
  EXPECT_EQ(asked.body<wire::CommitOffsetsRequest>().commit.items.at(0).offset, Offset{5});
  world_.refuse(asked, {strandlog::Code::kNoLeader, "election", {}, {}});
  world_.pass_ms(1'000);
  asked = world_.take();
  EXPECT_EQ(asked.body<wire::CommitOffsetsRequest>().commit.items.at(0).offset, Offset{5});
  world_.answer(asked, wire::CommitOffsetsAnswer{});
  world_.settle();
  asked = world_.take();
  world_.answer(asked, wire::CommitOffsetsAnswer{{{kTopic, 0}}});
  world_.settle();

  EXPECT_EQ(outcomes, "done fenced ");
}

// A damaged one gives way; where it was, a broker of another cluster may be by now.
TEST_F(GroupCoreTest, CommitsAgainWhenItsCoordinatorIsNoneAnyMore) {
  Asked asked = reads_first();
  bool is_done = false;
  core_->commit(world_.now, {{{"t", 0}, 5}},
                [&](const Result<void>& result) { is_done = result.ok(); });
  world_.settle();
  for (auto code : {strandlog::Code::kFaulty, strandlog::Code::kWrongIdentity}) {
    world_.refuse(world_.take(), {code, "", {}, {}});
    world_.pass_ms(1'000);
  }
  world_.answer(world_.take(), wire::CommitOffsetsAnswer{});
  world_.settle();
  EXPECT_TRUE(is_done);
}

TEST_F(GroupCoreTest, DoesNotDenyACommitOfWhichAnEarlierAttemptMayHaveCounted) {
  reads_first();
  std::optional<Written> written;
  core_->commit(world_.now, {{{"t", 0}, 5}},
                [&](const Result<void>& result) { written = result.error().written; });
  world_.settle();
  world_.refuse(world_.take(), {strandlog::Code::kStale, "it may be committed", {}, {}});
  world_.pass_ms(1'000);
  world_.answer(world_.take(), wire::CommitOffsetsAnswer{{wire::TopicPartition{}}});
  world_.settle();
  EXPECT_EQ(written, Written::kMaybe);
}

TEST_F(GroupCoreTest, LeavesOnceTheApplicationReadsNothingAnyMore) {
  Asked asked = reads_first();
  core_->subscribe({});
  world_.pass_ms(1'000);
  ASSERT_EQ(news_.all.size(), 2u);
  EXPECT_TRUE(news_.all[1].empty());
  EXPECT_TRUE(world_.inbox.empty()) << "others would read what it still commits";

  core_->commit(world_.now, {{{"t", 0}, 5}}, {});
  core_->reads({});
  world_.settle();
  asked = world_.take();
  EXPECT_EQ(asked.body<wire::CommitOffsetsRequest>().commit.member, "member1");
  world_.answer(asked, wire::CommitOffsetsAnswer{});
  world_.settle();
  EXPECT_TRUE(next(asked).leaves);
  world_.answer(asked, wire::GroupHeartbeatAnswer{});
  world_.settle();
  EXPECT_TRUE(core_->is_out());
}

TEST_F(GroupCoreTest, CommitsThatWaitGoAsOne) {
  Asked asked = reads_first();
  int done = 0;
  for (int64_t offset = 1; offset <= 100; ++offset) {
    core_->commit(world_.now, {{{"t", 0}, offset}},
                  [&](Result<void> result) { done += result.ok(); });
    world_.settle();
  }
  for (uint64_t offset : {1u, 100u}) {
    asked = world_.take();
    EXPECT_EQ(asked.body<wire::CommitOffsetsRequest>().commit.items.at(0).offset, Offset{offset});
    world_.answer(asked, wire::CommitOffsetsAnswer{});
    world_.settle();
  }
  EXPECT_EQ(done, 100);
}

TEST_F(GroupCoreTest, CommitsNothingUnderAnotherName) {
  subscribe();
  Asked asked;
  next(asked);
  assign(asked, 3, {0});
  core_->reads(news_.all[0]);
  world_.settle();
  const Asked heartbeat = world_.take();
  std::vector<Result<void>> outcomes;
  for (int64_t offset : {5, 6}) {
    core_->commit(world_.now, {{{"t", 0}, offset}},
                  [&](Result<void> result) { outcomes.push_back(std::move(result)); });
  }
  world_.settle();
  asked = world_.take();
  world_.refuse(heartbeat, {strandlog::Code::kFenced, "out", {}, {}});
  world_.settle();

  ASSERT_EQ(outcomes.size(), 2u);
  for (const auto& outcome : outcomes) EXPECT_EQ(outcome.error().code, Code::kFenced);
  ASSERT_EQ(world_.inbox.size(), 1u);
  EXPECT_EQ(next(asked).generation, 0u) << "it joins anew, and says nothing else";
}

TEST_F(GroupCoreTest, CommitsNothingBeforeTheApplicationKnowsThatItWasLost) {
  subscribe();
  Asked asked;
  next(asked);
  assign(asked, 3, {0});
  core_->reads({{"t", 0}});
  world_.settle();
  next(asked);
  world_.refuse(asked, {strandlog::Code::kFenced, "out", {}, {}});
  world_.settle();
  next(asked);
  assign(asked, 5, {0});  // it owns the same again; others may have read on meanwhile
  std::string outcomes;
  auto note = [&](const Result<void>& result) { outcomes += result.ok() ? "done " : "refused "; };
  core_->commit(world_.now, {{{"t", 0}, 5}}, note);
  world_.settle();
  EXPECT_EQ(outcomes, "refused ");

  core_->knows_loss();
  core_->commit(world_.now, {{{"t", 0}, 9}}, note);
  world_.settle();
  world_.answer(world_.take(), wire::CommitOffsetsAnswer{});
  world_.settle();
  EXPECT_EQ(outcomes, "refused done ");
}

TEST_F(GroupCoreTest, LetsGoOfATopicBeforeItReadsTheOneThatWasMadeAnew) {
  subscribe();
  Asked asked;
  next(asked);
  assign(asked, 3, {0});
  core_->reads({{"t", 0}});
  world_.settle();
  next(asked);
  const auto made_anew = uuid_of<TopicId>(8);
  world_.metadata.topics.at(0).id = made_anew;
  world_.metadata.catalog_index += 1;
  world_.answer(asked, wire::GroupHeartbeatAnswer{4, {{made_anew, 0}}});
  world_.pass_ms(1'000);
  ASSERT_EQ(news_.all.size(), 2u);
  EXPECT_TRUE(news_.all.back().empty());
  core_->commit(world_.now, {{{"t", 0}, 5}}, {});
  world_.settle();
  const Asked commit = world_.take();
  EXPECT_EQ(commit.body<wire::CommitOffsetsRequest>().commit.items.at(0).where.topic, kTopic);
  world_.answer(commit, wire::CommitOffsetsAnswer{});

  core_->reads({});
  world_.settle();
  EXPECT_TRUE(next(asked).owned.empty());
  world_.answer(asked, wire::GroupHeartbeatAnswer{5, {{made_anew, 0}}});
  world_.settle();
  EXPECT_EQ(news_.all.back(), (std::set<TopicPartition>{{"t", 0}}));
}

// Who asks for it before the client knows that it exists is told that it does not.
TEST_F(GroupCoreTest, LearnsOfAnAddedPartitionBeforeItReadsThere) {
  Asked asked = reads_first();
  world_.mute_metadata = true;
  assign(asked, 4, {0, 4});
  world_.pass_ms(100);
  EXPECT_EQ(news_.all.size(), 1u);
  world_.pass_ms(4'000);
  EXPECT_EQ(next(asked).owned.size(), 2u) << "another would be given it";

  world_.mute_metadata = false;
  for (auto& topic : world_.metadata.topics) {
    if (topic.name == "t") {
      topic.partitions.push_back({4, group_of(4), true, BrokerId{1}, Term{1}, {}});
    }
  }
  world_.pass_ms(10'000);

  ASSERT_EQ(news_.all.size(), 2u);
  EXPECT_EQ(news_.all[1], (std::set<TopicPartition>{{"t", 0}, {"t", 4}}));
}

TEST_F(GroupCoreTest, ReadsTopicsThatMatchAPatternAndThoseThatComeLater) {
  core_->polled(world_.now);
  auto pattern = Expression::compile("^(t|u.*)$");
  ASSERT_TRUE(pattern.ok());
  core_->subscribe({}, {*pattern});
  world_.pass_ms(300);
  Asked asked;
  EXPECT_EQ(next(asked).member.topics, std::vector<std::string>{"t"});

  wire::MetadataAnswer::Topic later = world_.metadata.topics[0];
  later.name = "u2";
  later.id = uuid_of<TopicId>(8);
  world_.metadata.topics.push_back(later);
  world_.pass_ms(31'000);

  ASSERT_FALSE(world_.inbox.empty());
  std::vector<std::string> topics;
  while (!world_.inbox.empty()) topics = next(asked).member.topics;
  EXPECT_EQ(topics, (std::vector<std::string>{"t", "u2"}));
}

TEST_F(GroupCoreTest, KeepsQuietUntilTheApplicationReadsWhatItWasTold) {
  subscribe();
  Asked asked;
  next(asked);
  assign(asked, 3, {0});
  core_->reads({{"t", 0}});
  world_.settle();
  next(asked);
  assign(asked, 4, {0, 1});
  world_.pass_ms(3'500);
  next(asked);
  assign(asked, 5, {0});  // what it reads, but it was told of another since
  world_.settle();
  EXPECT_TRUE(world_.inbox.empty());
}

}  // namespace
}  // namespace strandlog::client
