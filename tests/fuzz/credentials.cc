// Key files, rules for principals, tokens and SASL messages.
#include "base/security/key_file.h"
#include "tests/fuzz/entries.h"
#include "wire/oauth/key_set.h"
#include "wire/stream/principal_rules.h"

namespace strandlog::fuzz {

void feed_credentials(ByteView input) {
  const std::string_view text = text_of(input);
  if (const auto file = security::KeyFile::parse(text); file.ok())
    CHECK(security::KeyFile::parse(file->reveal()).value() == *file);
  if (const auto plain = security::parse_plain(text); plain.ok())
    CHECK(text.ends_with(plain->password));
  if (const auto rules = wire::PrincipalRules::parse(text); rules.ok())
    CHECK(!rules->apply("CN=app,O=Example") || text.find("RULE:") != std::string_view::npos);
  if (const auto user = wire::PrincipalRules().user_of_subject(std::string(text)))
    CHECK(user->size() < text.size());
  if (const auto bearer = security::parse_bearer(text); bearer.ok())
    CHECK(text.find(bearer->token) != std::string_view::npos);
  const wire::TokenRule rule{"i", {"a"}};
  if (const auto claims = wire::check_claims(text, rule, 1000); claims.ok())
    CHECK(claims->expires_ms > 1000 && !claims->user.empty());
  // A line feed separates a key set from a token. The corpus has signatures only for one user.
  const size_t end = text.find('\n');
  if (const auto keys = wire::KeySet::parse(text.substr(0, end)); keys.ok()) {
    const auto claims = keys->verify(std::string(text.substr(end + 1)), rule, 1000);
    CHECK(!claims.ok() || claims->user == "app");
  }
  // A line feed separates the client's two messages. No proof fits a key of zeroes.
  auto scram = security::ScramServer::begin(text.substr(0, end));
  if (!scram.ok() || end == std::string_view::npos) return;
  const std::string key(32, '\0');
  scram->challenge({security::Hash::kSha256, 4096, "salt", key, key}, "server");
  CHECK(!scram->finish(text.substr(end + 1)).ok());
}

}  // namespace strandlog::fuzz
