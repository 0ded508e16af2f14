// A consumer as a member of a group: the public class over the real thread and transport.
#include <gtest/gtest.h>

#include <atomic>
#include <optional>

#include "strandlog/consumer.h"
#include "strandlog/producer.h"
#include "tests/client/tiny_broker.h"

namespace strandlog::client {
namespace {

constexpr milliseconds kPatience{60'000};
const TopicPartition kFirst{"t", 0};
const TopicPartition kSecond{"t", 1};

using Offsets = std::vector<int64_t>;

template <class T>
Code code_of(const Result<T>& result) {
  return result.ok() ? Code{} : result.error().code;
}

/// Ten records lie in t/0, which is the member's to read.
class ConsumerGroup : public testing::Test {
 protected:
  ConsumerGroup() {
    broker_.partitions = 2;
    broker_.groups.give({0});
    for (int i = 0; i < 10; ++i) send();
  }
  void send() {
    Record record;
    record.topic = "t";
    record.partition = 0;
    record.value = "x";
    ASSERT_TRUE(producer_->send_sync(record).ok());
  }
  std::optional<Consumer> member(ConsumerConfig config = {}, GroupListener* listener = nullptr) {
    config.group_id = "g";
    auto consumer = client_.consumer(config);
    EXPECT_TRUE(consumer.ok());
    EXPECT_TRUE(consumer->subscribe({"t"}, listener).ok());
    return std::move(*consumer);
  }
  static Offsets read(Consumer& consumer, size_t most) {
    auto polled = consumer.poll(most, kPatience);
    EXPECT_TRUE(polled.ok());
    EXPECT_TRUE(polled->events.empty()) << polled->events[0].error.text;
    Offsets offsets;
    for (const ConsumedRecord& record : polled->records) offsets.push_back(record.offset);
    return offsets;
  }
  /// What the first poll() that tells anything tells.
  static ConsumerEvent next_event(Consumer& consumer) {
    auto polled = consumer.poll(10, kPatience);
    EXPECT_TRUE(polled.ok());
    EXPECT_TRUE(polled->records.empty());
    EXPECT_EQ(polled->events.size(), 1u);
    return polled->events.empty() ? ConsumerEvent{} : polled->events[0];
  }
  static bool is_quiet(Consumer& consumer) {
    auto polled = consumer.poll(10, milliseconds(20));
    return polled.ok() && polled->records.empty() && polled->events.empty();
  }
  int64_t committed() const { return broker_.groups.committed(0); }

  TinyBroker broker_;
  Client client_ = connect(broker_.address);
  Result<Producer> producer_ = client_.producer({});
};

// ------------------------------------------------------------------------------------- commits

TEST_F(ConsumerGroup, CommitsByItselfInPollWhatThePollsBeforeGave) {
  ConsumerConfig config;
  config.auto_commit_interval = milliseconds(0);
  auto consumer = member(config);
  EXPECT_EQ(read(*consumer, 3), (Offsets{0, 1, 2}));
  EXPECT_LE(committed(), 0) << "an earlier, empty poll may have committed the start";
  EXPECT_EQ(read(*consumer, 3), (Offsets{3, 4, 5}));
  EXPECT_TRUE(comes_true([&] { return committed() == 3; }));
  EXPECT_EQ(read(*consumer, 1), (Offsets{6}));
  EXPECT_TRUE(comes_true([&] { return committed() == 6; }));
}

TEST_F(ConsumerGroup, CommitsAtItsEndAllButWhatTheLastPollGave) {
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 3), (Offsets{0, 1, 2}));
  EXPECT_EQ(read(*consumer, 3), (Offsets{3, 4, 5}));
  consumer.reset();
  EXPECT_EQ(committed(), 3);

