// A link's pure parts against a model of a source.
#include <gtest/gtest.h>

#include "broker/link/copied_entries.h"
#include "broker/link/log_comparison.h"
#include "store/transactions.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

/// A source's log with interleaved transactions, and the records that a reader must get.
struct ModelSource {
  ModelSource(uint64_t seed, bool is_compacted) {
    Dice dice(seed), removal(seed + (is_compacted ? 1 : 0));
    std::map<int64_t, bool> commits;  // of the open transactions
    for (int i = 0; i < 60; ++i) {
      const int64_t producer = dice.between(-1, 2);
      if (commits.contains(producer) && dice.percent(40)) {
        add(Marker{producer, 0, 0, commits.extract(producer).mapped()}.encode(i), 1);
        continue;
      }
      if (producer >= 0 && commits.try_emplace(producer, dice.percent(60)).second &&
          !commits[producer])
        whole.aborted.push_back({producer, static_cast<int64_t>(end.value)});
      add_records(dice, producer, producer < 0 || commits[producer],
                  is_compacted ? &removal : nullptr);
    }
    for (int key = 0; key < kKeys; ++key) add_one(std::to_string(key), "newest");
  }

  void add(std::vector<uint8_t> batch, uint64_t offsets) {
    set_base_offset(batch, std::exchange(end, end.plus(offsets)));
    whole.records.pieces.push_back(Bytes::take(std::move(batch)));
  }
  void add_one(const std::string& key, const std::string& value) {
    BatchBuilder builder;
    EXPECT_TRUE(builder.add({.key = view_of(key), .value = view_of(value)}).ok());
    values[end] = value;
    add(builder.build(Codec::kNone).value(), 1);
  }
  void add_records(Dice& dice, int64_t producer, bool is_visible, Dice* removal) {
    BatchBuilder builder;
    const uint64_t count = 1 + dice.below(6);
    const auto codec = static_cast<Codec>(dice.below(kCodecCount));
    for (uint64_t i = 0; i < count; ++i) {
      const std::string key = std::to_string(dice.below(kKeys)),
                        value = std::to_string(dice.next());
      if (removal && removal->percent(60)) {
        builder.skip(1);
        continue;
      }
      EXPECT_TRUE(builder.add({{}, static_cast<int64_t>(i), view_of(key), view_of(value)}).ok());
      if (is_visible) values[end.plus(i)] = value;
    }
    if (!builder.empty())
      return add(builder
                     .build(codec, {producer, 0, 0,
                                    producer < 0 ? uint16_t{0} : BatchHeader::kTransactional})
                     .value(),
                 count);
    if (count % 2 == 0) return add(empty_batch(end, static_cast<int32_t>(count)), count);
    end = end.plus(count);
  }
  std::vector<FetchedBatch> fetch(Offset from, size_t limit) const {
    auto batches = fetched_batches(whole, from).value();
    batches.resize(std::min(batches.size(), limit));
    return batches;
  }

  static constexpr int kKeys = 20;
  kafka::FetchResponse::Partition whole;
  std::map<Offset, std::string> values;
  Offset end;
};

std::string difference_between(const ModelSource& source, const ModelSource& copy, Offset end,
                               bool is_compacted, size_t max_keys = 100) {
  LogComparison comparison({}, end, is_compacted, max_keys);
  while (!comparison.is_done()) {
    if (const auto side = comparison.needs()) {
      const ModelSource& log = *side == LogComparison::kSource ? source : copy;
      comparison.add(*side, log.fetch(comparison.position(*side), 5), log.end);
    }
    EXPECT_TRUE(comparison.step().ok());
  }
  return comparison.difference();
}

TEST(CopiedEntries, KeepTheCommittedRecordsAtTheirOffsetsFromAnyStart) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    const ModelSource source(seed, seed % 2 == 0);
    const Offset start{seed % 50};
    CopiedEntries copied(start);
    while (copied.end < source.end)
      ASSERT_TRUE(copied.add(source.fetch(copied.end, 1 + seed % 7)).ok());
    std::map<Offset, std::string> values;
    Offset at = start;
    for (CopiedEntry& entry : copied.entries) {
      set_base_offset(entry.body, std::exchange(at, at.plus(entry.offsets)));
      const FetchedBatch batch{decode_batch_header(entry.body).value(), Bytes::copy(entry.body)};
      ASSERT_EQ(batch.end(), at);
      ASSERT_EQ(batch.header.producer_id,
                entry.kind == EntryKind::kData ? -1 : Marker::kGapProducer);
      if (entry.kind != EntryKind::kData) continue;
      ASSERT_FALSE(store::transactional_producer_of(entry.body));
      ASSERT_TRUE(batch
                      .visit([&](const RecordView& record) {
                        values[record.offset] = text_of(*record.value);
                      })
                      .ok());
    }
    ASSERT_EQ(values, decltype(values)(source.values.lower_bound(start), source.values.end()))
        << seed;
    ASSERT_EQ(copied.has_holes, seed % 2 == 0) << seed;
  }
}

