// KeyScan and Cleaner over a log in memory.
#include "broker/compaction/cleaner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

struct KeyedRecord {
  std::string key;
  std::optional<std::string> value;
  bool operator==(const KeyedRecord&) const = default;
};
using RecordsByOffset = std::map<uint64_t, KeyedRecord>;

/// It does for the Cleaner what the Compactor and the store do.
class CleanedLog {
 public:
  PassInput input;
  uint64_t written_bytes = 0, largest_step_bytes = 0;

  CleanedLog() {
    input.rule.policy.compacts = true;
    input.now_ms = 1'000'000;
    input.max_unpacked_bytes = 1 << 20;
    append(EntryKind::kNoop, {}, 0);
  }

  void produce(const std::vector<KeyedRecord>& records, Codec codec = Codec::kNone,
               int64_t transactional_producer = -1) {
    BatchBuilder builder;
    for (const KeyedRecord& record : records) {
      RecordView view{.timestamp_ms = input.now_ms, .key = view_of(record.key)};
      if (record.value) view.value = view_of(*record.value);
      CHECK(builder.add(view).ok());
    }
    ProducerStamp stamp;
    if (transactional_producer >= 0)
      stamp = {transactional_producer, 0, 0, BatchHeader::kTransactional};
    auto batch = builder.build(codec, stamp).value();
    stamp_batch(batch, input.end, Term{1});
    append(EntryKind::kData, batch, static_cast<uint32_t>(records.size()));
  }

  void end_transaction(int64_t producer, bool commits) {
    append(EntryKind::kMarker, Marker{producer, 0, 1, commits}.encode(0), 1);
  }

  /// Scans the keys as a new leader does: for the unfinished pass, or else for a new one.
  void begin_pass() {
    PassInput pass = input;
    pass.stable_end = input.end;
    pass.aborted = transactions_.aborted_in({}, input.end);
    pass.min_last = input.start.index;
    for (size_t i = 0; input.prefix && i < input.prefix->parts.size(); ++i)
      pass.min_last = std::max(pass.min_last, input.prefix->parts[i].index);
    if (is_in_a_pass()) {
      pass.continues = true;
      pass.last = pass.min_last = input.prefix->pass->last;
      pass.end = input.prefix->pass->target;
    }
    keys_ = std::make_shared<KeyScan>(pass);
    while (!keys_->is_done()) feed(*keys_);
  }

  /// Returns whether the pass has further steps. An abandoned step appends no trim entry.
  bool step(bool is_abandoned = false) {
    if (keys_->input().last <= input.start.index) return false;
    Cleaner cleaner(keys_, {input.start, input.prefix, {}, input.now_ms});
    while (!cleaner.is_planned()) feed(cleaner);
    std::vector<Cleaner::Part> written;
    const uint64_t before = written_bytes;
    while (!cleaner.is_done() || !cleaner.built().empty()) {
      if (!cleaner.is_done()) feed(cleaner);
      for (BuiltPart& built : std::exchange(cleaner.built(), {})) {
        EXPECT_EQ(built.part, cleaner.planned().at(written.size()));
        append(EntryKind::kCompacted, built.batch, 0);
        built.part.index = input.last;
        written.push_back(built.part);
        written_bytes += built.part.bytes;
      }
    }
    EXPECT_EQ(written.size(), cleaner.planned().size());
    largest_step_bytes = std::max(largest_step_bytes, written_bytes - before);
    if (is_abandoned) return true;
    append(EntryKind::kTrim,
           store::encode_trim_entry(cleaner.new_start(), cleaner.new_prefix(written, input.now_ms)),
           0);
    const auto trim = store::decode_trim_entry(input.last, entry(input.last).body).value();
    input.start = trim.start;
    input.prefix = trim.prefix;
    return !cleaner.is_last_step();
  }

  bool is_in_a_pass() const { return input.prefix && input.prefix->pass; }

  /// One pass. Returns whether it has covered all that it could.
  bool compact() {
    begin_pass();
    while (step()) continue;
    return !keys_->is_partial();
  }

  /// What a consumer has in the end that reads the prefix and then the log.
  std::map<std::string, std::string> table() const {
    RecordsByOffset records = compacted_records();
    for (Index at = input.start.index.plus(1); at <= input.last; at = at.plus(1)) {
      if (entry(at).header.kind == EntryKind::kData) add_records(entry(at).body, records);
    }
    std::map<std::string, std::string> values;
    for (const auto& [offset, record] : records) {
      if (record.value) {
        values[record.key] = *record.value;
      } else {
        values.erase(record.key);
      }
    }
    return values;
  }

