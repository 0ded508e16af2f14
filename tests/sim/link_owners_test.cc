// Topics, groups and queues that move one at a time.
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "strandlog/queue.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

int64_t offset_of(SimCluster& cluster, const std::string& group,
                  const std::string& topic = "plain") {
  auto described = cluster.admin().describe_group(group);
  const client::TopicPartition where{topic, 0};
  return described.ok() && described->offsets.contains(where) ? described->offsets[where] : -1;
}

void commit_offset(SimCluster& cluster, const std::string& group, int64_t offset,
                   const std::string& topic = "plain") {
  EXPECT_TRUE(cluster.admin().set_offsets(group, {{{topic, 0}, offset}}).ok());
}

TEST(LinkOwners, AGroupThatHasAdvancedOnlyHereHasMoved) {
  SmallLink story;
  story.append({"a", "b"});
  commit_offset(story.east, "billing", 1);
  story.settle();

  commit_offset(story.west, "billing", 3);
  story.restart_copy();
  story.settle();
  EXPECT_THAT(story.preview_promotion().waits, testing::IsEmpty());

  commit_offset(story.east, "billing", 2);
  story.expect_reason(story.west, "billing has consumed here, and may have advanced at the source");
  EXPECT_FALSE(story.may_promote());
  EXPECT_EQ(offset_of(story.west, "billing"), 3);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

/// Accepts the jobs of queue "q", apart from those with the value "bad". Returns their values.
std::vector<std::string> work_queue(SmallLink& story, SimCluster& cluster) {
  std::vector<std::string> values;
  story.run(cluster, [&](client::Client& client) {
    auto worker = client.queue_consumer("q").value();
    for (int polls = 0; polls < 4; ++polls) {
      const auto jobs = worker.poll(100);
      for (const client::Job& job : jobs.value()) {
        values.push_back(job.value.value());
        values.back() == "bad" ? worker.reject(job) : worker.accept(job);
      }
      EXPECT_THAT(worker.commit(), testing::IsEmpty());
    }
  });
  return values;
}

void create_queue(SmallLink& story) {
  EXPECT_TRUE(story.east.admin().create_topic({"letters", 1, 0, {}}).ok());
  EXPECT_TRUE(
      story.east.admin()
          .create_queue({"q",
                         {"plain"},
                         {{wire::kQueueReset, "earliest"}, {wire::kDeadLetterTopic, "letters"}}})
          .ok());
}

TEST(LinkOwners, AQueueWaitsForTheRecordsThatItsJobsMayHaveWritten) {
  SmallLink story(create_queue);
  story.append({"bad"});
  story.settle();
  const std::string letters(text_of(catalog_of(story.east).topic_named("letters")->id.bytes));
  story.script.rewrite<kafka::FetchRequest>([&](const auto&, auto& response) {
    for (auto& topic : response.topics) {
      if (topic.name == letters) topic.partitions.at(0).records = {};
    }
  });

  EXPECT_THAT(work_queue(story, story.east), testing::ElementsAre("first", "bad"));
  story.west.run_ms(80'000);

  story.expect_reason(story.west, "follow only once topic letters has caught up");
  EXPECT_THAT(story.reach(story.west, LinkAction::kFailOver, "failed-over").notes,
              has_line("once topic letters has caught up"));
  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("first", "bad"));
}

TEST(LinkOwners, AQueueWhoseNameIsTakenHereIsNotCopied) {
  SmallLink story;
  ASSERT_TRUE(story.west.admin().create_topic({"own", 1, 0, {}}).ok());
  ASSERT_TRUE(story.west.admin().create_queue({"q", {"own"}}).ok());
  create_queue(story);
  story.expect_reason(story.west, "queue q is not copied, because a queue that reads topic own");
  EXPECT_THAT(broker::topics_of_queue(catalog_of(story.west), "q"), testing::ElementsAre("own"));

  story.reach(story.west, LinkAction::kFailOver, "failed-over");
  for (const char* topic : {"plain", "keyed", "letters"})
    ASSERT_TRUE(story.west.admin().delete_topic(topic).ok());
  story.reach(story.west, LinkAction::kDelete, "failed-over");
  const auto plan = story.ask(story.west, {LinkAction::kCreate});
  EXPECT_EQ(plan.state, "planned");
  EXPECT_THAT(plan.problems, has_line("queue q is not copied"));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AQueueThatWasCreatedOnTheCopyIsNotReplacedByALaterOneOfTheSource) {
  SmallLink story;
  ASSERT_TRUE(
      story.west.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "earliest"}}}).ok());
  story.settle();
  ASSERT_TRUE(
      story.east.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "latest"}}}).ok());

  story.expect_reason(story.west, "queue q is not copied, because a queue that reads topic plain");
  story.restart_copy();
  story.settle();
  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("first"));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AReversalRefusesProgressWhoseResultsMayHaveBeenDeleted) {
  SmallLink story;
  story.reach(story.west, LinkAction::kFailOver, "failed-over");
  commit_offset(story.east, "billing", 1);
  ASSERT_TRUE(
      story.east.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "latest"}}}).ok());
  const wire::LinkRequest preview{.action = LinkAction::kReverse, .dry_run = true};
  EXPECT_THAT(story.ask(story.east, preview).notes, has_line("the source has none: billing q"));

  ASSERT_TRUE(story.east.admin().delete_topic("keyed").ok());
  EXPECT_THAT(story.ask(story.east, preview).problems, has_line("delete them here: billing q"));

  commit_offset(story.west, "billing", 0);
  ASSERT_TRUE(
      story.west.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "latest"}}}).ok());
  story.reach(story.east, LinkAction::kReverse, "copying");
  story.settle();
  EXPECT_EQ(offset_of(story.east, "billing"), 0);
  EXPECT_THAT(story.ask(story.east, {}).notes, testing::Not(has_line("is not copied")));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, ResultsThatTheLinkNoLongerAwaitsAreReported) {
  SmallLink story;
  ASSERT_TRUE(story.west.admin().create_topic({"taken", 1, 0, {}}).ok());
  ASSERT_TRUE(story.east.admin().create_topic({"taken", 1, 0, {}}).ok());
  story.settle();
  EXPECT_THAT(story.ask(story.west, {}).notes, has_line("no longer wait for topic taken"));

  story.ask(story.west, {.action = LinkAction::kFailOverTopics, .promoted_topics = {"plain"}});
  story.append({"late"});
  story.expect_reason(story.west, "topic plain has grown by 1 offset at the source beyond its");
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AQueueRefusesLocalChangesUntilItMovesAndThenKeepsItsJobs) {
  SmallLink story(create_queue);
  story.settle();
  const auto succeeds = [&](const wire::RequestBody& request) {
    return !story.west.port().ask_any(request, 5000, 5000).failure;
  };
  const wire::ChangeConfigs pause{{wire::ConfigEntity::Kind::kGroup, "q"},
                                  {{wire::kQueuePaused, "false"}}};
  const wire::TopicPartition where{catalog_of(story.west).topic_named("plain")->id, 0};
  EXPECT_FALSE(succeeds(pause));
  EXPECT_FALSE(succeeds(wire::QueueOffsetsRequest{
      .queue = "q", .items = {{where}}, .action = wire::QueueOffsetsRequest::Action::kPurge}));
  EXPECT_FALSE(story.west.admin().delete_queue("q").ok());

  story.repeat(story.west, {.action = LinkAction::kPromote, .promoted_groups = {"q"}},
               [](const auto& link) { return link.waits.empty(); });
  EXPECT_TRUE(succeeds(pause));
  ASSERT_TRUE(story.east.admin().delete_queue("q").ok());
  story.trim_source(1);
  story.settle();
  EXPECT_THAT(story.ask(story.west, {}).notes, has_line("records that the source has deleted: q"));
  story.expect(work_queue(story, story.west) == std::vector<std::string>{"first"},
               "a queue that has moved has lost its job");
  story.settle();
  EXPECT_EQ(story.west.admin().describe_topic("plain").value().partitions.at(0).start, 1);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, ALocalWorkerEndsTheLinksHoldOnAQueue) {
  SmallLink story(create_queue);
  EXPECT_THAT(work_queue(story, story.east), testing::ElementsAre("first"));
  story.append({"a"});
  story.settle();

  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("a"));
  story.append({"b"});
  story.restart_copy();
  story.settle();
  EXPECT_THAT(story.preview_promotion().waits, testing::IsEmpty());

  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("b"));
  EXPECT_THAT(work_queue(story, story.east), testing::ElementsAre("a", "b"));
  story.append({"c"});
  story.expect_reason(story.west, "queue q has finished jobs here, and may have advanced");

  ASSERT_TRUE(story.west.admin().delete_queue("q").ok());
  story.west.expect_healthy();
  story.reach(story.west, LinkAction::kPromote, "promoted");
  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("c"));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

