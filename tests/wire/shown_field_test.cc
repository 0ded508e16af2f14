// Each form of a field finds it, and a near miss does not.
#include "wire/decoding/shown_field.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <random>

namespace strandlog::decoding {
namespace {

bool finds(const std::string& text, std::string_view bytes, bool is_exact = true) {
  ShownField field(bytes);
  return FieldMatcher(text, is_exact).matches(field);
}

TEST(FieldMatcher, FindsABinaryFieldByItsIntegerHexAndBase64) {
  const std::string bytes("\0\0\x12\x67", 4);
  EXPECT_EQ(ShownField(bytes).form(), ShownField::Form::kInteger);
  for (const char* text : {"4711", "00 00 12 67", "AAASZw=="})
    EXPECT_TRUE(finds(text, bytes)) << text;
  for (const char* text : {"471", "12", ""}) EXPECT_FALSE(finds(text, bytes)) << text;
  EXPECT_FALSE(finds("12", bytes, false));
  EXPECT_TRUE(finds("12 67", bytes, false));
  EXPECT_TRUE(finds("-2", "\xff\xfe"));
  EXPECT_FALSE(finds("YWJjZA==", "abcd"));
}

TEST(FieldMatcher, IgnoresBlanksOnlyBetweenTheTokensOfJson) {
  const std::string json = R"({"name":"Ann Lee, Jr","city":"K\u00f6ln"})";
  EXPECT_TRUE(finds("{   \"name\": \"Ann Lee, Jr\",   \"city\": \"Köln\" }", json));
  EXPECT_FALSE(finds(R"({"name":"Ann Lee,Jr","city":"Köln"})", json));
  EXPECT_TRUE(finds(R"(Jr",  "city" : "Kö)", json, false));
  EXPECT_FALSE(finds("AnnLee", json, false));
  EXPECT_FALSE(finds("[1 2]", "[12]"));
  EXPECT_FALSE(finds("a: [b]", "a:[b]"));
  EXPECT_TRUE(finds("one two", "one\r\ntwo"));
}

TEST(FieldMatcher, FindsRandomJsonInEveryLayout) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    const auto text = [&] {
      const std::array<const char*, 9> parts = {"a", " ", ", ", "\"", "\\", ":", "ö", "\n", "{"};
      std::string made;
      while (random() % 4 != 0) made += parts.at(random() % parts.size());
      return made;
    };
    nlohmann::json value = {{text(), {text(), random() % 100, {{"k", text()}}}}, {"z", text()}};
    const std::string stored = value.dump(random() % 2 == 0 ? -1 : 4, ' ', random() % 2 == 0);
    std::string pasted = value.dump(2);
    std::ranges::replace(pasted, '\n', ' ');
    EXPECT_EQ(ShownField(stored).form(), ShownField::Form::kJson) << seed;
    EXPECT_TRUE(finds(pasted, stored) && finds(pasted, stored, false)) << seed;
    value["z"] = value["z"].get<std::string>() + " ";
    EXPECT_FALSE(finds(value.dump(2), stored)) << seed;
  }
}

TEST(FieldMatcher, FindsAFieldByItsStringInJsonLines) {
  const std::string bytes("\0\0\x12\x67", 4);
  EXPECT_TRUE(finds(R"(\u0000\u0000\u0012g)", bytes));
  EXPECT_TRUE(finds(R"("\u0000\u0000\u0012g")", bytes));
  EXPECT_FALSE(finds(R"(\u0000\u0012g)", bytes));
  EXPECT_TRUE(finds(R"(e\nt)", "one\ntwo", false));
}

}  // namespace
}  // namespace strandlog::decoding
