// ProducerCore: batching, order, retries, completion.
#include "client/producer/producer_core.h"

#include <gtest/gtest.h>

#include "tests/client/producer_tester.h"

namespace strandlog::client {
namespace {

TEST(ProducerCore, FindsAddedPartitionsWithinTheAgeOfItsMetadata) {
  ProducerConfig config = plain();
  config.metadata_max_age = milliseconds{1000};
  ProducerTester producer(config);
  auto send = [&] {
    producer.send_alone("a");
    producer.world.pass_ms(50);
    producer.ack(producer.world.take(), 0);
    producer.world.settle();
  };
  send();
  producer.world.metadata.topics[0].partitions.push_back(
      {1, group_of(1), true, BrokerId{1}, Term{1}, {}});
  send();
  EXPECT_EQ(producer.send("b", 1), Accumulator::Verdict::kUnknownPartition);

  producer.world.pass_ms(1000);
  send();
  send();

  EXPECT_NE(producer.send("b", 1), Accumulator::Verdict::kUnknownPartition);
}

TEST(ProducerCore, CompletesEachRecordWithItsOffset) {
  ProducerTester producer(plain());
  producer.send("a");
  producer.send("b");
  producer.world.settle();

  Asked asked = producer.world.take();
  EXPECT_EQ(asked.address, address_of(1));
  EXPECT_EQ(ProducerTester::values(asked), "a,b");
  producer.ack(asked, 40);
  producer.world.settle();

  EXPECT_EQ(producer.outcomes, "a=40 b=41");
  EXPECT_EQ(producer.accumulator.totals().acked, 2u);
  EXPECT_TRUE(producer.accumulator.completed_below(UINT64_MAX));
}

TEST(ProducerCore, GathersWhileARequestIsOut) {
  ProducerTester producer(plain());
  producer.send("a");
  producer.world.settle();
  for (const char* value : {"b", "c", "d"}) {
    producer.send(value);
    producer.world.settle();
  }
  ASSERT_EQ(producer.world.inbox.size(), 1u);

  producer.ack(producer.world.take(), 0);
  producer.world.settle();

  ASSERT_EQ(producer.world.inbox.size(), 1u);
  EXPECT_EQ(ProducerTester::values(producer.world.take()), "b,c,d");
}

// Its leader always has something of the busy one.
TEST(ProducerCore, AQuietPartitionDoesNotWaitForABusyOne) {
  ProducerTester producer(plain(), 2);
  producer.send_alone("a", 0);
  producer.send("b", 1);
  producer.world.pass_ms(9);
  EXPECT_EQ(producer.world.inbox.size(), 1u) << "it gathers for a moment";

  producer.world.pass_ms(1);

  EXPECT_EQ(producer.world.inbox.size(), 2u);
}

TEST(ProducerCore, WaitsForLinger) {
  ProducerConfig config = plain();
  config.linger = milliseconds(20);
  ProducerTester producer(config);
  producer.send("a");
  producer.world.pass_ms(19);
  EXPECT_TRUE(producer.world.inbox.empty());

  producer.world.pass_ms(1);

  EXPECT_EQ(producer.world.inbox.size(), 1u);
}

TEST(ProducerCore, PacksPartitionsOfOneLeaderIntoOneRequest) {
  ProducerTester producer(plain(), 3);
  producer.world.lead(2, 2, 1);
  for (int32_t p : {0, 1, 2}) producer.send("v" + std::to_string(p), p);
  producer.world.settle();

  ASSERT_EQ(producer.world.inbox.size(), 2u);
  EXPECT_EQ(ProducerTester::values(producer.world.take()), "v0|v1");
  EXPECT_EQ(producer.world.take().address, address_of(2));
}

TEST(ProducerCore, SplitsAtTheLargestRequest) {
  ProducerConfig config = plain();
  config.max_request_size = 300;
  ProducerTester producer(config);
  for (const char* value : {"a", "b", "c"}) {
    producer.send(std::string(100, *value));
    producer.accumulator.close_open();
  }
  producer.world.settle();

  ASSERT_EQ(producer.world.inbox.size(), 3u);
  EXPECT_EQ(producer.world.take().blobs.size(), 1u);
}

TEST(ProducerCore, SendsAgainInOrderAfterTheLinkBroke) {
  ProducerTester producer(plain());
  for (const char* value : {"a", "b", "c"}) producer.send_alone(value);
  ASSERT_EQ(producer.world.inbox.size(), 3u);
  producer.ack(producer.world.take(), 0);
  producer.world.settle();
  producer.world.inbox.clear();

  producer.world.net.absent.insert(address_of(1));
  producer.world.net.cut(address_of(1));
  producer.world.lead(0, 2, 2);
  producer.world.pass_ms(100);

  ASSERT_EQ(producer.world.inbox.size(), 1u);
  Asked again = producer.world.take();
  EXPECT_EQ(again.address, address_of(2));
  EXPECT_EQ(ProducerTester::values(again), "b|c");
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 2u);
  producer.ack(again, 1);
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "a=0 b=1 c=2");
}

