// HTTP request targets: whatever parses can be written again, and means the same afterwards.
#include "tests/fuzz/entries.h"
#include "wire/http/target.h"

namespace strandlog::fuzz {

void feed_http_target(ByteView input) {
  const auto target = http::parse_target(text_of(input));
  if (target.ok()) CHECK(http::parse_target(http::to_text(*target)).value() == *target);
}

}  // namespace strandlog::fuzz
