// A segment reference gives a log the state that its entries give it.
#include "store/memory/segment_reference.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "store/format/segment_format.h"
#include "tests/store/store_model.h"

namespace strandlog::store {
namespace {

/// A log with random entries in memory, and the reference that stands for them.
struct Sample {
  ReplicaState state;
  std::deque<std::vector<uint8_t>> entries;
  std::vector<uint8_t> payload;

  explicit Sample(Dice& dice) {
    state.spec = test_spec(1);
    ReplicaLog log(state);
    std::vector<uint8_t> summaries;
    for (uint64_t left = 1 + dice.below(20); left > 0; --left) {
      std::vector<uint8_t> body(dice.below(300));
      for (uint8_t& byte : body) byte = static_cast<uint8_t>(dice.next());
      const auto kind = dice.pick<EntryKind>(
          {EntryKind::kData, EntryKind::kData, EntryKind::kConfiguration, EntryKind::kCatalog});
      const Term term = log.end().term.plus(state.last == Index{} ? 1 : dice.below(2));
      EntryHeader header =
          log.next_header({kind, term, kind == EntryKind::kData ? 2u : 0u, 7, body});
      header.body_crc = crc32c(body);
      header.chain = chain_after(state.chain, header);
      std::vector<uint8_t>& entry = entries.emplace_back(kEntryHeaderBytes);
      encode_entry_header(header, state.spec.group, std::span(entry).first<kEntryHeaderBytes>());
      entry.insert(entry.end(), body.begin(), body.end());
      log.add(header, entry.data(), 1);
      append_summary(header, entry, summaries);
    }
    const SegmentRange range{
        Index{1}, Term{1}, Offset{}, log.end(), kSegmentHeaderBytes + state.bytes, state.bytes};
    payload = encode_segment_reference({{range}, summaries});
  }
};

Result<ReplicaState> state_from(ByteView payload) {
  ReplicaState state;
  state.spec = test_spec(1);
  ReplicaLog log(state);
  ASSIGN(const SegmentReference reference, decode_segment_reference(payload));
  TRY(apply_segment_reference(reference, log));
  return state;
}

TEST(SegmentReference, RestoresTheStateOfItsEntries) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Dice dice(seed);
    const Sample sample(dice);

    const auto state = state_from(sample.payload);

    ASSERT_TRUE(state.ok()) << seed << ": " << state.error().text;
    EXPECT_EQ(state->terms, sample.state.terms) << seed;
    EXPECT_EQ(state->chain, sample.state.chain) << seed;
    EXPECT_EQ(state->next_offset, sample.state.next_offset) << seed;
    EXPECT_EQ(state->bytes, sample.state.bytes) << seed;
    ASSERT_EQ(state->configurations.size(), sample.state.configurations.size()) << seed;
    if (state->configurations.empty()) continue;
    EXPECT_EQ(state->configurations.back().value.text(),
              sample.state.configurations.back().value.text());
  }
}

TEST(SegmentReference, IsRefusedAtEveryShorterLength) {
  Dice dice(1);
  const Sample sample(dice);
  for (size_t length = 0; length < sample.payload.size(); ++length) {
    EXPECT_FALSE(state_from(ByteView(sample.payload).first(length)).ok()) << length;
  }
}

TEST(SegmentReference, NeverGivesAnotherLogAfterAChangedByte) {
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    Dice dice(seed);
    Sample sample(dice);
    sample.payload[dice.below(sample.payload.size())] ^= static_cast<uint8_t>(1 + dice.below(255));

    const auto state = state_from(sample.payload);

    EXPECT_TRUE(!state.ok() || state->chain == sample.state.chain) << seed;
  }
}

}  // namespace
}  // namespace strandlog::store