TEST(ProducerCore, WaitsForAllAnswersBeforeSendingAgain) {
  ProducerTester producer(plain());
  for (const char* value : {"a", "b", "c"}) producer.send_alone(value);
  Asked a = producer.world.take();
  Asked b = producer.world.take();
  Asked c = producer.world.take();
  producer.fail(a, strandlog::Code::kNotLeader, 2);
  producer.world.pass_ms(400);
  producer.send_alone("d");
  EXPECT_TRUE(producer.world.inbox.empty()) << "b and c are still out";

  producer.fail(b, strandlog::Code::kStale);
  producer.world.pass_ms(1);
  EXPECT_TRUE(producer.world.inbox.empty()) << "c is still out";
  producer.fail(c, strandlog::Code::kNotLeader, 2);
  producer.world.pass_ms(1);

  ASSERT_EQ(producer.world.inbox.size(), 1u);
  Asked again = producer.world.take();
  EXPECT_EQ(again.address, address_of(2));
  EXPECT_EQ(ProducerTester::values(again), "a|b|c|d");
  // Only b was appended, perhaps: the others were clearly refused.
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 1u);
}

TEST(ProducerCore, CompletesInOrderWhenALaterBatchWasTaken) {
  ProducerTester producer(plain());
  for (const char* value : {"a", "b", "c"}) producer.send_alone(value);
  Asked a = producer.world.take();
  Asked b = producer.world.take();
  Asked c = producer.world.take();
  producer.fail(a, strandlog::Code::kTimeout);
  producer.ack(b, 5);
  producer.fail(c, strandlog::Code::kTimeout);
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "");

  producer.world.pass_ms(100);
  Asked again = producer.world.take();
  EXPECT_EQ(ProducerTester::values(again), "a|c");
  producer.ack(again, 6);
  producer.world.settle();

  EXPECT_EQ(producer.outcomes, "a=6 b=5 c=7");
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 2u);
}

TEST(ProducerCore, DropsTheLinkWhenARequestIsNotAnswered) {
  ProducerConfig config = plain();
  config.request_timeout = milliseconds(1000);
  ProducerTester producer(config);
  producer.send_alone("a");
  Asked silent = producer.world.take();

  producer.world.pass_ms(1200);

  Asked again = producer.world.take();
  EXPECT_NE(again.link, silent.link);
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 1u);
  producer.ack(silent, 3);  // too late: that link is gone
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "");
  producer.ack(again, 4);
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "a=4");
}

TEST(ProducerCore, LeavesASilentLeaderWhenAnotherLeads) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  Asked silent = producer.world.take();
  producer.world.pass_ms(1000);
  ASSERT_TRUE(producer.world.inbox.empty()) << "it may just be slow";
  int asked = producer.world.metadata_requests;
  EXPECT_GE(asked, 4);
  EXPECT_LE(asked, 8);

  producer.world.lead(0, 2, 2);
  producer.world.pass_ms(150);

  ASSERT_EQ(producer.world.inbox.size(), 1u);
  Asked again = producer.world.take();
  EXPECT_EQ(again.address, address_of(2));
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 1u);
  producer.ack(silent, 3);  // too late: that link is gone
  producer.ack(again, 4);
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "a=4");
}

// Its disk may be slow, and the records of the partition that stays would be written twice.
TEST(ProducerCore, StaysWithASilentLeaderOfAnythingThatItWaitsFor) {
  ProducerTester producer(plain(), 2);
  producer.send("a", 0);
  producer.send_alone("b", 1);
  producer.world.inbox.clear();
  producer.world.lead(0, 2, 2);
  producer.world.pass_ms(2000);
  EXPECT_TRUE(producer.world.inbox.empty());
}

