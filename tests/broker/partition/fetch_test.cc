// Fetch: what happens to one while it waits or reads.
#include "broker/partition/fetch.h"

#include <gtest/gtest.h>

#include "base/record_batch.h"
#include "store/format/segment_format.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class FetchTest : public BrokerOne {
 protected:
  static constexpr Uid kNext{10};

  FetchTest() : BrokerOne(small_segments()) {
    config_.max_pending_fetches = 2;
    create_topic({spec_.group});
    elect();
    for (int i = 0; i < 10; ++i) append();
    for (int i = 0; i < 10; ++i) poll();
    end_ = replica().high_watermark.value;
  }
  EntryHeader append() {
    BatchBuilder builder;
    CHECK(builder.add({.value = view_of(std::string(4096, 'x'))}).ok());
    auto header =
        replicas_.propose(replica(), EntryKind::kData, 1, *builder.build(Codec::kNone), 0);
    CHECK(header.ok());
    follow();
    return *header;
  }
  void ask(uint64_t request, uint64_t from, uint32_t wait_ms = 1000) {
    wire::FetchRequest fetch;
    fetch.max_wait_ms = wait_ms;
    fetch.items.push_back({partition(0), Offset{from}});
    fetch_.handle(client(request), fetch, 60'000);
  }
  void ask_for_copy(uint64_t request, uint64_t from) {
    wire::FetchRequest fetch;
    fetch.of_copy = true;
    fetch.items.push_back({partition(0), Offset{from}});
    fetch_.handle(client(request), fetch, 60'000);
  }
  /// In the only item of the only answer.
  uint32_t frames() {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return all.empty() ? 0 : std::get<wire::FetchAnswer>(all[0].body).items.at(0).frames;
  }
  /// Appended here, and nobody leads any more.
  void lose_the_leader() {
    auto one = replicas_.propose(replica(), EntryKind::kData, 1, view_of("never committed"), 0);
    ASSERT_TRUE(one.ok());
    replicas_.step_down_all();
    settle();
  }
  void read() {
    for (int i = 0; i < 10 && reads_.empty(); ++i) poll();
    for (const auto& done : std::exchange(reads_, {})) fetch_.on_read(done);
  }
  /// A bit of the first record's value is another one on this broker's disk.
  void rot() {
    for (const std::string& file : disk_.files()) {
      if (!file.starts_with(store::segment_directory(kShared) + "/")) continue;
      return disk_.flip(file, store::kSegmentHeaderBytes + 2000);
    }
    FAIL() << "nothing is filed";
  }
  /// Of the only item of the only answer.
  std::optional<Code> refusal() {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    if (all.empty()) return Code::kInternal;
    const auto* answer = std::get_if<wire::FetchAnswer>(&all[0].body);
    EXPECT_TRUE(answer && answer->items.size() == 1);
    if (!answer || !answer->items[0].error) return std::nullopt;
    return answer->items[0].error->code;
  }

  uint64_t end_ = 0;
  Fetch fetch_{config_, turn_, *store_, replicas_, locator_, partition_log_, metrics_};
};

TEST_F(FetchTest, OfATopicThatIsDeletedWhileItIsReadIsNotFound) {
  ask(1, 0);
  ASSERT_TRUE(answers().empty()) << "a disk read is under way";
  replicas_.close(kShared);
  catalog_ = {};
  read();

  EXPECT_EQ(refusal(), Code::kNotFound);
}

// With that it would hear where the log begins, which nobody here knows any more.
TEST_F(FetchTest, OfWhatHasExpiredHearsNothingOfItOnceTheReplicaIsGone) {
  const EntryHeader last = append();
  const store::LogStart start{last.index, last.term, last.next_offset(), last.chain};
  append();
  for (int i = 0; i < 10; ++i) poll();
  ASSERT_TRUE(
      replicas_.propose(replica(), EntryKind::kTrim, 0, store::encode_log_start(start), 0).ok());
  follow();
  append();  // the newest chunk of the cache always stays
  for (int i = 0; i < 10; ++i) poll();
  wire::FetchRequest fetch;
  for (Offset from : {Offset{0}, start.offset}) fetch.items.push_back({partition(0), from});
  fetch_.handle(client(1), fetch, 60'000);
  ASSERT_TRUE(answers().empty()) << "a disk read is under way";
  replicas_.close(kShared);
  catalog_ = {};
  read();

  const auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  for (const auto& item : std::get<wire::FetchAnswer>(all[0].body).items) {
    ASSERT_TRUE(item.error);
    EXPECT_EQ(item.error->code, Code::kNotFound);
  }
}

TEST_F(FetchTest, OfAReplicaThatIsReplacedWhileItIsReadIsToldToRetry) {
  ask(1, 0);
  auto next = make(kNext, {1});
  for (int i = 0; i < 100 && !replicas_.find(kNext)->leads(); ++i) tick();
  replicas_.close(kShared);
  create_topic({next.group});
  read();

  EXPECT_EQ(refusal(), Code::kStale);
}

// Each read from a disk brings one entry at least, however little was asked for.
TEST_F(FetchTest, OfManyLongEntriesIsAnsweredWithWhatAMessageCarries) {
  for (size_t bytes : {1 << 20, 1 << 14, 1 << 14}) {  // the first leaves the memory
    BatchBuilder builder;
    ASSERT_TRUE(builder.add({.value = view_of(std::string(bytes, 'x'))}).ok());
    auto batch = *builder.build(Codec::kNone);
    ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kData, 1, batch, 0).ok());
    follow();
    for (int i = 0; i < 100; ++i) poll();
  }
  wire::FetchRequest fetch;
  fetch.max_bytes = UINT32_MAX;
  fetch.items.assign(20, {partition(0), Offset{end_}, 1});
  fetch_.handle(client(1), fetch, 60'000);
  ASSERT_TRUE(answers().empty()) << "a disk read is under way";
  for (int wave = 0; wave < 15; ++wave) read();  // the disk gets three of them at a time
  const auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  size_t entries = 0;
  for (const auto& item : std::get<wire::FetchAnswer>(all[0].body).items) entries += item.frames;
  EXPECT_GT(entries, 10u);
  EXPECT_LT(entries, 16u) << "of a mebibyte each";
}

TEST_F(FetchTest, OneThatWaitsForNothingHearsThatItIsBeyondTheEnd) {
  ask(1, end_ + 5, 0);
  fetch_.expire();
  ASSERT_TRUE(answers().empty()) << "a majority is asked";
  follow();
  for (const auto& event : std::exchange(events_, {})) {
    if (event.kind == ReplicaEvent::Kind::kReadReady) fetch_.on_read_index(event.read);
  }
  EXPECT_EQ(refusal(), Code::kOutOfRange);
}

TEST_F(FetchTest, OfWhatIsNotCommittedIsSentElsewhereWhenTheLeadershipEnds) {
  auto one = replicas_.propose(replica(), EntryKind::kData, 1, view_of("never committed"), 0);
  ASSERT_TRUE(one.ok());
  ask(1, end_);
  fetch_.advanced(kShared);
  fetch_.run();
  ASSERT_TRUE(answers().empty());

  replicas_.step_down_all();
  settle();
  fetch_.advanced(kShared);
  fetch_.run();

  EXPECT_EQ(refusal(), Code::kNoLeader);
}

TEST_F(FetchTest, SaysWhereTheEndIsOnceItIsKnown) {
  const auto is_end = [this] {
    auto all = answers();
    EXPECT_EQ(all.size(), 1u);
    return !all.empty() && std::get<wire::FetchAnswer>(all[0].body).items.at(0).is_end;
  };
  ask(1, end_ - 1);
  EXPECT_TRUE(is_end());
  ask(2, end_, 0);
  fetch_.expire();
  EXPECT_TRUE(is_end());
  ask(3, 0);
  read();
  EXPECT_FALSE(is_end()) << "it gave a part";

  replicas_.step_down_all();
  elect();
  ask(4, end_, 0);
  fetch_.expire();
  EXPECT_FALSE(is_end()) << "it has committed nothing in its term";
}

TEST_F(FetchTest, OfACopyGivesAllThatItHasWhereNobodyLeads) {
  lose_the_leader();
  ask_for_copy(1, end_);
  EXPECT_EQ(frames(), 1u);
  ask_for_copy(2, end_ + 2);
  EXPECT_EQ(refusal(), Code::kOutOfRange);
}

// What is behind that may be cut, and another record be given its offset.
TEST_F(FetchTest, OfACopyEndsAtWhatIsCommittedWhereSomebodyLeads) {
  lose_the_leader();
  wire::RaftMessage heartbeat;
  heartbeat.kind = wire::RaftMessage::Kind::kAppend;
  heartbeat.term = replica().group->term().plus(1);
  receive(heartbeat, 2);
  settle();
  ask_for_copy(1, end_);
  EXPECT_TRUE(answers().empty()) << "it waits";
  ask_for_copy(2, end_ - 1);
  EXPECT_EQ(frames(), 1u);
}

TEST_F(FetchTest, AFollowerAsksForPromptCommitsOnceItIsRead) {
  lose_the_leader();
  wire::RaftMessage heartbeat;
  heartbeat.kind = wire::RaftMessage::Kind::kAppend;
  heartbeat.term = replica().group->term().plus(1);
  const auto defers = [&] {
    sent();
    receive(heartbeat, 2);
    write();
    return sent().at(0).defers_commit;
  };
  EXPECT_TRUE(defers());
  ask_for_copy(1, end_);
  EXPECT_FALSE(defers());
}

TEST_F(FetchTest, OfACopyGoesOnBehindWhatIsDamagedThere) {
  rot();
  lose_the_leader();
  ask_for_copy(1, 0);
  read();

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  const auto& item = std::get<wire::FetchAnswer>(all[0].body).items.at(0);
  ASSERT_TRUE(item.error);
  EXPECT_EQ(item.error->code, Code::kLost);
  EXPECT_EQ(item.log_start, Offset{1});
}

TEST_F(FetchTest, OfACopyReadsTheOneThatHasMore) {
  lose_the_leader();
  store::ReplicaSpec newcomer = spec_;
  newcomer.uid = kNext;
  store_->make(newcomer, store_->replicas().at(kShared).configurations.back().value);
  replicas_.open(kNext, false);
  write();
  ask_for_copy(1, end_);
  EXPECT_EQ(frames(), 1u);
}

TEST_F(FetchTest, OfWhatIsDamagedHereIsToldToTryTheNextLeader) {
  rot();
  ask(1, 0);
  read();

  EXPECT_EQ(refusal(), Code::kFaulty);
}

TEST_F(FetchTest, OfWhatIsDamagedEverywhereGoesOnBehindIt) {
  rot();
  ask(1, 0);
  read();
  ASSERT_EQ(refusal(), Code::kFaulty);
  ASSERT_EQ(replicas_.damaged().size(), 1u);
  wire::DamagedEntries lost = *replicas_.damaged().begin();
  lost.uid = Uid{2};
  lost.next = lost.next.plus(5);  // it lacks more
  report_damage(2, {lost});
  lost.uid = Uid{3};
  lost.end = lost.first;  // it may have it
  report_damage(3, {lost});
  ask(2, 0);
  read();
  EXPECT_EQ(refusal(), Code::kFaulty);

  lost.end = lost.first.plus(1);
  report_damage(3, {lost});
  ask(3, 0);
  read();

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  const auto& item = std::get<wire::FetchAnswer>(all[0].body).items.at(0);
  ASSERT_TRUE(item.error);
  EXPECT_EQ(item.error->code, Code::kLost);
  EXPECT_EQ(item.log_start, Offset{1}) << "the next record";
  ask(4, 1);
  read();
  EXPECT_EQ(refusal(), std::nullopt);
}

TEST_F(FetchTest, TheOneThatWouldBeAnsweredNextMakesRoomForOneMore) {
  ask(1, end_, 2000);
  ask(2, end_, 1000);
  ask(3, end_, 3000);

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].id, 2u);
  ASSERT_TRUE(all[0].error);
  EXPECT_EQ(all[0].error->code, Code::kBusy);
}