  consumer = member();
  EXPECT_EQ(read(*consumer, 3), (Offsets{3, 4, 5})) << "it may not have been processed";
  ASSERT_TRUE(consumer->commit().ok());
  EXPECT_EQ(committed(), 6);
  consumer.reset();
  EXPECT_EQ(committed(), 6) << "it said that it was";
}

TEST_F(ConsumerGroup, CommitsAllItGaveOfWhatItGivesAway) {
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 10).size(), 10u);
  broker_.groups.give({});
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && consumer->assignment().empty(); }));
  EXPECT_EQ(committed(), 10);
}

TEST_F(ConsumerGroup, CommitsNothingByItselfUnlessItIsTo) {
  ConsumerConfig config;
  config.enable_auto_commit = false;
  config.auto_commit_interval = milliseconds(0);
  auto consumer = member(config);
  for (int64_t offset = 0; offset < 3; ++offset) EXPECT_EQ(read(*consumer, 1), (Offsets{offset}));
  broker_.groups.give({});
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && consumer->assignment().empty(); }));
  consumer.reset();
  EXPECT_EQ(committed(), -1);
}

TEST_F(ConsumerGroup, CommitsByItselfAgainWhatWasRefused) {
  broker_.groups.refuse_commits(strandlog::Code::kDenied);
  ConsumerConfig config;
  config.auto_commit_interval = milliseconds(0);
  auto consumer = member(config);
  EXPECT_EQ(read(*consumer, 10).size(), 10u);
  EXPECT_TRUE(is_quiet(*consumer));
  EXPECT_EQ(code_of(consumer->commit()), Code::kDenied)
      << "and so was what poll() committed before";
  broker_.groups.refuse_commits({});
  EXPECT_TRUE(comes_true([&] { return is_quiet(*consumer) && committed() == 10; }));
}

TEST_F(ConsumerGroup, TellsTheOutcomeOfEachAsynchronousCommitOnce) {
  std::atomic<int> good{0}, denied{0}, other{0};
  auto count = [&](const Result<void>& outcome) {
    ++(outcome.ok() ? good : outcome.error().code == Code::kDenied ? denied : other);
  };
  {
    auto consumer = member();
    EXPECT_EQ(read(*consumer, 3).size(), 3u);
    for (int i = 0; i < 5; ++i) consumer->commit_async(count);  // some wait for the first, as one
    EXPECT_TRUE(comes_true([&] { return good == 5; }));
    EXPECT_EQ(committed(), 3);
    broker_.groups.refuse_commits(strandlog::Code::kDenied);
    consumer->commit_async(count);
    EXPECT_TRUE(comes_true([&] { return denied == 1; }));
  }
  EXPECT_EQ(good, 5);
  EXPECT_EQ(denied, 1);
  EXPECT_EQ(other, 0);
}

TEST_F(ConsumerGroup, CommitsBeforeItsEndWhatItWasAskedToOfWhatItChose) {
  ConsumerConfig config;
  config.group_id = "g";
  for (int64_t end = 1; end <= 5; ++end) {
    auto consumer = client_.consumer(config);
    ASSERT_TRUE(consumer.ok());
    ASSERT_TRUE(consumer->assign({{{"t", 0}, Position::at(end - 1)}}).ok());
    EXPECT_EQ(read(*consumer, 1), (Offsets{end - 1}));
    consumer->commit_async({});
    consumer = Error{};
    EXPECT_EQ(committed(), end);
  }
}

TEST_F(ConsumerGroup, TellsWhatItHasCommitted) {
  EXPECT_EQ(code_of(client_.consumer({}).value().committed({"t"})), Code::kInvalidArgument);
  ConsumerConfig config;
  config.group_id = "g";
  auto consumer = client_.consumer(config);  // no member, which is no matter
  EXPECT_TRUE(consumer->committed({"t"}).value().empty());
  ASSERT_TRUE(consumer->commit({{kFirst, 4}, {kSecond, 0}}).ok());
  using Committed = std::map<TopicPartition, int64_t>;
  EXPECT_EQ(*consumer->committed({"t"}), (Committed{{kFirst, 4}, {kSecond, 0}}));
  EXPECT_TRUE(consumer->committed({}).value().empty()) << "of no topic";
}

