// Produce: what becomes of items, and of those behind them, when a leadership ends.
#include "broker/partition/produce.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/record_batch.h"
#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

Bytes batch() {
  BatchBuilder builder;
  CHECK(builder.add({.value = view_of("x")}).ok());
  return Bytes::copy(*builder.build(Codec::kNone, {.id = 7}));
}

Bytes numbered(int32_t first, int16_t epoch = 0, const std::string& value = "x") {
  BatchBuilder builder;
  CHECK(builder.add({.value = view_of(value)}).ok());
  return Bytes::copy(
      *builder.build(Codec::kNone, {.id = 8, .epoch = epoch, .base_sequence = first}));
}

class ProduceTest : public BrokerOne {
 protected:
  static constexpr Uid kAlone{10};

  ProduceTest() {
    auto alone = make(kAlone, {1});
    create_topic({spec_.group, alone.group});
    for (int i = 0; i < 100 && !replicas_.find(kAlone)->leads(); ++i) tick();
    elect();
    act();
  }
  /// One batch for each partition, of a producer's attempt 0.
  void send(uint64_t request, const std::vector<uint32_t>& partitions) {
    wire::ProduceRequest produce;
    produce.acks = 1;
    std::vector<Bytes> frames;
    for (uint32_t number : partitions) {
      produce.items.push_back({partition(number), 1, 0});
      frames.push_back(batch());
    }
    produce_.handle(client(request), produce, Time{1'000'000'000}, frames);
  }
  /// Batches of an idempotent producer in one item for all replicas.
  void send_numbered(uint64_t request, std::vector<Bytes> batches, bool is_kafka = false) {
    wire::ProduceRequest produce;
    const auto attempt = static_cast<uint32_t>(request);  // who is refused begins anew
    produce.items.push_back({partition(1), static_cast<uint32_t>(batches.size()), attempt});
    produce.items.back().may_encode_again = is_kafka;
    produce_.handle(client(request), produce, Time{1'000'000'000}, batches);
    write();
    settle();
    act();
  }
  /// The offsets of the only answer, or its error.
  std::string outcome() {
    auto all = answers();
    if (all.size() != 1) return std::to_string(all.size()) + " answers";
    const auto& item = std::get<wire::ProduceAnswer>(all[0].body).items.at(0);
    if (item.error) return std::string(code_name(item.error->code));
    std::string out = std::to_string(item.base_offset.value);
    for (Offset offset : item.offsets) out += " " + std::to_string(offset.value);
    return out;
  }
  /// Tells Produce of what happened, but nothing of a partition whose round is still under way.
  void act(Uid silent = {}) {
    for (const ReplicaEvent& event : std::exchange(events_, {})) {
      if (event.uid == silent) continue;
      if (event.kind == ReplicaEvent::Kind::kLostLeadership) produce_.lost_leadership(event.uid);
      if (event.kind == ReplicaEvent::Kind::kDurable ||
          event.kind == ReplicaEvent::Kind::kCommitted) {
        produce_.advanced(*replicas_.find(event.uid));
      }
      if (event.kind == ReplicaEvent::Kind::kReadReady) produce_.on_read_index(event.read);
    }
  }
  void lose_and_regain() {
    replicas_.step_down_all();
    settle();
    act();
    ASSERT_FALSE(replica().leads());
    elect();
    act();
  }
  /// Of the only item of the only answer; none: it is taken.
  std::optional<Code> refusal() {
    auto all = answers();
    EXPECT_LE(all.size(), 1u);
    if (all.empty()) return std::nullopt;
    const auto& answer = std::get<wire::ProduceAnswer>(all[0].body);
    EXPECT_EQ(answer.items.size(), 1u);
    return answer.items[0].error ? std::optional(answer.items[0].error->code) : std::nullopt;
  }

  ProducerIds producer_ids_{self_, catalog_};
  Produce produce_{config_,  producer_ids_, turn_,   *store_,  replicas_,
                   catalog_, locator_,      health_, metrics_, reporter_.conditions()};
};

TEST_F(ProduceTest, AnItemForAnotherTermIsRefusedWithTheLeadersTerm) {
  const Term earlier = replica().group->term();
  lose_and_regain();
  const Index last = replica().stored->last;
  wire::ProduceRequest produce;
  produce.items.push_back({.where = partition(0), .term = earlier});

  produce_.handle(client(1), produce, Time{1'000'000'000}, {batch()});

  const auto item = std::get<wire::ProduceAnswer>(answers().at(0).body).items.at(0);
  EXPECT_EQ(item.error.value().code, Code::kBusy);
  EXPECT_EQ(item.term, replica().group->term());
  EXPECT_EQ(replica().stored->last, last);
}

class MinInSyncTest : public ProduceTest {
 protected:
  MinInSyncTest() {
    CatalogState state = catalog_with({spec_.group});
    state.topics.at(spec_.topic).settings = {{"min.insync.replicas", "5"}};
    catalog_ = *Catalog::from(std::move(state));
    follow();
    act();
  }
  /// Replicas 1 and 2 get the batch.
  void send_to_majority(uint32_t attempt) {
    produce_.handle(client(attempt), {2, {{partition(0), 1, attempt}}}, Time{1'000'000'000},
                    {numbered(0)});
    follow();
    act();
    produce_.expire();
  }
  void acknowledge_by_third() {
    wire::RaftMessage answer;
    answer.kind = wire::RaftMessage::Kind::kAppendAnswer;
    answer.term = replica().group->term();
    answer.accepted = true;
    answer.match = replica().stored->last;
    receive(answer, 3);
    settle();
    produce_.expire();
  }
};

TEST_F(MinInSyncTest, WaitsForAllReplicasAtMost) {
  send_to_majority(1);
  EXPECT_EQ(outcome(), "0 answers");
  acknowledge_by_third();
  EXPECT_EQ(outcome(), "0");
}

TEST_F(MinInSyncTest, NothingIsAppendedAfterATimeoutUntilTheFollowerHasCaughtUp) {
  const auto appends = [this](uint32_t attempt) {
    const Index before = replica().stored->last;
    produce_.handle(client(attempt), {2, {{partition(0), 1, attempt}}}, turn_.now, {batch()});
    follow();
    act();
    produce_.expire();
    return replica().stored->last > before;
  };
  EXPECT_TRUE(appends(1));
  EXPECT_EQ(refusal(), Code::kTimeout);
  EXPECT_FALSE(appends(2));
  EXPECT_EQ(refusal(), Code::kBusy);
  acknowledge_by_third();
  EXPECT_TRUE(appends(3));
}

TEST_F(MinInSyncTest, ACommittedBatchStillWaitsAfterALeaderChange) {
  send_to_majority(1);
  lose_and_regain();
  EXPECT_EQ(refusal(), Code::kStale);
  send_to_majority(2);
  EXPECT_EQ(outcome(), "0 answers");
  acknowledge_by_third();
  EXPECT_EQ(outcome(), "0");
}

TEST_F(ProduceTest, AMarkerWithoutASerialAbortsTheOpenTransaction) {
  BatchBuilder builder;
  ASSERT_TRUE(builder.add({}).ok());
  const auto batch = builder.build(Codec::kNone, {8, 0, 0, BatchHeader::kTransactional});
  Replica& alone = *replicas_.find(kAlone);
  ASSERT_TRUE(replicas_.propose(alone, EntryKind::kData, 1, *batch, 0).ok());
  const wire::WriteMarkersRequest abort{.producer = 8, .partitions = {partition(1)}};
  produce_.handle(client(1), abort, Time{1'000'000'000});
  EXPECT_EQ(alone.stored->producers.transactions().aborted_count(), 1u);
  produce_.handle(client(2), abort, Time{1'000'000'000});
  EXPECT_EQ(refusal(), Code::kConflict);
}

TEST_F(ProduceTest, NothingIsTakenBehindWhatWasDurableHereOnlyWhenTheLeadershipWasLost) {
  send(1, {0, 1});
  write();
  settle();
  act(kAlone);
  ASSERT_TRUE(answers().empty()) << "the other item is not durable yet";

  lose_and_regain();
  answers();
  send(2, {0});

  EXPECT_EQ(refusal(), Code::kBusy);
}

TEST_F(ProduceTest, NothingIsTakenBehindWhatWasAnsweredAndLostWithTheLeadership) {
  send(1, {0});
  write();
  settle();
  act();
  ASSERT_EQ(answers().size(), 1u);

  lose_and_regain();
  send(2, {0});

  EXPECT_EQ(refusal(), Code::kBusy);
}

// Its producer sends it again, in halves.
TEST_F(ProduceTest, NothingIsTakenBehindABatchThatIsTooLong) {
  config_.max_message_bytes = 10;
  send(1, {0});
  EXPECT_EQ(refusal(), Code::kTooLarge);

  config_.max_message_bytes = 1000;
  send(2, {0});
  EXPECT_EQ(refusal(), Code::kBusy);
}

TEST_F(ProduceTest, WhatWasCommittedFencesNobodyWhenTheLeadershipIsLost) {
  send(1, {0});
  follow();
  act();
  ASSERT_EQ(answers().size(), 1u);

  lose_and_regain();
  send(2, {0});
  write();
  settle();
  act();

  EXPECT_EQ(refusal(), std::nullopt);
}

TEST_F(ProduceTest, ABatchThatIsSentAgainIsWrittenOnceAndKeepsItsOffset) {
  send_numbered(1, {numbered(0)});
  EXPECT_EQ(outcome(), "0");
  send_numbered(2, {numbered(1)});
  EXPECT_EQ(outcome(), "1");

  send_numbered(3, {numbered(0)});
  EXPECT_EQ(outcome(), "0");
  send_numbered(4, {numbered(1), numbered(2)});
  EXPECT_EQ(outcome(), "1");
  send_numbered(5, {numbered(3)});
  EXPECT_EQ(outcome(), "3");
}

TEST_F(ProduceTest, EachBatchKeepsItsOffsetWhenOthersWroteBetweenThem) {
  send_numbered(1, {numbered(0)});
  send(2, {1});
  write();
  settle();
  act();
  answers();

  send_numbered(3, {numbered(0), numbered(1)});

  EXPECT_EQ(outcome(), "0 0 2");
}

TEST_F(ProduceTest, ABatchBehindOneThatIsMissingIsRefusedAndNothingOfItIsWritten) {
  send_numbered(1, {numbered(0)});
  answers();
  Index last = replicas_.find(kAlone)->group->last();

  send_numbered(2, {numbered(5), numbered(6)});
  EXPECT_EQ(outcome(), "out-of-sequence");
  send_numbered(3, {numbered(1), numbered(3)});
  EXPECT_EQ(outcome(), "corrupt-batch");

  EXPECT_EQ(replicas_.find(kAlone)->group->last(), last);
}

TEST_F(ProduceTest, ALaterEpochBeginsAnewAndEndsTheOneBefore) {
  send_numbered(1, {numbered(0)});
  answers();
  send_numbered(2, {numbered(0, 1)});
  EXPECT_EQ(outcome(), "1");

  send_numbered(3, {numbered(1)});
  EXPECT_EQ(outcome(), "fenced");
}

TEST_F(ProduceTest, WhoHasTheNumberOfAnotherIsNotToldThatItsRecordIsThere) {
  send_numbered(1, {numbered(0, 0, "mine")});
  EXPECT_EQ(outcome(), "0");

  send_numbered(2, {numbered(0, 0, "yours")});
  EXPECT_EQ(outcome(), "fenced");
  send_numbered(3, {numbered(0, 1, "yours")});
  EXPECT_EQ(outcome(), "1") << "in an epoch of its own";
  send_numbered(4, {numbered(1, 0, "mine, too")});
  EXPECT_EQ(outcome(), "fenced");
}

// A leader that was deposed lacks what others have committed since.
TEST_F(ProduceTest, NobodyIsToldOfAMissingBatchBeforeAMajorityConfirmsTheLeader) {
  wire::ProduceRequest produce;
  produce.items.push_back({partition(0), 1, 0});
  produce_.handle(client(1), produce, Time{1'000'000'000}, {numbered(5)});
  settle();
  act();
  EXPECT_TRUE(answers().empty());

  replicas_.step_down_all();
  settle();
  act();

  EXPECT_EQ(outcome(), "stale");
}

TEST_F(ProduceTest, OnlyARegisteredStartGivesNumbersToProducers) {
  produce_.handle(client(1), wire::ProducerIdRequest{});
  auto refused = answers();
  ASSERT_EQ(refused.size(), 1u);
  EXPECT_EQ(refused[0].error->code, Code::kStale);

  catalog_.apply(catalog_.applied().plus(1),
                 wire::catalog::RegisterBroker{self_.address, self_.boot_epoch});
  produce_.handle(client(2), wire::ProducerIdRequest{});
  produce_.handle(client(3), wire::ProducerIdRequest{});

  auto given = answers();
  ASSERT_EQ(given.size(), 2u);
  EXPECT_EQ(std::get<wire::ProducerIdAnswer>(given[1].body).id,
            std::get<wire::ProducerIdAnswer>(given[0].body).id + 1);
}

TEST_F(ProduceTest, AppendsNothingOfARequestWhoseFramesDoNotAddUp) {
  const Index last = replica().group->last();
  for (size_t frames : {1, 3}) {
    wire::ProduceRequest produce;
    produce.items = {{partition(0), 1, 0}, {partition(1), 1, 0}};
    produce_.handle(client(1), produce, Time{1'000'000'000}, std::vector<Bytes>(frames, batch()));
    EXPECT_EQ(outcome(), "invalid-argument");
  }
  EXPECT_EQ(replica().group->last(), last);
}

/// A batch with a right header and CRC around other records.
Bytes batch_around(Codec codec, ByteView payload, uint32_t count) {
  const Bytes valid = batch();
  std::vector<uint8_t> bytes(kBatchHeaderBytes + payload.size());
  std::copy_n(valid.data(), kBatchHeaderBytes, bytes.begin());
  std::copy(payload.begin(), payload.end(), bytes.begin() + kBatchHeaderBytes);
  store_be(&bytes[8], static_cast<uint32_t>(bytes.size() - 12));
  store_be(&bytes[21], static_cast<uint16_t>(codec));
  store_be(&bytes[23], count - 1);
  store_be(&bytes[57], count);
  store_be(&bytes[17], crc32c(ByteView(bytes).subspan(kBatchCrcBegin)));
  return Bytes::take(std::move(bytes));
}

TEST_F(ProduceTest, RefusesBatchesThatNobodyCouldRead) {
  const std::string record(batch().text().substr(kBatchHeaderBytes));
  const std::string twice = record + record;  // both with offset delta 0
  const Bytes garbage = batch_around(Codec::kZstd, view_of("no zstd frame"), 1);
  uint64_t request = 0;
  for (const Bytes& unreadable :
       {garbage, batch_around(Codec::kNone, view_of(twice), 2),
        batch_around(Codec::kLz4, *compress(Codec::kLz4, view_of(twice)), 2),
        batch_around(Codec::kGzip, *compress(Codec::kGzip, view_of(record)), INT32_MAX)}) {
    send_numbered(++request, {unreadable});
    EXPECT_EQ(outcome(), "corrupt-batch") << request;
  }
  send_numbered(++request, {batch_around(Codec::kLz4, *compress(Codec::kLz4, view_of(record)), 1)});
  EXPECT_EQ(outcome(), "0");
  config_.validates_compressed = false;
  send_numbered(++request, {garbage});
  EXPECT_EQ(outcome(), "1");
}

TEST_F(ProduceTest, LimitsWhatABatchAndARequestUnpackTo) {
  BatchBuilder builder;
  const std::string value(10'000, 'x');
  ASSERT_TRUE(builder.add({.value = view_of(value)}).ok());
  const Bytes packed = Bytes::take(*builder.build(Codec::kZstd));
  config_.max_unpacked_bytes = 10'000;
  send_numbered(1, {packed});
  EXPECT_EQ(outcome(), "too-large");
  config_.max_unpacked_bytes = 11'000;
  send_numbered(2, std::vector<Bytes>(3, packed));
  EXPECT_EQ(outcome(), "too-large");
  send_numbered(3, std::vector<Bytes>(2, packed));
  EXPECT_EQ(outcome(), "0");
}

TEST_F(ProduceTest, LeavesATurnToOtherRequestsOnceItHasUnpackedMuch) {
  BatchBuilder builder;
  const std::string value(8u << 20, 'x');
  ASSERT_TRUE(builder.add({.value = view_of(value)}).ok());

  send_numbered(1, {Bytes::take(*builder.build(Codec::kZstd))});

  EXPECT_FALSE(produce_.has_time_left());
  produce_.expire();
  EXPECT_FALSE(produce_.has_time_left());
  EXPECT_EQ(produce_.next_deadline(), turn_.now);
  produce_.expire();
  EXPECT_TRUE(produce_.has_time_left());
}

TEST_F(ProduceTest, AKafkaRetryThatWasEncodedAgainIsADuplicate) {
  for (const char* value : {"first attempt", "second attempt"}) {
    send_numbered(1, {numbered(0, 0, value)}, true);
    EXPECT_EQ(outcome(), "0");
  }
  EXPECT_EQ(replicas_.find(kAlone)->high_watermark, Offset{1});
}

TEST_F(ProduceTest, AStoredBatchPassesALimitThatWasLoweredSince) {
  const std::string value(500, 'x');
  send_numbered(1, {numbered(0, 0, value)});
  EXPECT_EQ(outcome(), "0");
  config_.max_message_bytes = 200;
  send_numbered(2, {numbered(0, 0, value)});
  EXPECT_EQ(outcome(), "0");
  send_numbered(3, {numbered(1, 0, value)});
  EXPECT_EQ(outcome(), "too-large");
}

TEST_F(ProduceTest, AWrongHighestTimestampIsCorrected) {
  send_numbered(1, {Bytes::take(with_max_timestamp(numbered(0), 5, false))});
  EXPECT_EQ(outcome(), "0");
  store::ReadResult read;
  ASSERT_TRUE(store_->read({kAlone, Offset{0}, Index{UINT64_MAX}}, 1, read).value());
  const ByteView stored = read.pieces.at(0).view().subspan(kEntryHeaderBytes);
  EXPECT_EQ(decode_batch_header(stored)->max_timestamp_ms, 0);
}

TEST_F(ProduceTest, OnlyKafkaProducersCannotMarkABatchAsLogAppendTime) {
  const Bytes marked = Bytes::take(with_max_timestamp(numbered(0), 5, true));

  send_numbered(1, {marked}, true);
  EXPECT_EQ(outcome(), "corrupt-batch");
  send_numbered(2, {marked});
  EXPECT_EQ(outcome(), "0");
}

}  // namespace
}  // namespace strandlog::broker