TEST_F(FetchTest, OneThatIsReadMakesNoRoom) {
  ask(1, 0, 1000);
  ask(2, end_, 2000);
  ask(3, end_, 3000);

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].id, 2u);
}

TEST_F(FetchTest, WhenAllAreReadOneMoreIsBusy) {
  ask(1, 0);
  ask(2, 0);
  ask(3, end_);

  auto all = answers();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].id, 3u);
  EXPECT_EQ(all[0].error->code, Code::kBusy);
}

TEST_F(FetchTest, OneThatIsReadIsAnsweredAfterItsDeadlineToo) {
  ask(1, 0, 1000);
  turn_.now = Time{1}.plus_ms(1000);
  fetch_.expire();
  ASSERT_TRUE(answers().empty());
  read();

  EXPECT_EQ(refusal(), std::nullopt);
  fetch_.expire();
  EXPECT_EQ(metrics_.counters["pending_fetches"], 0u);
}

TEST_F(FetchTest, WithLessThanItsLeastIsAnsweredWithThatAtItsDeadline) {
  wire::FetchRequest fetch;
  fetch.max_wait_ms = 1000;
  fetch.min_bytes = 1 << 20;
  fetch.items.push_back({partition(0), Offset{end_ - 1}});
  fetch_.handle(client(1), fetch, 60'000);
  read();
  ASSERT_TRUE(answers().empty());
  turn_.now = Time{1}.plus_ms(1000);
  fetch_.expire();
  read();
  EXPECT_EQ(frames(), 1u);
}

/// Begins with the only partition parked.
class ParkedFetchTest : public FetchTest {
 protected:
  void SetUp() override { ASSERT_TRUE(park()); }

  bool park() {
    fetch_.handle(client(1),
                  {.max_wait_ms = 0, .items = {{partition(0), Offset{end_}}}, .may_park = true},
                  60'000, scope_);
    return response().items.at(0).is_parked;
  }
  void ask_in_session(uint32_t wait_ms = 1000, bool reads_committed = false) {
    fetch_.handle(client(1),
                  {.max_wait_ms = wait_ms,
                   .items = {},
                   .reads_committed = reads_committed,
                   .may_park = true,
                   .session = session_},
                  60'000, scope_);
  }
  wire::FetchAnswer response() {
    const auto all = answers();
    wire::FetchAnswer answer = std::get<wire::FetchAnswer>(all.at(0).body);
    session_ = answer.session;
    return answer;
  }
  void report_news() {
    fetch_.advanced(kShared);
    fetch_.run();
  }

  FetchScope scope_{Index{1}, "reader"};
  uint64_t session_ = 0;
};

TEST_F(ParkedFetchTest, APartitionWithoutNewsIsNotVisited) {
  const uint64_t first = session_;
  ask_in_session(0);
  const wire::FetchAnswer answer = response();
  EXPECT_TRUE(answer.items.empty());
  EXPECT_EQ(answer.continues, first);
  EXPECT_EQ(fetch_.sessions().partitions(), 1U);
}

TEST_F(ParkedFetchTest, ARecordEndsTheWait) {
  ask_in_session();
  ASSERT_TRUE(answers().empty());
  append();
  report_news();
  const auto item = response().items.at(0);
  EXPECT_EQ(item.frames, 1U);
  EXPECT_FALSE(item.is_parked);
  EXPECT_EQ(session_, 0U);
}

TEST_F(ParkedFetchTest, ARecordBetweenRequestsIsNotMissed) {
  append();
  report_news();
  ask_in_session();
  EXPECT_EQ(frames(), 1U);
}

TEST_F(ParkedFetchTest, APartitionThatWokeWithoutRecordsKeepsWaiting) {
  ask_in_session();
  report_news();
  ASSERT_TRUE(answers().empty());
  append();
  report_news();
  EXPECT_EQ(frames(), 1U);
}

TEST_F(ParkedFetchTest, ALostLeadershipIsReported) {
  ask_in_session();
  lose_the_leader();
  report_news();
  EXPECT_EQ(refusal(), Code::kNoLeader);
}

TEST_F(ParkedFetchTest, AnotherIsolationLevelVisitsAll) {
  ask_in_session(0, true);
  EXPECT_EQ(response().items.size(), 1U);
}

TEST_F(ParkedFetchTest, ASessionIdWorksOnce) {
  ask_in_session();
  ask_in_session();
  EXPECT_EQ(response().continues, 0U);
}

TEST_F(ParkedFetchTest, AnotherUserCanNeitherUseNorEndTheSession) {
  const uint64_t session = session_;
  const FetchScope owner = std::exchange(scope_, {Index{1}, "other"});
  append();
  report_news();
  ask_in_session();
  EXPECT_TRUE(response().items.empty());
  EXPECT_TRUE(fetch_.sessions().has(session, owner));
}

TEST_F(ParkedFetchTest, AChangeOfRightsEndsTheSession) {
  std::get<Index>(scope_.rights) = Index{2};
  append();
  report_news();
  ask_in_session();
  EXPECT_EQ(response(), wire::FetchAnswer{});
  EXPECT_EQ(fetch_.sessions().partitions(), 0U);
}

TEST_F(ParkedFetchTest, AnAbandonedSessionFreesItsShareOfTheLimit) {
  config_.max_fetch_bytes = 1024;
  EXPECT_FALSE(park());
  turn_.now = turn_.now.plus_ms(1000);
  EXPECT_TRUE(park());
  turn_.now = turn_.now.plus_ms(FetchSessions::kIdleMs);
  fetch_.expire();
  EXPECT_EQ(fetch_.sessions().partitions(), 0U);
}

}  // namespace
}  // namespace strandlog::broker
