// RunReader: what becomes a record, a gap, or nothing.
#include "client/consumer/run_reader.h"

#include <gtest/gtest.h>

#include "base/transaction_marker.h"
#include "tests/client/entries.h"

namespace strandlog::client {
namespace {

const GroupId kGroup{{1, 2, 3}};

struct Reading {
  explicit Reading(std::vector<std::vector<uint8_t>> frames, int64_t from = 0,
                   uint64_t max_unpacked = 1 << 20,
                   std::vector<wire::TransactionRange> aborted = {})
      : position(from) {
    FetchedRun run;
    run.where = {"t", 0};
    run.group = kGroup;
    run.aborted = std::move(aborted);
    for (auto& frame : frames) run.frames.push_back(Bytes::take(std::move(frame)));
    next = offset_after(run.frames, kGroup, from);
    RunReader reader(std::move(run), max_unpacked);
    for (int i = 0; i < 100 && !reader.finished(); ++i) reader.read(2, position, polled);
    EXPECT_TRUE(reader.finished());
  }
  std::string text() const {
    std::string out;
    for (const auto& record : polled.records) {
      out += std::to_string(record.offset) + ":" + record.value.value_or("-") + " ";
    }
    for (const auto& event : polled.events) {
      out += "[" + std::to_string(event.offset) + "," + std::to_string(event.next) + ") " +
             code_name(event.error.code) + " ";
    }
    return out;
  }
  Polled polled;
  int64_t position;
  int64_t next;
};

TEST(RunReader, ReadsRecordsWithAllTheirParts) {
  Reading reading({data_entry(kGroup, 0, {"a"})});
  ASSERT_EQ(reading.polled.records.size(), 1u);
  const ConsumedRecord& record = reading.polled.records[0];
  EXPECT_EQ(record.key, "k");
  EXPECT_EQ(record.value, "a");
  EXPECT_EQ(record.timestamp_ms, 5);
  ASSERT_EQ(record.headers.size(), 1u);
  EXPECT_EQ(record.headers[0].key, "h");
  EXPECT_EQ(record.headers[0].value, "w");
}

TEST(RunReader, SkipsControlEntriesAndWhatLiesBelow) {
  Reading reading({joined({data_entry(kGroup, 0, {"a", "b", "c"}), control_entry(kGroup, 3)}),
                   data_entry(kGroup, 3, {"d"})},
                  1);
  EXPECT_EQ(reading.text(), "1:b 2:c 3:d ");
  EXPECT_EQ(reading.position, 4);
  EXPECT_EQ(reading.next, 4);
}

TEST(RunReader, ReportsATransactionThatHasLostItsOutcome) {
  const std::vector<uint8_t> body = Marker{.producer = 7, .has_lost_outcome = true}.encode(0);
  EntryHeader header;
  header.kind = EntryKind::kMarker;
  header.body_bytes = static_cast<uint32_t>(body.size());
  header.record_count = 1;
  header.base_offset = Offset{5};
  std::vector<uint8_t> entry(kEntryHeaderBytes);
  encode_entry_header(header, kGroup, std::span(entry).first<kEntryHeaderBytes>());
  entry = joined({entry, body});
  EXPECT_EQ(Reading({entry}, 5).text(), "[5,6) lost ");
  EXPECT_EQ(Reading({entry}, 5, 1U << 20, {{7, 0, Offset{2}, Offset{5}}}).text(), "[2,6) lost ");
}

TEST(RunReader, ReadsEveryCodec) {
  for (Codec codec : {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    Reading reading({data_entry(kGroup, 0, {"a", "b"}, codec)});
    EXPECT_EQ(reading.text(), "0:a 1:b ") << codec_name(codec);
  }
}

TEST(RunReader, ReportsADamagedBodyAsAGapAndGoesOn) {
  auto damaged = data_entry(kGroup, 1, {"b", "c"});
  damaged.back() ^= 1;
  Reading reading({joined({data_entry(kGroup, 0, {"a"}), damaged, data_entry(kGroup, 3, {"d"})})});
  EXPECT_EQ(reading.text(), "0:a 3:d [1,3) corruption ");
  EXPECT_EQ(reading.position, 4);
}

TEST(RunReader, ReportsABatchThatUnpacksToTooMuch) {
  Reading reading({data_entry(kGroup, 0, {std::string(10'000, 'x')}, Codec::kZstd),
                   data_entry(kGroup, 1, {"b"})},
                  0, 1000);
  EXPECT_EQ(reading.text(), "1:b [0,1) too-large ");
}

TEST(RunReader, StopsAtADamagedHeader) {
  auto damaged = data_entry(kGroup, 1, {"b"});
  damaged[20] ^= 1;
  Reading reading({joined({data_entry(kGroup, 0, {"a"}), damaged, data_entry(kGroup, 2, {"c"})})});
  EXPECT_EQ(reading.text(), "0:a ");
  EXPECT_EQ(reading.next, 1) << "the next fetch begins at the damaged entry";
}

TEST(RunReader, NeverJumpsSilently) {
  Reading reading({data_entry(kGroup, 5, {"f"})}, 2);
  EXPECT_EQ(reading.text(), "5:f [2,5) corruption ");
}

TEST(RunReader, ShowsWhatIsMissingAsAGapAndIsBehindItThen) {
  FetchedRun run;
  run.where = {"t", 0};
  run.missing = Missing{100, {Code::kExpired, Retry::kNever, Written::kNo, "too old"}};
  RunReader reader(std::move(run), 1 << 20);
  EXPECT_FALSE(reader.finished());
  int64_t position = 5;
  Polled polled;

  reader.read(1, position, polled);

  ASSERT_EQ(polled.events.size(), 1u);
  EXPECT_EQ(polled.events[0].kind, ConsumerEvent::Kind::kGap);
  EXPECT_EQ(polled.events[0].offset, 5);
  EXPECT_EQ(polled.events[0].next, 100);
  EXPECT_EQ(position, 100);
  EXPECT_TRUE(reader.finished());
}

TEST(RunReader, RefusesEntriesOfAnotherGroup) {
  Reading reading({data_entry(GroupId{{9}}, 0, {"a"})});
  EXPECT_EQ(reading.text(), "");
  EXPECT_EQ(reading.next, 0);
}

TEST(RunReader, ReadsAllWhenAskedForAll) {
  FetchedRun run;
  run.where = {"t", 0};
  run.group = kGroup;
  run.frames = {Bytes::take(data_entry(kGroup, 0, {"a", "b"}))};
  RunReader reader(std::move(run), 1 << 20);
  Polled polled;
  polled.events.emplace_back();  // of another partition
  int64_t position = 0;
  reader.read(SIZE_MAX, position, polled);
  EXPECT_EQ(polled.records.size(), 2u);
}

}  // namespace
}  // namespace strandlog::client