// ------------------------------------------------------------------------------------ listener

/// Writes down what it hears, and commits what it is about to lose, or has lost.
struct Heard : GroupListener {
  void note(const std::string& what, const std::vector<TopicPartition>& partitions) {
    std::string line = what;
    for (const TopicPartition& where : partitions) line += " " + std::to_string(where.partition);
    lines.push_back(line);
  }
  void on_assigned(const std::vector<TopicPartition>& partitions) override {
    note("assigned", partitions);
  }
  void on_revoking(const std::vector<TopicPartition>& partitions) override {
    note("revoking", partitions);
    commits.push_back(consumer->commit());
  }
  void on_lost(const std::vector<TopicPartition>& partitions) override {
    note("lost", partitions);
    commits.push_back(consumer->commit({{partitions[0], 10}}));
  }
  std::vector<std::string> lines;
  std::vector<Result<void>> commits;
  std::optional<Consumer> consumer;
};

using Lines = std::vector<std::string>;

TEST_F(ConsumerGroup, TellsItsListenerWhatItReadsBeforeItDoesAndWhatItGivesAwayWhileItMay) {
  ConsumerConfig config;
  config.enable_auto_commit = false;
  Heard heard;
  heard.consumer = member(config, &heard);
  EXPECT_TRUE(heard.lines.empty());
  EXPECT_EQ(read(*heard.consumer, 4).size(), 4u);
  EXPECT_EQ(heard.lines, (Lines{"assigned 0"}));

  broker_.groups.give({1});
  ASSERT_TRUE(comes_true([&] {
    (void)heard.consumer->poll(1, milliseconds(1)).ok();
    return heard.lines.size() == 3;
  }));
  EXPECT_EQ(heard.lines, (Lines{"assigned 0", "revoking 0", "assigned 1"}));
  ASSERT_EQ(heard.commits.size(), 1u);
  EXPECT_TRUE(heard.commits[0].ok()) << "it was still its own";
  EXPECT_GE(committed(), 4);
  EXPECT_EQ(heard.consumer->assignment(), std::vector<TopicPartition>{kSecond});
  heard.consumer.reset();
  EXPECT_EQ(heard.lines.size(), 3u) << "it cannot be asked for anything any more";
}

// It gave ten, of which four were processed when the others went to another member.
TEST_F(ConsumerGroup, WhatAListenerCommitsOfWhatGoesStands) {
  struct Knows : GroupListener {
    void on_revoking(const std::vector<TopicPartition>&) override {
      EXPECT_TRUE(consumer->commit({{kFirst, 4}}).ok());
    }
    std::optional<Consumer> consumer;
  } knows;
  knows.consumer = member({}, &knows);
  EXPECT_EQ(read(*knows.consumer, 10).size(), 10u);
  broker_.groups.give({});
  ASSERT_TRUE(comes_true(
      [&] { return is_quiet(*knows.consumer) && knows.consumer->assignment().empty(); }));
  EXPECT_EQ(committed(), 4);
}

TEST_F(ConsumerGroup, CommitsByItselfAgainWhereItWasMovedBack) {
  ConsumerConfig config;
  config.auto_commit_interval = milliseconds(200);
  auto consumer = member(config);
  EXPECT_EQ(read(*consumer, 10).size(), 10u);
  EXPECT_TRUE(comes_true([&] { return is_quiet(*consumer) && committed() == 10; }));
  ASSERT_TRUE(consumer->seek(kFirst, Position::at(5)).ok());
  ASSERT_TRUE(consumer->commit().ok());
  EXPECT_EQ(committed(), 5);
  EXPECT_EQ(read(*consumer, 10).size(), 5u);
  EXPECT_TRUE(comes_true([&] { return is_quiet(*consumer) && committed() == 10; }));
}

