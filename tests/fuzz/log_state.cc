// What a replica keeps about compaction and transactions: trim entries, markers, producer tables.
#include "store/store.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_log_state(ByteView input) {
  constexpr Index kLast{UINT64_MAX};
  if (const auto trim = store::decode_trim_entry(kLast, input); trim.ok() && trim->prefix) {
    const auto again = store::encode_trim_entry(trim->start, trim->prefix);
    CHECK(*store::decode_trim_entry(kLast, again).value().prefix == *trim->prefix);
    CHECK(trim->prefix->find(trim->start.offset) == trim->prefix->parts.size());
  }
  if (const auto marker = Marker::decode(input)) CHECK(Marker::decode(marker->encode(0)) == marker);
  if (auto table = store::ProducerTable::decode(input); table.ok()) {
    CHECK(store::ProducerTable::decode(table->encode()).value() == *table);
    table->cut(Index{2});
    const auto* undecided = table->transactions().first_undecided(Index{2});
    CHECK(undecided == nullptr || undecided->first_index <= Index{2});
  }
}

}  // namespace strandlog::fuzz
