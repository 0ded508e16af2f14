// Rules that map the subject of a certificate to a user.
#include "wire/stream/principal_rules.h"

#include <gtest/gtest.h>

#include <random>

namespace strandlog::wire {
namespace {

TEST(PrincipalRules, ASubjectWithoutARuleStandsForItsOnlyCommonName) {
  const PrincipalRules rules =
      PrincipalRules::parse("RULE:^CN=(.*),OU=ops$/$1-ops/,DEFAULT").value();
  EXPECT_EQ(rules.user_of_subject("CN=a,OU=ops"), "a-ops");
  EXPECT_EQ(rules.user_of_subject("O=x\\,CN=y,CN=Shop\\, Inc.+UID=7"), "Shop, Inc.");
  EXPECT_EQ(rules.user_of_subject("CN=a,CN=b"), std::nullopt);
  EXPECT_EQ(rules.user_of_subject("OU=a\\"), std::nullopt);
  EXPECT_EQ(PrincipalRules::parse("RULE:^x$/y/")->user_of_subject("CN=a"), std::nullopt);
}

TEST(PrincipalRules, TheFirstRuleThatMatchesTheWholeNameApplies) {
  const auto rules =
      PrincipalRules::parse(
          "RULE:CN=([a-z]+)/$1/U, RULE:^CN=(.*?),OU=(.*?)$/$1@$2/L, RULE:a|b/c/,DEFAULT")
          .value();
  EXPECT_EQ(rules.apply("CN=app"), "APP");
  EXPECT_EQ(rules.apply("CN=app,OU=Sales"), "app@sales");
  EXPECT_EQ(rules.apply("ab"), std::nullopt);
  EXPECT_TRUE(rules.has_default());
}

TEST(PrincipalRules, RefusesWhatItWouldMisread) {
  for (const char* text : {"RULE:a/b", "RULE:(/b/", "RULE:a)|(b/c/", "RULE:a/$1/", "RULE:a/b/X",
                           "DEFAULT,RULE:a/b/", "CN"})
    EXPECT_FALSE(PrincipalRules::parse(text).ok()) << text;
}

TEST(PrincipalRules, AnEscapedTextStandsForItself) {
  constexpr std::string_view kSpecial = "/\\$,.()[]*+?|^=@";
  std::mt19937 random(62);
  for (int round = 0; round < 500; ++round) {
    std::string name, escaped;
    for (size_t left = random() % 10; left > 0; --left) {
      name += kSpecial[random() % kSpecial.size()];
      escaped += {'\\', name.back()};
    }
    const std::string text = std::string("RULE:").append(escaped).append("/").append(escaped) + "/";
    const auto rules = PrincipalRules::parse(text).value();
    ASSERT_EQ(rules.apply(name), name) << text;
    ASSERT_EQ(rules.apply(name + "x"), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace strandlog::wire