TEST_F(ConsumerGroup, TellsItsListenerOfALossWhenItIsTooLateToCommit) {
  ConsumerConfig config;
  config.enable_auto_commit = false;
  Heard heard;
  heard.consumer = member(config, &heard);
  EXPECT_EQ(read(*heard.consumer, 10).size(), 10u);

  broker_.groups.put_out();
  const ConsumerEvent event = next_event(*heard.consumer);
  EXPECT_EQ(event.kind, ConsumerEvent::Kind::kError);
  EXPECT_EQ(event.error.code, Code::kFenced);
  EXPECT_EQ(event.where, TopicPartition{}) << "it is of the group as a whole";
  ASSERT_GE(heard.lines.size(), 2u) << "it may be a member again already";
  EXPECT_EQ(heard.lines[1], "lost 0");
  EXPECT_EQ(code_of(heard.commits.at(0)), Code::kFenced);
  EXPECT_EQ(committed(), -1);

  EXPECT_EQ(read(*heard.consumer, 10).size(), 10u) << "as another member, from the same place";
  EXPECT_EQ(heard.lines, (Lines{"assigned 0", "lost 0", "assigned 0"}));
}

TEST_F(ConsumerGroup, BeginsNothingThatItLostWhileItAskedWhereTo) {
  Heard heard;
  broker_.groups.put_out_who_asks();
  heard.consumer = member({}, &heard);
  EXPECT_EQ(next_event(*heard.consumer).error.code, Code::kFenced);
  EXPECT_EQ(read(*heard.consumer, 10).size(), 10u);
  EXPECT_EQ(heard.lines, (Lines{"assigned 0"})) << "as another member";
}

// While its listener took its time, what it was to read next went to another one.
TEST_F(ConsumerGroup, ReadsNothingThatItSaysItDoesNot) {
  struct Slow : GroupListener {
    void on_revoking(const std::vector<TopicPartition>&) override {
      groups->give({});
      const int before = groups->said().times;
      EXPECT_TRUE(comes_true([&] { return groups->said().times >= before + 2; }));
    }
    void on_assigned(const std::vector<TopicPartition>& partitions) override {
      has_begun |= partitions[0] == kSecond;
    }
    TinyCoordinator* groups = nullptr;
    bool has_begun = false;
  } slow;
  slow.groups = &broker_.groups;
  ConsumerConfig config;
  config.session_timeout = milliseconds(6'000);
  auto consumer = member(config, &slow);
  EXPECT_EQ(read(*consumer, 4).size(), 4u);

  broker_.groups.give({1});

  ASSERT_TRUE(comes_true([&] {
    (void)consumer->poll(1, milliseconds(1)).ok();
    return broker_.groups.said().reads.empty();
  }));
  EXPECT_FALSE(slow.has_begun) << "it knew by then that the partition was revoked";
}

TEST_F(ConsumerGroup, RefusesToPollInsideItsListener) {
  struct Polls : GroupListener {
    void on_assigned(const std::vector<TopicPartition>&) override {
      code = code_of(consumer->poll(1, milliseconds(1)));
    }
    Code code{};
    std::optional<Consumer> consumer;
  } polls;
  polls.consumer = member({}, &polls);
  EXPECT_EQ(read(*polls.consumer, 1), (Offsets{0}));
  EXPECT_EQ(polls.code, Code::kInvalidArgument);
  EXPECT_EQ(read(*polls.consumer, 1), (Offsets{1}));
}

TEST_F(ConsumerGroup, RefusesWhatACallbackMustNotWaitFor) {
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 1), (Offsets{0}));
  std::vector<Code> codes;
  consumer->commit_async([&](const Result<void>&) {
    codes = {code_of(consumer->commit()), code_of(consumer->committed({"t"})),
             code_of(consumer->lag()), code_of(consumer->ends({kFirst})),
             code_of(consumer->seek(kFirst, Position::end()))};
    broker_.groups.give({0});  // and all this time nobody else was kept waiting
  });
  ASSERT_TRUE(consumer->commit().ok());
  EXPECT_EQ(codes, std::vector<Code>(5, Code::kInvalidArgument));
}