wire::LinkRequest promotion_of(std::vector<std::string> topics, std::vector<std::string> groups) {
  return {.action = LinkAction::kPromote,
          .quiet_ms = 3000,
          .promoted_topics = std::move(topics),
          .promoted_groups = std::move(groups)};
}

void promote_by_name(SmallLink& story, const wire::LinkRequest& request) {
  story.repeat(story.west, request, [](const auto& link) { return link.waits.empty(); });
  story.west.run_ms(2000);
}

TEST(LinkOwners, APromotedTopicIsWritableWhileItsGroupsAndTheOtherTopicsFollow) {
  SmallLink story;
  story.append({"a", "b"});
  commit_offset(story.east, "left", 1);
  for (SimCluster* cluster : {&story.west, &story.east})
    ASSERT_TRUE(cluster->admin().create_topic({"unrelated", 1, 0, {}}).ok());
  story.settle();
  wire::LinkRequest request = promotion_of({"pl*"}, {});
  request.dry_run = true;
  EXPECT_THAT(story.ask(story.west, request).notes, has_line("their offsets keep following: left"));

  promote_by_name(story, promotion_of({"pl*"}, {}));

  EXPECT_EQ(story.put(story.west, "plain", "k", "new").value(), 3);
  EXPECT_FALSE(story.put(story.west, "keyed", "k", "refused").ok());
  story.append({"late"});
  commit_offset(story.east, "left", 4);
  story.restart_copy();
  story.expect_reason(story.west, "topic plain has grown by 1 offset at the source");
  story.expect(offset_of(story.west, "left") == 3, "a group skips the record that is at 3 here");
  story.reach(story.west, LinkAction::kFailOver, "failed-over");
  EXPECT_EQ(story.put(story.west, "plain", "k", "next").value(), 4);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, APromotionByNameDecidesOnlyForItsGroup) {
  SmallLink story;
  story.append({"a", "b"});
  for (const char* group : {"billing", "stray"}) commit_offset(story.east, group, 1);
  story.settle();
  for (const char* group : {"billing", "stray"}) {
    commit_offset(story.west, group, 3);
    commit_offset(story.east, group, 2);
  }

  promote_by_name(story, promotion_of({}, {"billing"}));

  story.settle();
  EXPECT_THAT(story.preview_promotion().waits,
              testing::ElementsAre(testing::HasSubstr("group stray")));
  EXPECT_EQ(offset_of(story.west, "billing"), 3);
  wire::LinkRequest typo = promotion_of({}, {"biling"});
  typo.name = "l";
  EXPECT_EQ(story.west.admin().link(typo).error().code, client::Code::kNotFound);
}