  RecordsByOffset compacted_records() const {
    RecordsByOffset found;
    for (size_t i = 0; input.prefix && i < input.prefix->parts.size(); ++i) {
      const auto& part = input.prefix->parts[i];
      const ByteView batch = entry(part.index).body;
      const BatchHeader header = decode_batch_header(batch).value();
      EXPECT_EQ(header.base_offset, input.prefix->begin_of(i));
      EXPECT_EQ(header.base_offset.plus(static_cast<uint64_t>(header.last_offset_delta) + 1),
                part.end);
      add_records(batch, found);
    }
    return found;
  }

 private:
  static void add_records(ByteView batch, RecordsByOffset& found) {
    std::vector<uint8_t> scratch;
    const auto records = read_records(batch, 1 << 20, scratch);
    for (const RecordView& record : records.value()) {
      KeyedRecord& copy = found[record.offset.value];
      copy.key = text_of(record.key.value());
      if (record.value) copy.value = text_of(*record.value);
    }
  }

  void feed(LogScan& scan) const {
    scan.take(read(scan.wanted()));
    CHECK(!scan.error());
  }

  void append(EntryKind kind, ByteView body, uint32_t records) {
    EntryHeader header;
    header.kind = kind;
    header.body_bytes = static_cast<uint32_t>(body.size());
    header.body_crc = crc32c(body);
    header.record_count = records;
    header.index = input.last = input.last.plus(1);
    header.term = Term{1};
    header.base_offset = input.end;
    header.append_time_ms = input.now_ms;
    std::vector<uint8_t> whole(kEntryHeaderBytes + body.size());
    encode_entry_header(header, input.group, std::span(whole).first<kEntryHeaderBytes>());
    std::copy(body.begin(), body.end(), whole.begin() + kEntryHeaderBytes);
    entries_.push_back(Bytes::take(std::move(whole)));
    transactions_.add(header, body);
    input.end = header.next_offset();
  }

  EntryView entry(Index index) const {
    return decode_entry(entries_.at(index.value - 1), input.group).value();
  }

  store::ReadResult read(const store::ReadRequest& request) const {
    store::ReadResult result;
    if (const Index* index = std::get_if<Index>(&request.from)) {
      result.first = *index;
    } else {
      result.first = input.start.index.plus(1);
      while (entry(result.first).header.next_offset() <= std::get<Offset>(request.from))
        result.first = result.first.plus(1);
    }
    CHECK(result.first > input.start.index);
    result.last = std::min(request.last, Index{result.first.value + 6});
    for (Index at = result.first; at <= result.last; at = at.plus(1))
      result.pieces.push_back(entries_.at(at.value - 1));
    return result;
  }

  std::shared_ptr<KeyScan> keys_;
  std::vector<Bytes> entries_;
  store::TransactionTable transactions_;
};

TEST(Cleaner, KeepsTheLatestRecordOfEachKeyAtItsOffset) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    Dice dice(seed);
    CleanedLog log;
    log.input.config.memory_bytes = dice.percent(50) ? 2048 : 1 << 20;
    log.input.config.part_bytes = 100 + dice.below(2000);
    log.input.config.step_bytes = dice.percent(30) ? 0 : 1 + dice.below(3000);
    const uint64_t keys = 1 + dice.below(1000);
    std::map<std::string, std::pair<uint64_t, KeyedRecord>> latest;
    for (int pass = 0; pass < 4; ++pass) {
      for (uint64_t batches = dice.below(60); batches > 0; --batches) {
        std::vector<KeyedRecord> records(1 + dice.below(20));
        uint64_t offset = log.input.end.value;
        for (KeyedRecord& record : records) {
          record.key = std::to_string(dice.below(keys));
          if (dice.percent(90)) record.value = std::to_string(dice.next());
          latest[record.key] = {offset++, record};
        }
        log.produce(records, dice.pick<Codec>({Codec::kNone, Codec::kLz4, Codec::kZstd}));
      }
      while (!log.compact()) continue;
      RecordsByOffset expected;
      for (const auto& [key, record] : latest) expected.insert(record);
      ASSERT_EQ(log.compacted_records(), expected) << "seed " << seed << ", pass " << pass;
    }
  }
}