// ------------------------------------------------------------------------------ where it begins

TEST_F(ConsumerGroup, BeginsAtTheStartWhereItNeverCommitted) {
  broker_.start = 2;
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 1), (Offsets{2}));
}

TEST_F(ConsumerGroup, BeginsAtTheEndWhereItNeverCommittedIfToldTo) {
  ConsumerConfig config;
  config.auto_offset_reset = OffsetReset::kEnd;
  auto consumer = member(config);
  ASSERT_TRUE(comes_true([&] {
    EXPECT_TRUE(is_quiet(*consumer));
    return !consumer->assignment().empty();
  }));
  send();
  EXPECT_EQ(read(*consumer, 10), (Offsets{10}));
}

TEST_F(ConsumerGroup, SaysAtOnceThatItBeganAtTheEnd) {
  ConsumerConfig config;
  config.auto_offset_reset = OffsetReset::kEnd;
  auto consumer = member(config);
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && committed() == 10; }));
}

TEST_F(ConsumerGroup, BeginsAtTheStartOfAPartitionThatWasAddedSince) {
  ConsumerConfig config;
  config.auto_offset_reset = OffsetReset::kEnd;
  auto consumer = member(config);
  broker_.end_of_others = 5;
  broker_.partitions = 3;
  broker_.groups.give({1, 2});
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && broker_.groups.committed(1) == 5; }));
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && broker_.groups.committed(2) == 0; }));
}

TEST_F(ConsumerGroup, BeginsAtTheStartOfAPartitionThatWasAddedToWhatItsPatternFound) {
  ConsumerConfig config;
  config.group_id = "g";
  config.auto_offset_reset = OffsetReset::kEnd;
  auto consumer = client_.consumer(config);
  ASSERT_TRUE(consumer->subscribe({"^t.*"}).ok());
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && committed() == 10; }));
  broker_.end_of_others = 5;
  broker_.partitions = 3;
  broker_.groups.give({0, 2});
  ASSERT_TRUE(comes_true([&] { return is_quiet(*consumer) && broker_.groups.committed(2) >= 0; }));
  EXPECT_EQ(broker_.groups.committed(2), 0);
}

TEST_F(ConsumerGroup, AwaitsASeekWhereItNeverCommittedIfToldTo) {
  ConsumerConfig config;
  config.auto_offset_reset = OffsetReset::kNone;
  Heard heard;
  heard.consumer = member(config, &heard);
  const ConsumerEvent event = next_event(*heard.consumer);
  EXPECT_EQ(event.where, kFirst);
  EXPECT_EQ(event.error.code, Code::kOutOfRange);
  EXPECT_EQ(heard.lines, (Lines{"assigned 0"}));
  EXPECT_TRUE(is_quiet(*heard.consumer));
  ASSERT_TRUE(heard.consumer->seek(kFirst, Position::at(7)).ok());
  EXPECT_EQ(read(*heard.consumer, 1), (Offsets{7}));
}

// Its poll() waits for nothing any more, though nothing lies in t/1.
TEST_F(ConsumerGroup, MayEndInItsListener) {
  struct Ends : GroupListener {
    void on_assigned(const std::vector<TopicPartition>&) override { consumer.reset(); }
    std::optional<Consumer> consumer;
  } listener;
  broker_.groups.give({1});
  listener.consumer = member({}, &listener);
  auto polled = listener.consumer->poll(10, milliseconds(3'600'000));
  ASSERT_TRUE(polled.ok());
  EXPECT_TRUE(polled->records.empty());
  EXPECT_FALSE(listener.consumer);
}

