// Parsing the targets of HTTP requests.
#include <gtest/gtest.h>

#include "tests/dice.h"
#include "wire/http/target.h"

namespace strandlog::http {
namespace {

TEST(HttpTarget, SplitsBeforeItDecodes) {
  const Target wanted{{"groups", "a/b?"}, {{"flag", ""}, {"x", "1&y=2"}}};
  EXPECT_EQ(parse_target("//groups/a%2fb%3F/?x=1%26y=2&&flag").value(), wanted);
}

TEST(HttpTarget, RefusesMalformedText) {
  for (const char* text : {"", "a", "http://host/", "/%", "/%4", "/%4g", "/%-1", "/?a=1&a=2"})
    EXPECT_EQ(parse_target(text).error().code, Code::kInvalidArgument) << text;
}

TEST(HttpTarget, AnyBytesSurviveARoundTrip) {
  Dice dice(1);
  const auto word = [&](size_t shortest) {
    std::string text(shortest + dice.below(6), ' ');
    for (char& c : text) c = static_cast<char>(dice.below(256));
    return text;
  };
  for (int i = 0; i < 2000; ++i) {
    Target target;
    for (size_t n = dice.below(4); n > 0; --n) target.path.push_back(word(1));
    for (size_t n = dice.below(4); n > 0; --n) target.query[word(0)] = word(0);
    ASSERT_EQ(parse_target(to_text(target)).value(), target);
  }
}

}  // namespace
}  // namespace strandlog::http