// As when a leadership is handed over: refused meanwhile, then told who leads.
TEST(ProducerCore, FollowsAHintAtOnceAfterABusyLeader) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  producer.fail(producer.world.take(), strandlog::Code::kBusy);
  producer.world.pass_ms(10);
  producer.fail(producer.world.take(), strandlog::Code::kNotLeader, 2);
  producer.world.pass_ms(1);

  ASSERT_EQ(producer.world.inbox.size(), 1u);
  Asked again = producer.world.take();
  EXPECT_EQ(again.address, address_of(2));
  producer.fail(again, strandlog::Code::kNotLeader, 1);
  producer.world.pass_ms(1);
  EXPECT_TRUE(producer.world.inbox.empty()) << "brokers that name each other get a pause";
}

TEST(ProducerCore, FailsAfterTheDeliveryTimeout) {
  ProducerConfig config = plain();
  config.delivery_timeout = milliseconds(700);
  ProducerTester producer(config);
  producer.world.net.absent = {address_of(1), address_of(2), address_of(3)};
  producer.send("never sent");
  producer.world.pass_ms(699);
  EXPECT_EQ(producer.outcomes, "");
  producer.world.pass_ms(1);
  EXPECT_EQ(producer.outcomes, "never sent=timeout");
  EXPECT_EQ(producer.last_error.written, Written::kNo);
}

TEST(ProducerCore, SaysMaybeWhenTheTimedOutBatchWasSent) {
  ProducerConfig config = plain();
  config.delivery_timeout = milliseconds(700);
  ProducerTester producer(config);
  producer.send_alone("a");
  producer.world.pass_ms(700);
  EXPECT_EQ(producer.outcomes, "a=timeout");
  EXPECT_EQ(producer.last_error.written, Written::kMaybe);
}

TEST(ProducerCore, TellsWhatStoppedItNotWhatFollowedFromThat) {
  ProducerConfig config = plain();
  config.delivery_timeout = milliseconds(700);
  ProducerTester producer(config, 1, {});
  for (const char* value : {"a", "b"}) producer.send_alone(value);
  producer.fail(producer.world.take(), strandlog::Code::kDiskFull, 0, "no space");
  producer.fail(producer.world.take(), strandlog::Code::kBusy, 0, "this attempt is over");
  producer.world.pass_ms(700);
  EXPECT_EQ(producer.outcomes, "a=timeout b=timeout");
  EXPECT_TRUE(producer.last_error.text.ends_with("no space")) << producer.last_error.text;
}

TEST(ProducerCore, FailsWhatCanNeverSucceedAndGoesOn) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  producer.send_alone("b");
  producer.fail(producer.world.take(), strandlog::Code::kTooLarge);
  producer.ack(producer.world.take(), 0);
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "a=too-large b=0");
  EXPECT_EQ(producer.last_error.written, Written::kNo);
}

TEST(ProducerCore, FindsTheRefusedBatchOfAnItem) {
  ProducerTester producer(plain());
  for (const char* value : {"a", "b", "c"}) {
    producer.send(value);
    producer.accumulator.close_open();
  }
  producer.world.settle();
  producer.fail(producer.world.take(), strandlog::Code::kTooLarge);
  for (const char* value : {"a", "b", "c"}) {
    producer.world.pass_ms(100);
    ASSERT_EQ(producer.world.inbox.size(), 1u);
    Asked alone = producer.world.take();
    EXPECT_EQ(ProducerTester::values(alone), value);
    if (*value == 'b') {
      producer.fail(alone, strandlog::Code::kTooLarge);
    } else {
      producer.ack(alone, *value == 'a' ? 0 : 1);
    }
  }
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "a=0 b=too-large c=1");
}

// A topic may take less than a producer packs together.
TEST(ProducerCore, SendsInHalvesWhatIsTooLong) {
  ProducerTester producer(plain());
  for (const char* value : {"a", "b", "too long", "c", "d"}) producer.send(value);
  producer.world.settle();
  std::string taken;
  for (uint64_t end = 0; producer.accumulator.totals().acked < 4;) {
    producer.world.pass_ms(1000);
    ASSERT_EQ(producer.world.inbox.size(), 1u);
    Asked asked = producer.world.take();
    const std::string values = ProducerTester::values(asked);
    taken += values + ";";
    const auto count = static_cast<uint64_t>(std::count(values.begin(), values.end(), ',')) + 1;
    if (count > 2 || values.find("too long") != std::string::npos) {
      producer.fail(asked, strandlog::Code::kTooLarge);
    } else {
      producer.ack(asked, end);
      end += count;
    }
    producer.world.settle();
    EXPECT_EQ(producer.accumulator.completed_below(producer.accumulator.next_batch_id()), end == 4);
  }
  EXPECT_EQ(taken, "a,b,too long,c,d;a,b;too long,c,d;too long;c,d;");
  EXPECT_EQ(producer.outcomes, "a=0 b=1 too long=too-large c=2 d=3");
}