TEST_F(ConsumerGroup, AwaitsNothingWhereItsListenerSeeks) {
  struct Seeks : GroupListener {
    void on_assigned(const std::vector<TopicPartition>& partitions) override {
      EXPECT_TRUE(consumer->seek(partitions.at(0), Position::at(8)).ok());
    }
    std::optional<Consumer> consumer;
  } seeks;
  ConsumerConfig config;
  config.auto_offset_reset = OffsetReset::kNone;
  seeks.consumer = member(config, &seeks);
  EXPECT_EQ(read(*seeks.consumer, 10), (Offsets{8, 9}));
}

class ConsumerGroupReset : public ConsumerGroup, public testing::WithParamInterface<OffsetReset> {};

INSTANTIATE_TEST_SUITE_P(To, ConsumerGroupReset,
                         testing::Values(OffsetReset::kStart, OffsetReset::kEnd,
                                         OffsetReset::kNone));

TEST_P(ConsumerGroupReset, NeverHappensOnceItHasCommitted) {
  ConsumerConfig config;
  config.auto_offset_reset = GetParam();
  broker_.groups.commit(0, 4);
  auto consumer = member(config);
  EXPECT_EQ(read(*consumer, 1), (Offsets{4}));
}

TEST_P(ConsumerGroupReset, DoesNotHideThatItCommittedAnOffsetBeyondTheEnd) {
  ConsumerConfig config;
  config.auto_offset_reset = GetParam();
  broker_.groups.commit(0, 1);
  auto consumer = member(config);
  EXPECT_EQ(read(*consumer, 1), (Offsets{1}));
  // The coordinator does not know where partitions end; whoever reads there does.
  ASSERT_TRUE(consumer->commit({{kFirst, 1000}}).ok());
  consumer.reset();

  consumer = member(config);
  const ConsumerEvent event = next_event(*consumer);
  EXPECT_EQ(event.kind, ConsumerEvent::Kind::kError);
  EXPECT_EQ(event.where, kFirst);
  EXPECT_EQ(event.offset, 1000);
  EXPECT_EQ(event.error.code, Code::kOutOfRange);
  EXPECT_TRUE(is_quiet(*consumer)) << "said once";
  EXPECT_EQ(*consumer->position(kFirst), -1);
  ASSERT_TRUE(consumer->seek(kFirst, Position::at(9)).ok());
  EXPECT_EQ(read(*consumer, 10), (Offsets{9}));
}

TEST_P(ConsumerGroupReset, DoesNotHideWhatExpiredBehindItsCommit) {
  ConsumerConfig config;
  config.auto_offset_reset = GetParam();
  broker_.groups.commit(0, 4);
  broker_.start = 6;
  auto consumer = member(config);
  auto polled = consumer->poll(1, kPatience);
  ASSERT_EQ(polled->events.size(), 1u);
  const ConsumerEvent& event = polled->events[0];
  EXPECT_EQ(event.kind, ConsumerEvent::Kind::kGap);
  EXPECT_EQ(event.error.code, Code::kExpired);
  EXPECT_EQ(event.offset, 4);
  EXPECT_EQ(event.next, 6);
  while (polled->records.empty()) polled = consumer->poll(1, kPatience);
  EXPECT_EQ(polled->records[0].offset, 6);
}

// -------------------------------------------------------------------------------------- pauses

TEST_F(ConsumerGroup, KeepsWhatIsPausedAndItsPlaceWhileOthersComeAndGo) {
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 3), (Offsets{0, 1, 2}));
  ASSERT_TRUE(consumer->pause({kFirst}).ok());
  broker_.groups.give({0, 1});
  ASSERT_TRUE(
      comes_true([&] { return is_quiet(*consumer) && consumer->assignment().size() == 2; }));
  EXPECT_TRUE(is_quiet(*consumer));
  ASSERT_TRUE(consumer->resume({kFirst}).ok());
  EXPECT_EQ(read(*consumer, 1), (Offsets{3}));
}

