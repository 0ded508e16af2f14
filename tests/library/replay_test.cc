// Replays, and the defaults that applications rely on, through the public headers.
#include "strandlog/replay.h"

#include <future>

#include "tests/library/live.h"

namespace strandlog::client {
namespace {

struct Collector : ReplayListener {
  Result<void> on_record(const ConsumedRecord& one) override {
    if (one.value == fails_at) return Error{.code = Code::kIo, .text = "the database is down"};
    values.push_back(one.value.value_or(""));
    return {};
  }
  std::vector<std::string> values;
  std::string fails_at = "-";
};

void send_all(Live& live, const std::vector<std::string>& values) {
  for (const std::string& value : values) ASSERT_DONE(live.producer.send_sync(record("t", value)));
}

TEST(Replay, PlansRunsAndCounts) {
  Live live;
  send_all(live, {"a", "b", "skip", "c"});
  const auto is_short = [](const ConsumedRecord& one) {
    return one.value.value_or("").size() == 1;
  };
  Replay replay =
      live.client.replay({.topic = "t", .from = Bound::at(1), .filter = is_short}).value();
  send_all(live, {"x"});
  EXPECT_EQ(replay.plan().ranges.at(0).to, 4);
  EXPECT_THAT(outcome(replay.run()), HasSubstr("needs a listener"));
  Collector collector;
  ASSERT_DONE(replay.rehearse(&collector));
  EXPECT_EQ(replay.receipt().matched, 2u);
  EXPECT_EQ(replay.receipt().written, 0u);
  ASSERT_DONE(replay.run(&collector));
  EXPECT_THAT(collector.values, ElementsAre("b", "c"));
  const ReplayReceipt& receipt = replay.receipt();
  EXPECT_EQ(std::tuple(receipt.read, receipt.matched, receipt.written), std::tuple(3u, 2u, 2u));
  EXPECT_TRUE(receipt.is_complete);
  EXPECT_THAT(outcome(replay.run(&collector)), HasSubstr("runs once"));
}

TEST(Replay, RecordsThatAreDeletedAfterThePlanAreAnError) {
  Live live;
  send_all(live, {"a", "b", "c"});
  Replay replay = live.client.replay({.topic = "t"}).value();
  ASSERT_DONE(live.admin.trim({{{"t", 0}, 2}}));
  Collector collector;
  EXPECT_THAT(outcome(replay.run(&collector)), HasSubstr("expired: the replay is not complete"));
  EXPECT_THAT(collector.values, ElementsAre("c"));
  EXPECT_TRUE(replay.receipt().is_finished);
  EXPECT_FALSE(replay.receipt().is_complete);
  EXPECT_EQ(replay.receipt().gaps.at(0).to, 2);
}

TEST(Replay, ANameStopsAtAGapUntilItIsAccepted) {
  Live live;
  send_all(live, {"a", "b", "c"});
  Replay replay = live.client.replay({.topic = "t", .name = "n"}).value();
  ASSERT_DONE(live.admin.trim({{{"t", 0}, 2}}));
  Collector collector;
  EXPECT_THAT(outcome(replay.run(&collector)), HasSubstr("a name stops there"));
  EXPECT_THAT(outcome(live.client.replay({.topic = "t", .name = "n"})), HasSubstr("out-of-range"));
  ASSERT_DONE(live.client.replay({.topic = "t", .skip_deleted = true, .name = "n"})
                  .value()
                  .run(&collector));
  EXPECT_THAT(collector.values, ElementsAre("c"));
}

TEST(Replay, ANameResumesAtTheRecordThatHasFailed) {
  Live live;
  send_all(live, {"a", "b", "c"});
  const ReplaySpec spec{.topic = "t", .name = "n"};
  Collector collector;
  collector.fails_at = "b";
  EXPECT_THAT(outcome(live.client.replay(spec).value().run(&collector)), HasSubstr("database"));
  collector.fails_at = "-";
  ASSERT_DONE(live.client.replay(spec).value().run(&collector));
  EXPECT_THAT(collector.values, ElementsAre("a", "b", "c"));
}

TEST(Replay, ARunFencesAnEarlierOneAndFollowsItsPosition) {
  Live live;
  ASSERT_DONE(live.admin.create_topic({"copy", 1, 1, {}}));
  send_all(live, {"a", "b", "c"});
  ReplaySpec spec{.topic = "t", .into = "copy", .name = "n"};
  std::optional<Replay> second;
  Replay third = live.client.replay(spec).value();
  spec.filter = [&](const ConsumedRecord& one) {
    if (one.offset == 1 && second) {
      EXPECT_EQ(outcome(second->run()), "ok");
    }
    return true;
  };
  spec.filter_name = "all";
  Replay first = live.client.replay(spec).value();
  spec.filter = {};
  second = live.client.replay(spec).value();
  EXPECT_THAT(outcome(first.run()), HasSubstr("conflict: "));
  EXPECT_THAT(outcome(third.run()), HasSubstr("another filter"));
  Collector collector;
  ASSERT_DONE(live.client.replay({.topic = "copy"}).value().run(&collector));
  EXPECT_THAT(collector.values, ElementsAre("a", "b", "c"));
}

TEST(LibraryDefaults, AQueueLeavesOutAbortedJobs) {
  Live live;
  live.create_queue();
  EXPECT_EQ(live.admin.describe_queue("q").value().configs.at("share.isolation.level"),
            "read_committed");
}

TEST(LibraryDefaults, AnAsynchronousCommitTakesOffsets) {
  Live live;
  Consumer consumer = member_of(live.client, "g");
  for (const int64_t offset : {7, -1}) {
    std::promise<std::string> done;
    consumer.commit_async({{{"t", 0}, offset}},
                          [&](const Result<void>& result) { done.set_value(outcome(result)); });
    EXPECT_THAT(done.get_future().get(), HasSubstr(offset < 0 ? "negative" : "ok"));
  }
  EXPECT_EQ(consumer.committed({"t"}).value().at({"t", 0}), 7);
}

// The record fails by its own timeout, and not because the producer has closed.
TEST(LibraryDefaults, AProducersDestructorWaitsForTheDeliveryTimeout) {
  Client client = connect_to({"127.0.0.1:1"});
  std::string result;
  {
    Producer producer = client.producer({.delivery_timeout = 5500ms}).value();
    ASSERT_DONE(producer.try_send(record("t", "x"),
                                  [&](const Result<Ack>& ack) { result = outcome(ack); }));
  }
  EXPECT_THAT(result, testing::Not(testing::AnyOf("", "ok", HasSubstr("closed"))));
}

}  // namespace
}  // namespace strandlog::client