TEST(ProducerCore, SendsInHalvesWhatFewOfItsRecordsAskAbout) {
  ProducerTester producer(plain());
  producer.send("a");
  for (const char* value : {"b", "c", "d", "e"}) {
    Record record;
    record.topic = "t";
    record.partition = 0;
    record.value = value;
    Callback none;
    Error refusal;
    producer.accumulator.append(producer.world.now, 1, record, none, refusal);
  }
  producer.world.settle();
  producer.fail(producer.world.take(), strandlog::Code::kTooLarge);
  for (uint64_t end : {0, 2}) {
    producer.world.settle();
    producer.ack(producer.world.take(), end);
  }
  producer.world.settle();
  EXPECT_EQ(producer.outcomes, "a=0");
  EXPECT_EQ(producer.accumulator.totals().acked, 5u);
}

TEST(ProducerCore, FailsTheRecordsOfADeletedTopic) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  producer.world.metadata.topics.clear();
  producer.fail(producer.world.take(), strandlog::Code::kNotFound);
  producer.world.pass_ms(10);  // metadata takes longer
  producer.fail(producer.world.take(), strandlog::Code::kNotFound);
  producer.world.pass_ms(300);
  EXPECT_EQ(producer.outcomes, "a=not-found");
  EXPECT_EQ(producer.send("b"), Accumulator::Verdict::kUnknownTopic);
}

TEST(ProducerCore, TakesNoAnswerOfAnotherTopicForThatOfADeletedOne) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  Asked asked = producer.world.take();
  producer.world.metadata.topics.clear();
  producer.world.core.router().want("t");
  producer.world.pass_ms(100);

  wire::ProduceAnswer answer;
  answer.items.push_back(
      {{kTopic, 0}, wire::WireError{strandlog::Code::kNotFound, "", {}, ""}, {}});
  answer.items.push_back({{uuid_of<TopicId>(8), 0}, std::nullopt, Offset{40}, 1});
  producer.world.answer(asked, answer);
  producer.world.pass_ms(300);

  EXPECT_EQ(producer.outcomes, "a=not-found");
}

// Its answer comes once metadata names the one that was made anew.
TEST(ProducerCore, KnowsThatADeletedTopicDidNotTakeWhatItRefuses) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  Asked asked = producer.world.take();
  producer.world.metadata.topics[0].id = uuid_of<TopicId>(8);
  producer.world.core.router().want("t");
  producer.world.pass_ms(100);

  producer.fail(asked, strandlog::Code::kNotFound);
  producer.world.pass_ms(300);

  EXPECT_EQ(producer.world.inbox.size(), 1u);
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 0u);
}