// What comes to the log until there is such an offset would be skipped.
TEST_F(ConsumerGroup, DoesNotCommitWhereNothingWas) {
  ConsumerConfig config;
  config.auto_commit_interval = milliseconds(0);
  auto consumer = member(config);
  EXPECT_EQ(read(*consumer, 10).size(), 10u);
  ASSERT_TRUE(consumer->commit().ok());
  ASSERT_TRUE(consumer->seek(kFirst, Position::at(500)).ok());
  EXPECT_EQ(next_event(*consumer).error.code, Code::kOutOfRange);
  EXPECT_TRUE(consumer->commit().ok());
  ASSERT_TRUE(consumer->seek(kFirst, Position::at(600)).ok());
  consumer.reset();
  EXPECT_EQ(committed(), 10);
}

TEST_F(ConsumerGroup, CommitsNothingOfPartitionsThatThereAreNot) {
  auto consumer = member();
  EXPECT_EQ(code_of(consumer->commit({{{"t", 77}, 1}})), Code::kNotFound);
  EXPECT_EQ(code_of(consumer->commit({{{"t", -5}, 1}})), Code::kInvalidArgument);
}

// Those who read its partitions hear of it, and so does the member when the group takes them back.
TEST_F(ConsumerGroup, TellsOnceThatItsTopicIsGone) {
  broker_.groups.give({0, 1});
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 10).size(), 10u);
  broker_.has_no_topic.store(true);
  const ConsumerEvent event = next_event(*consumer);
  EXPECT_EQ(event.error.code, Code::kNotFound);
  EXPECT_EQ(event.where.topic, "t");
  broker_.groups.give({});
  EXPECT_TRUE(comes_true([&] {
    EXPECT_TRUE(is_quiet(*consumer));
    return broker_.groups.said().reads.empty();
  }));
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(is_quiet(*consumer));
}

TEST_F(ConsumerGroup, SaysWhereItBeginsAnewOnceItsOffsetsHaveExpired) {
  broker_.groups.expire(0);
  broker_.groups.give({0, 1});  // the second one was added since
  ConsumerConfig config;
  config.auto_offset_reset = OffsetReset::kEnd;
  auto consumer = member(config);
  const ConsumerEvent event = next_event(*consumer);
  EXPECT_EQ(event.where, kFirst);
  EXPECT_EQ(event.error.code, Code::kExpired);
  EXPECT_EQ(event.error.retry, Retry::kSafe);
  EXPECT_EQ(event.offset, 10);
}

TEST_F(ConsumerGroup, SaysNothingOfExpiredOffsetsWhereItHasCommittedSince) {
  broker_.groups.expire(0);
  broker_.groups.commit(0, 8);
  auto consumer = member();
  EXPECT_EQ(read(*consumer, 1), Offsets{8});
}

TEST_F(ConsumerGroup, CommitsNoOffsetOfADeletedTopicToTheNextOfItsName) {
  ConsumerConfig config;
  config.group_id = "g";
  config.fetch_max_wait = milliseconds(10);
  auto consumer = client_.consumer(config);
  ASSERT_TRUE(consumer->assign({{kFirst, Position::end()}}).ok());  // no record tells whose that is
  ASSERT_TRUE(consumer->pause({kFirst}).ok());
  broker_.recreations = 1;
  ASSERT_TRUE(consumer->seek(kFirst, Position::at(7)).ok());
  ASSERT_TRUE(consumer->resume({kFirst}).ok());
  EXPECT_EQ(next_event(*consumer).error.code, Code::kNotFound);
  EXPECT_EQ(code_of(consumer->commit()), Code::kNotFound);
  EXPECT_EQ(committed(), -1);

  ASSERT_TRUE(consumer->seek(kFirst, Position::at(2)).ok());
  EXPECT_TRUE(consumer->commit().ok()) << "it was told, and means the new one";
  EXPECT_EQ(committed(), 2);
}

}  // namespace
}  // namespace strandlog::client