// Leaders change, steps are abandoned, producers write meanwhile, and tombstones expire.
TEST(Cleaner, EveryStepLeavesTheSameTable) {
  for (uint64_t seed = 0; seed < 150; ++seed) {
    Dice dice(seed);
    CleanedLog log;
    log.input.config.memory_bytes = dice.percent(50) ? 512 : 1 << 20;
    log.input.config.part_bytes = 100 + dice.below(600);
    log.input.config.step_bytes = 1 + dice.below(2000);
    log.input.rule.policy.delete_retention_ms = dice.between(0, 500);
    log.input.rule.policy.min_lag_ms = dice.percent(50) ? 0 : dice.between(1, 500);
    const uint64_t keys = 1 + dice.below(200);
    std::map<std::string, std::string> expected;
    bool has_pass = false, ends_with_tombstone = false;
    for (int turn = 0; turn < 150; ++turn) {
      log.input.now_ms += dice.between(0, 30);
      for (uint64_t batches = dice.below(3); batches > 0; --batches) {
        std::vector<KeyedRecord> records(1 + dice.below(8));
        for (KeyedRecord& record : records) {
          record.key = std::to_string(dice.below(keys));
          expected.erase(record.key);
          if (dice.percent(80)) record.value = expected[record.key] = std::to_string(dice.next());
        }
        log.produce(records, dice.pick<Codec>({Codec::kNone, Codec::kLz4}));
        ends_with_tombstone = !records.back().value;
      }
      if (!has_pass || dice.percent(15)) log.begin_pass();
      has_pass = log.step(dice.percent(10));
      ASSERT_EQ(log.table(), expected) << "seed " << seed << ", turn " << turn;
    }
    for (int pass = 0; pass < 3; ++pass) {
      log.input.now_ms += 1000;
      while (!log.compact()) continue;
    }
    ASSERT_EQ(log.table(), expected) << "seed " << seed;
    ASSERT_EQ(log.compacted_records().size(), expected.size() + (ends_with_tombstone ? 1 : 0))
        << "seed " << seed;
  }
}

TEST(Cleaner, ALeaderChangeAfterEveryStepCopiesNothingTwice) {
  CleanedLog steady, changing;
  for (CleanedLog* log : {&steady, &changing}) {
    log->input.config.part_bytes = 1000;
    log->input.config.step_bytes = 4000;
    for (int i = 0; i < 1000; ++i) log->produce({{std::to_string(i % 700), std::string(100, 'x')}});
  }
  steady.compact();
  do changing.begin_pass();
  while (changing.step());
  EXPECT_EQ(changing.compacted_records().size(), 700u);
  EXPECT_EQ(changing.written_bytes, steady.written_bytes);
  EXPECT_LT(changing.largest_step_bytes, 4000u);
}

TEST(Cleaner, SmallPartsDoNotPileUp) {
  CleanedLog log;
  log.input.config.part_bytes = 2000;
  log.input.config.step_bytes = 8000;
  for (int pass = 0, key = 0; pass < 60; ++pass) {
    for (int i = 0; i < 10; ++i) log.produce({{std::to_string(key++), std::string(100, 'x')}});
    log.begin_pass();
    while (log.step()) log.produce({{"hot", "x"}});
  }
  EXPECT_LT(log.input.prefix->parts.size(), 2 * log.input.prefix->bytes() / 2000);
}

TEST(Cleaner, ATombstoneAgesFromTheEndOfItsPass) {
  CleanedLog log;
  log.input.rule.policy.delete_retention_ms = 8000;
  log.input.config.step_bytes = 1;
  log.produce({{"a", "1"}});
  log.produce({{"a", {}}});
  log.produce({{"b", "2"}});
  log.begin_pass();
  while (log.step()) log.input.now_ms += 100'000;
  log.input.now_ms += 7999;
  log.compact();
  EXPECT_EQ(log.compacted_records(), (RecordsByOffset{{1, {"a", {}}}, {2, {"b", "2"}}}));
}