TEST(LinkOwners, AGroupIsNotPromotedBeforeTheCopyHasReachedIt) {
  SmallLink story;
  bool is_starved = true;
  story.script.rewrite<kafka::FetchRequest>([&](const auto&, auto& response) {
    for (auto& topic : response.topics) {
      if (is_starved) topic.partitions.at(0).records = {};
    }
  });
  story.append({"a"});
  commit_offset(story.east, "billing", 2);
  story.settle();
  EXPECT_THAT(story.ask(story.west, promotion_of({}, {"billing"})).waits,
              has_line("has not reached the position of group billing"));

  is_starved = false;
  promote_by_name(story, promotion_of({}, {"billing"}));

  commit_offset(story.east, "billing", 0);
  story.expect_reason(story.west, "billing was promoted, but is used at the source again");
  EXPECT_EQ(offset_of(story.west, "billing"), 2);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AQueueThatWasUsedHereBeforeItsFirstCopyKeepsItsJobsAndConfigs) {
  SmallLink story;
  story.append({"a"});
  story.settle();
  ASSERT_TRUE(
      story.west.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "earliest"}}}).ok());
  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("first", "a"));

  create_queue(story);
  story.settle();

  EXPECT_THAT(work_queue(story, story.west), testing::IsEmpty());
  EXPECT_NE(broker::queue_rule_of(catalog_of(story.west), "q").dead_letter_topic, "letters");
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AShareGroupThatWasUsedHereDoesNotMoveBack) {
  SmallLink story([](SmallLink& link) {
    link.disguise_source();
    link.script.rewrite<kafka::DescribeConfigsRequest>([](const auto&, auto& response) {
      for (auto& topic : response.resources)
        std::erase_if(topic.configs,
                      [](const auto& one) { return one.name == broker::kLinkServesState; });
    });
    create_queue(link);
  });
  EXPECT_THAT(work_queue(story, story.east), testing::ElementsAre("first"));
  story.append({"a"});
  story.settle();
  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("a"));

  ASSERT_TRUE(story.east.admin().delete_queue("q").ok());
  ASSERT_TRUE(
      story.east.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "earliest"}}}).ok());
  story.settle();

  EXPECT_THAT(work_queue(story, story.west), testing::IsEmpty());
  EXPECT_THAT(story.ask(story.west, {}).notes, has_line("copied without its dead jobs"));
}