// FakeWorld::settle() does not return while a turn is always due.
TEST(ProducerCore, RestsWhileADeletedTopicHasARequestUnderWay) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  producer.world.metadata.topics.clear();
  producer.world.core.router().want("t");
  producer.world.pass_ms(100);
  producer.world.mute_metadata = true;
  producer.world.pass_ms(1'500);  // what it heard is old by now
  producer.send_alone("b");
  producer.world.mute_metadata = false;

  producer.world.pass_ms(2'000);

  EXPECT_EQ(producer.outcomes, "");
  producer.fail(producer.world.take(), strandlog::Code::kNotFound);
  producer.world.pass_ms(300);
  EXPECT_EQ(producer.outcomes, "a=not-found b=not-found");
}

TEST(ProducerCore, FailsTheRecordsOfAPartitionThatTheTopicNoLongerHas) {
  ProducerTester producer(plain(), 2);
  producer.send_alone("a", 1);
  producer.world.metadata.topics[0].id = uuid_of<TopicId>(8);
  producer.world.metadata.topics[0].partitions.resize(1);
  producer.fail(producer.world.take(), strandlog::Code::kNotFound);
  producer.world.pass_ms(10);  // metadata takes longer
  producer.fail(producer.world.take(), strandlog::Code::kNotFound);
  producer.world.pass_ms(300);
  EXPECT_EQ(producer.outcomes, "a=not-found");
}

TEST(ProducerCore, RetriesNotFoundWhileTheTopicExists) {
  ProducerTester producer(plain());
  producer.send_alone("a");
  producer.fail(producer.world.take(), strandlog::Code::kNotFound);
  producer.world.pass_ms(300);
  EXPECT_EQ(producer.outcomes, "");
  EXPECT_EQ(producer.world.inbox.size(), 1u);
}

TEST(ProducerCore, CompletesWithoutAnAnswerWhenAcksIsNone) {
  ProducerConfig config = plain();
  config.acks = Acks::kNone;
  ProducerTester producer(config);
  producer.send_alone("a");
  EXPECT_EQ(producer.outcomes, "a=-1");
  EXPECT_EQ(producer.world.take().body<wire::ProduceRequest>().acks, 0);
}

TEST(ProducerCore, KeepsAcksNoneUntilTheTransportTakesIt) {
  ProducerConfig config = plain();
  config.acks = Acks::kNone;
  ProducerTester producer(config);
  producer.send_alone("a");
  producer.world.net.full = true;
  producer.send_alone("b");
  EXPECT_EQ(producer.outcomes, "a=-1");
  producer.world.net.full = false;
  producer.world.pass_ms(100);
  EXPECT_EQ(producer.outcomes, "a=-1 b=-1");
}

TEST(ProducerCore, CompletesEachSendOnceWhenClosed) {
  ProducerTester producer(plain());
  producer.send_alone("acked");
  producer.send_alone("sent");
  producer.send("open");
  producer.ack(producer.world.take(), 0);
  producer.world.settle();
  Asked late = producer.world.take();

  producer.core->abort();
  producer.ack(late, 1);
  producer.world.settle();

  EXPECT_EQ(producer.outcomes, "acked=0 sent=closed open=closed");
  EXPECT_EQ(producer.last_error.written, Written::kMaybe);
  EXPECT_TRUE(producer.accumulator.completed_below(UINT64_MAX));
}

TEST(ProducerCore, HoldsRequestsPerLeaderDown) {
  ProducerTester producer(plain(), 1, {2, 2});
  for (const char* value : {"a", "b", "c", "d"}) producer.send_alone(value);
  EXPECT_EQ(producer.world.inbox.size(), 2u);
  producer.ack(producer.world.take(), 0);
  producer.world.settle();
  ASSERT_EQ(producer.world.inbox.size(), 2u);
  EXPECT_EQ(ProducerTester::values(producer.world.inbox.back()), "c|d");
}

TEST(ProducerCore, SendsAllAgainFromTheFirstRefusedRequestOfAPartition) {
  ProducerTester producer(plain(), 2, {});
  for (const char* value : {"a", "b", "c"}) producer.send_alone(value);
  ASSERT_EQ(producer.world.inbox.size(), 3u) << "one partition has several requests under way";

  producer.fail(producer.world.take(), strandlog::Code::kBusy);
  producer.world.pass_ms(100);
  ASSERT_EQ(producer.world.inbox.size(), 2u) << "nothing goes out before all are answered";
  producer.fail(producer.world.take(), strandlog::Code::kBusy);
  producer.fail(producer.world.take(), strandlog::Code::kBusy);
  producer.world.pass_ms(100);

  EXPECT_EQ(ProducerTester::values(producer.world.inbox.back()), "a|b|c");
  EXPECT_EQ(producer.accumulator.totals().possible_duplicates, 0u);
}

TEST(ProducerCore, WhatGathersBehindAcksNoneLeavesWithIt) {
  ProducerConfig config = plain();
  config.acks = Acks::kNone;
  ProducerTester producer(config);
  producer.send_alone("a");
  producer.world.net.full = true;
  producer.send_alone("b");
  producer.send("c");
  producer.world.settle();
  producer.world.net.full = false;
  Core& core = producer.world.core;
  for (int i = 0; i < 100 && producer.outcomes == "a=-1"; ++i) {
    producer.world.now = std::max(core.next_deadline(), Time{producer.world.now.us + 1});
    producer.world.settle();
  }
  EXPECT_EQ(producer.outcomes, "a=-1 b=-1 c=-1");
}

}  // namespace
}  // namespace strandlog::client
