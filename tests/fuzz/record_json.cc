// A line of `produce --format jsonl`: what it gives is printed in a form that gives it again.
#include "tools/cli/records/record_json.h"

#include <algorithm>

#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_record_json(ByteView input) {
  const auto read = tools::record_from_json(text_of(input));
  if (!read.ok()) return;
  std::string line;
  tools::append_record_json(
      line, {{"t", read->partition.value_or(0)}, 0, 0, read->key, read->value, read->headers});
  const client::Record again = tools::record_from_json(line).value();
  CHECK(again.key == read->key && again.value == read->value);
  CHECK(std::ranges::equal(again.headers, read->headers, [](const auto& one, const auto& other) {
    return one.key == other.key && one.value == other.value;
  }));
}

}  // namespace strandlog::fuzz