TEST(Cleaner, ATombstoneStaysForDeleteRetentionAfterItsFirstPass) {
  CleanedLog log;
  log.input.rule.policy.delete_retention_ms = 8000;
  log.produce({{"a", "1"}, {"a", {}}, {"b", "2"}});
  const RecordsByOffset with_tombstone{{1, {"a", {}}}, {2, {"b", "2"}}};
  for (const int64_t later_ms : {100'000, 7999}) {
    log.input.now_ms += later_ms;
    log.compact();
    EXPECT_EQ(log.compacted_records(), with_tombstone);
  }
  log.input.now_ms += 1001;
  log.compact();
  EXPECT_EQ(log.compacted_records(), (RecordsByOffset{{2, {"b", "2"}}}));
}

TEST(Cleaner, TheLastTombstoneSupersedesAndStaysUntilARecordFollows) {
  CleanedLog log;
  log.input.rule.policy.delete_retention_ms = 8000;
  log.produce({{"a", "1"}, {"b", "2"}, {"c", {}}, {"a", {}}});
  for (int pass = 0; pass < 3; ++pass, log.input.now_ms += 100'000) log.compact();
  EXPECT_EQ(log.compacted_records(), (RecordsByOffset{{1, {"b", "2"}}, {3, {"a", {}}}}));
  EXPECT_EQ(log.input.prefix->begin_of(log.input.prefix->parts.size() - 1), Offset{3});
  log.produce({{"d", "3"}});
  log.compact();
  EXPECT_EQ(log.compacted_records(), (RecordsByOffset{{1, {"b", "2"}}, {4, {"d", "3"}}}));
}

TEST(Cleaner, AnAbortedRecordNeitherStaysNorSupersedes) {
  CleanedLog log;
  log.produce({{"a", "committed"}}, Codec::kNone, 7);
  log.end_transaction(7, true);
  log.produce({{"a", "aborted"}}, Codec::kNone, 7);
  log.produce({{"b", "interleaved"}}, Codec::kNone, 8);
  log.end_transaction(7, false);
  log.end_transaction(8, true);
  log.compact();
  EXPECT_EQ(log.compacted_records(),
            (RecordsByOffset{{0, {"a", "committed"}}, {3, {"b", "interleaved"}}}));
}

TEST(Cleaner, RecordsWithinTheMinimumLagStayInTheLog) {
  CleanedLog log;
  log.input.rule.policy.min_lag_ms = 5000;
  log.produce({{"a", "1"}, {"a", "2"}});
  log.input.now_ms += 5000;
  log.produce({{"a", "3"}, {"a", "4"}});
  log.compact();
  EXPECT_EQ(log.input.start.offset, Offset{2});
  EXPECT_EQ(log.compacted_records(), (RecordsByOffset{{1, {"a", "2"}}}));
}

TEST(PartBuilder, ARecordWithoutAKeyIsNoTombstone) {
  PartBuilder builder({}, 1000, INT64_MAX, kLargeBatchBytes);
  ASSERT_TRUE(builder.add({}, {.tombstones_ms = 5}).ok());
  ASSERT_TRUE(builder.finish(Offset{1}, 0).ok());
  EXPECT_EQ(builder.built().front().part.tombstones_ms, 0);
}

TEST(PartBuilder, NoPartExceedsWhatReplicationCarries) {
  std::vector<uint8_t> value(kLargeBatchBytes + 1000);
  const auto build = [&] {
    PartBuilder builder({}, 1000, INT64_MAX, kLargeBatchBytes);
    CHECK(builder.add({.value = value}, {}).ok());
    return builder.finish(Offset{1}, 0).ok() ? builder.built().front().batch.size() : 0;
  };
  EXPECT_THAT(build(), testing::AllOf(testing::Gt(0u), testing::Le(kLargeBatchBytes)));
  Dice dice(1);
  for (uint8_t& byte : value) byte = static_cast<uint8_t>(dice.next());
  EXPECT_EQ(build(), 0u);
}

TEST(Cleaner, RetentionAlsoExpiresCompactedRecords) {
  CleanedLog log;
  log.input.rule.retention_ms = 8000;
  log.produce({{"a", "1"}});
  log.input.now_ms += 5000;
  log.produce({{"b", "2"}});
  log.compact();
  EXPECT_EQ(log.compacted_records().size(), 2u);
  log.input.now_ms += 5000;
  log.compact();
  EXPECT_EQ(log.compacted_records(), (RecordsByOffset{{1, {"b", "2"}}}));
}

}  // namespace
}  // namespace strandlog::broker