TEST(LinkOwners, AListedQueueWhoseStateTheSourceHidesIsReported) {
  SmallLink story([](SmallLink& link) {
    link.script.rewrite<kafka::LinkStateRequest>(
        [](const auto&, auto& page) { page.queues.clear(); });
    create_queue(link);
  });

  story.expect_reason(story.west, "queue q is not copied");
  EXPECT_FALSE(story.may_promote());
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AGroupIsNotPromotedWhileOneOfItsTopicsIsNotCopied) {
  SmallLink story;
  for (SimCluster* cluster : {&story.west, &story.east})
    ASSERT_TRUE(cluster->admin().create_topic({"refunds", 1, 0, {}}).ok());
  for (const char* topic : {"plain", "refunds"}) commit_offset(story.east, "billing", 0, topic);
  story.settle();
  EXPECT_THAT(story.ask(story.west, promotion_of({}, {"billing"})).waits,
              has_line("group billing has offsets in topic refunds"));

  ASSERT_TRUE(story.west.admin().delete_topic("refunds").ok());
  promote_by_name(story, promotion_of({}, {"billing"}));

  EXPECT_EQ(offset_of(story.west, "billing", "refunds"), 0);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, DeletingAMovedTopicAtTheSourceIsNoProgressOfItsGroups) {
  SmallLink story;
  for (const char* topic : {"plain", "keyed"}) commit_offset(story.east, "billing", 1, topic);
  promote_by_name(story, promotion_of({"plain"}, {"billing"}));

  ASSERT_TRUE(story.east.admin().delete_topic("plain").ok());
  story.settle();

  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, AReversalUndoesAPromotionByNameUnlessTheTopicWasWrittenHere) {
  SmallLink story;
  commit_offset(story.east, "billing", 1);
  promote_by_name(story, promotion_of({"*"}, {"billing"}));
  ASSERT_TRUE(story.put(story.west, "keyed", "b", "ours").ok());
  story.append({"a"});
  commit_offset(story.east, "billing", 2);
  EXPECT_THAT(story.ask(story.west, {.action = LinkAction::kReverse}).notes,
              has_line("unless --adopt names them: keyed plain"));
  EXPECT_THAT(story.ask(story.west, {.action = LinkAction::kReverse, .adopted = {"*"}}).problems,
              has_line("keyed"));

  ASSERT_TRUE(story.west.admin().delete_group("billing").ok());
  story.ask(story.west, {.action = LinkAction::kReverse, .adopted = {"plain"}});
  story.settle();

  EXPECT_FALSE(story.put(story.west, "plain", "k", "refused").ok());
  EXPECT_TRUE(story.put(story.west, "keyed", "b", "more").ok());
  EXPECT_EQ(offset_of(story.west, "billing"), 2);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkOwners, ThePromotionOfAQueueNamesItsReadOnlyDeadLetterTopic) {
  SmallLink story(create_queue);
  story.settle();

  for (const std::string topic : {"plain", "letters"}) {
    wire::LinkRequest request = promotion_of({topic}, {"q"});
    request.dry_run = true;
    EXPECT_EQ(testing::Value(story.ask(story.west, request).notes, has_line("dead-letter topics")),
              topic == "plain");
  }
}

TEST(LinkOwners, ALongTransactionInAnotherTopicHoldsAQueueBack) {
  SmallLink story(create_queue);
  story.settle();
  ClientProcess writer(story.east, story.dice.fork(), 100);
  writer.start([](ClientProcess& self) {
    auto producer = self.client.producer({.transactional_id = "open"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send_sync({"keyed", 0, "k", "open", {}, {}}).ok());
    self.runtime->pause(50'000);
  });
  story.east.run_ms(2000);
  EXPECT_THAT(work_queue(story, story.east), testing::ElementsAre("first"));
  story.append({"a"});
  story.west.run_ms(25'000);

  EXPECT_THAT(story.reach(story.west, LinkAction::kFailOver, "failed-over").notes,
              has_line("topic keyed has the records behind an open transaction"));
  EXPECT_THAT(work_queue(story, story.west), testing::ElementsAre("first", "a"));
  story.east.run_ms(50'000);
}

TEST(LinkOwners, AQueueWhoseDeadLetterTopicIsLeftOutIsReported) {
  SmallLink story(create_queue, {.excluded = {"letters"}});
  story.expect_reason(story.west, "queue q lacks its dead-letter topic");

  ASSERT_TRUE(story.west.admin().create_topic({"letters", 1, 0, {}}).ok());

  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

}  // namespace
}  // namespace strandlog::sim
