// A condition of --field on the first line, and a value after it: != selects what = does not.
#include "tools/cli/records/json_filter.h"

#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_json_filter(ByteView input) {
  const std::string_view text = text_of(input);
  std::string condition(text.substr(0, text.find('\n')));
  const std::string_view value = text.substr(condition.size());
  tools::JsonFilter filter, opposite;
  if (!filter.add(condition).ok()) return;
  const std::optional<bool> matches = filter.matches(value);
  const size_t equals = condition.find('=');
  if (!matches || condition[equals - 1] == '!') return;
  condition.insert(equals, "!");
  CHECK(opposite.add(condition).ok());
  CHECK(opposite.matches(value) != matches);
}

}  // namespace strandlog::fuzz
