// What a forced recovery makes of the entries after a gap.
#include "broker/repair/gap_filler.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/crc32c.h"
#include "base/record_batch.h"
#include "broker/queue/queue_update.h"

namespace strandlog::broker {
namespace {

// A log is a string with one letter for each entry. p is a plain batch, and q one of three records.
// a and b are batches of two transactional producers, A and B their commits, and x an abort. _ is a
// loss marker. The serials of a are consecutive, while b also has transactions elsewhere.

std::vector<uint8_t> batch_of(char letter, uint64_t serial) {
  if (letter == 'A' || letter == 'B') return Marker{letter - 'A' + 'a', 0, serial, true}.encode(0);
  BatchBuilder builder;
  EXPECT_TRUE(builder.add({.value = view_of("value")}).ok());
  const ProducerStamp stamp{letter, 0, 0, BatchHeader::kTransactional};
  return builder.build(Codec::kNone, letter >= 'p' ? ProducerStamp{} : stamp).value();
}

char letter_of(const EntryView& entry) {
  if (entry.body.empty()) return '_';
  if (entry.header.kind == EntryKind::kData)
    return static_cast<char>(store::transactional_producer_of(entry.body).value_or('p'));
  const Marker marker = Marker::decode(entry.body).value();
  EXPECT_EQ(marker.has_lost_outcome, !marker.commits);
  return marker.commits ? static_cast<char>(marker.producer - 'a' + 'A') : 'x';
}

/// What follows `kept` if `lost` is missing.
std::string filled(const std::string& kept, const std::string& lost, const std::string& rest,
                   bool has_queues = false) {
  store::ReplicaState log;
  store::TransactionTable whole;
  std::vector<uint8_t> remnant;
  EntryHeader header;
  const std::string all = kept + lost + rest;
  std::map<char, uint64_t> serials;
  for (const char letter : all) {
    const std::vector<uint8_t> body = batch_of(letter, serials[letter] += letter == 'A' ? 1 : 2);
    header.kind = letter < 'a' ? EntryKind::kMarker : EntryKind::kData;
    const bool opens = (letter == 'a' || letter == 'b') && !whole.open().contains(letter);
    header.flags = opens ? EntryHeader::kOpensTransaction : 0;
    header.base_offset = header.next_offset();
    header.index = header.index.plus(1);
    header.record_count = letter == 'q' ? 3 : 1;
    header.body_bytes = static_cast<uint32_t>(body.size());
    header.body_crc = crc32c(body);
    whole.add(header, body);
    if (header.index.value <= kept.size()) {
      log.producers.add(header, body);
      log.last = header.index;
      log.next_offset = header.next_offset();
    } else if (header.index.value > kept.size() + lost.size()) {
      remnant.resize(remnant.size() + kEntryHeaderBytes);
      encode_entry_header(header, {}, std::span(remnant).last<kEntryHeaderBytes>());
      remnant.insert(remnant.end(), body.begin(), body.end());
    }
  }
  std::set<int64_t> without_gap;
  const std::vector<uint8_t> run = fill_gap(log, remnant, 1U << 20, has_queues, without_gap);
  std::string letters;
  for (ByteView left = run; !left.empty();) {
    const EntryView entry = decode_entry(left, {}).value();
    if (is_queue_state(entry.header.kind)) {
      letters += decode_queue_updates(entry.body).ok() ? '!' : '?';
    } else {
      letters.append(entry.header.record_count, letter_of(entry));
    }
    left = left.subspan(entry.whole.size());
  }
  return letters;
}

TEST(GapFiller, KeepsRecordsAndWholeTransactionsAtTheirOffsets) {
  EXPECT_EQ(filled("p", "ppp", "paabAB"), "___paabAB");
}

TEST(GapFiller, TellsQueuesIfTheGapMayHaveHadTheirState) {
  EXPECT_EQ(filled("p", "p", "p", true), "_p");
  EXPECT_EQ(filled("p", "pp", "p", true), "__?p");
  EXPECT_EQ(filled("b", "qq", "B", true), "______?x");
}

TEST(GapFiller, KeepsWhatIsLeftOfATransactionThatBeganInTheGap) {
  EXPECT_EQ(filled("p", "a", "apAaA"), "_apAaA");
}

TEST(GapFiller, KeepsATransactionWhoseMarkerHasSurvived) {
  EXPECT_EQ(filled("aAa", "ap", "aA"), "__aA");
  EXPECT_EQ(filled("ab", "ppp", "pAB"), "x__pAB");
}

TEST(GapFiller, AbortsATransactionWhoseOutcomeMayBeLost) {
  EXPECT_EQ(filled("a", "A", "aA"), "xaA");
  EXPECT_EQ(filled("a", "Aa", "aAaA"), "x_aAaA");
  EXPECT_EQ(filled("ab", "App", "pB"), "xx_pB");
}

TEST(GapFiller, AbortsAtTheNextMarkerIfTheGapHasNoRoom) {
  EXPECT_EQ(filled("b", "q", "bpBbB"), "___bpxbB");
  EXPECT_EQ(filled("ab", "B", "bBp"), "xbxp");
}

}  // namespace
}  // namespace strandlog::broker
