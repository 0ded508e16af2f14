// Which tokens a set of keys accepts.
#include "wire/oauth/key_set.h"

#include <gtest/gtest.h>

#include <random>

#include "base/security/scram.h"

namespace strandlog::wire {
namespace {

// Made with tests/e2e/issuer.py. The token expires 9 s after 1970.
constexpr const char* kIssuerKeys =
    "{\"keys\": [{\"kid\": \"k\", \"kty\": \"EC\", \"crv\": \"P-256\", \"x\": \"ugL5CpzjAcF1"
    "wzzc-y57hGN1GISWC43O_lJ1SSHyzz4\", \"y\": \"uogkCCz0G5xom6N11oYthDBJFaOQvh"
    "lB1MSB8VGSd6c\"}]}";
constexpr const char* kSignedToken =
    "eyJraWQiOiAiayIsICJhbGciOiAiRVMyNTYifQ.eyJpc3MiOiAiaSIsICJhdWQiOiAiYSI"
    "sICJzdWIiOiAiYXBwIiwgImV4cCI6IDl9.rODVv-BQbVFcvuE0lLmSQkztWVNfyk8sY-DQ"
    "sgnFdQQzKwS41sGjrC8yiTZkkUlsG3iSL3mEN-UovzeHiBB_Hg";

TEST(KeySet, NoChangeOfTheSignedPartIsAccepted) {
  const KeySet keys = KeySet::parse(kIssuerKeys).value();
  const TokenRule rule{"i", {"a"}};
  ASSERT_EQ(keys.verify(kSignedToken, rule, 8999).value().user, "app");
  EXPECT_FALSE(keys.verify(kSignedToken, rule, 9000).ok());
  std::mt19937 random(62);
  for (int round = 0; round < 2000; ++round) {
    std::string token = kSignedToken;
    token[random() % token.rfind('.')] = static_cast<char>(random() % 128);
    ASSERT_EQ(keys.verify(token, rule, 0).ok(), token == kSignedToken) << token;
  }
}

TEST(KeySet, HasNoSymmetricOrWeakKeys) {
  EXPECT_FALSE(KeySet::parse(R"({"keys":[{"kty":"oct","k":"c2VjcmV0"}]})").ok());
  EXPECT_FALSE(KeySet::parse(R"({"keys":[{"kty":"RSA","n":"c2VjcmV1","e":"AQAB"}]})").ok());
}

TEST(BearerMessage, OnlyAWholeOneHasAToken) {
  const std::string message = "n,a=app,\1auth=Bearer a.b.c\1trace=1\1\1";
  EXPECT_EQ(security::parse_bearer(message).value().user, "app");
  EXPECT_EQ(security::parse_bearer(message).value().token, "a.b.c");
  for (size_t size = 0; size < message.size(); ++size)
    EXPECT_FALSE(security::parse_bearer(message.substr(0, size)).ok()) << size;
}

TEST(BearerMessage, TakesEscapedNamesAndClientsThatCouldBindTheChannel) {
  const std::string rest = "\1auth=Bearer a.b.c\1\1";
  EXPECT_EQ(security::parse_bearer("y,," + rest).value().token, "a.b.c");
  EXPECT_EQ(security::parse_bearer("y,a=CN=3Dapp=2C1," + rest).value().user, "CN=app,1");
  EXPECT_FALSE(security::parse_bearer("p=tls-unique,," + rest).ok());
  EXPECT_FALSE(security::parse_bearer("n," + rest).ok());
}

TEST(TokenClaims, ARequiredClaimIsNeitherFalseNorEmpty) {
  const char* payload =
      R"({"iss":"i","aud":"a","sub":"u","exp":9,"k.io":{"a":"x","b":false,"c":""}})";
  for (const std::string name : {"a", "b", "c", "d"})
    EXPECT_EQ(check_claims(payload, {"i", {"a"}, "sub", "", {"k.io." + name}}, 0).ok(),
              name == "a");
}

TEST(TokenClaims, FollowTheAudienceClaimAndTheLeeway) {
  const TokenRule rule{"i", {"a"}, "sub", "azp", {"mfa=true"}, 2000};
  const char* payload = R"({"iss":"i","aud":"b","azp":"a","sub":"u","mfa":true,"nbf":5,"exp":9})";
  EXPECT_FALSE(check_claims(payload, rule, 2999).ok());
  EXPECT_EQ(check_claims(payload, rule, 3000).value().expires_ms, 9000);
  EXPECT_EQ(check_claims(payload, rule, 10'999).value().expires_ms, 11'000);
  EXPECT_FALSE(check_claims(payload, rule, 11'000).ok());
  EXPECT_FALSE(check_claims(payload, {"i", {"b"}, "sub", "azp"}, 6000).ok());
}

}  // namespace
}  // namespace strandlog::wire