TEST(CopiedEntries, ALongGapHasMarkersThatTheGapIndexFinds) {
  CopiedEntries copied({});
  copied.add_gap(Offset{4'200'000'000});
  ASSERT_EQ(copied.entries.size(), 3U);
  for (const CopiedEntry& entry : copied.entries) {
    EXPECT_GT(entry.offsets, kLossMarkerOffsets);
    EXPECT_EQ(Marker::decode(entry.body), (Marker{Marker::kGapProducer, 0, 0, true}));
  }
}

TEST(FetchedBatches, EndBeforeACutOrAFaultAndThenNameTheFault) {
  const ModelSource source(1, false);
  const auto& pieces = source.whole.records.pieces;
  kafka::FetchResponse::Partition fetched;
  for (size_t size = 0; size < pieces[1].size(); ++size) {
    fetched.records.pieces = {pieces[0], pieces[1].slice(0, size)};
    EXPECT_EQ(fetched_batches(fetched, {}).value().size(), 1U);
  }
  for (const auto& [at, code] : std::map<size_t, Code>{
           {0, Code::kUnsupported}, {16, Code::kUnsupported}, {62, Code::kCorruptBatch}}) {
    std::string bad(pieces[1].text());
    bad[at] ^= 3;
    fetched.records.pieces = {pieces[0], Bytes::copy(bad), pieces[2]};
    const auto good = fetched_batches(fetched, {}).value();
    ASSERT_EQ(good.size(), 1U);
    EXPECT_EQ(fetched_batches(fetched, good[0].end()).error().code, code);
  }
}

TEST(LogComparison, AllowsOnlyWhatCompactionExplains) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    ModelSource full(seed, false), thin(seed, true);
    const size_t max_keys = 2 + seed;
    EXPECT_EQ(difference_between(full, full, full.end, false), "");
    EXPECT_EQ(difference_between(full, thin, Offset{50}, true, max_keys), "");
    EXPECT_EQ(difference_between(thin, full, full.end, true, max_keys), "");
    EXPECT_TRUE(difference_between(full, thin, full.end, false).starts_with("only the source"));

    const std::string offset = std::to_string(full.end.value);
    ModelSource altered = thin;
    full.add_one("k" + offset, "a");
    altered.add_one("k" + offset, "b");
    EXPECT_EQ(difference_between(full, altered, full.end, true, max_keys),
              "the records at offset " + offset + " differ");
    thin.add(empty_batch({}, 1), 1);
    EXPECT_EQ(difference_between(thin, full, full.end, true, max_keys),
              "only the copy has a record at offset " + offset);
  }
}

TEST(OffsetContent, ACompactedCopyTellsAJumpOfItsSourceFromAHole) {
  const OffsetContent ours{OffsetContent::Kind::kRecord, 1};
  const auto match = [&](uint64_t offset, uint64_t empty_from, uint64_t empty_to) {
    kafka::FetchResponse::Partition fetched;
    fetched.records.pieces.push_back(
        Bytes::take(empty_batch({empty_from}, static_cast<int32_t>(empty_to - empty_from))));
    const auto batches = fetched_batches(fetched, {offset}).value();
    return ours.match(OffsetContent::at({offset}, batches.front()).value(), true);
  };
  using enum OffsetContent::Match;
  EXPECT_EQ(match(99, 50, 2'000'000'000), kDifferent);
  EXPECT_EQ(match(1'000'000'005, 999'999'990, 2'000'000'000), kDifferent);
  EXPECT_EQ(match(1'000'000'005, 999'999'990, 1'999'999'999), kDifferent);
  EXPECT_EQ(match(99, 0, 2'000'123'456), kDifferent);
  EXPECT_EQ(match(99, 50, 200), kUnknown);
  EXPECT_EQ(match(1'500'000'000, 50, 1'500'000'200), kUnknown);
}

}  // namespace

}  // namespace strandlog::broker
