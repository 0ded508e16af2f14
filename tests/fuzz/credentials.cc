// Key files and SASL messages.
#include "base/security/key_file.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_credentials(ByteView input) {
  const std::string_view text = text_of(input);
  if (const auto file = security::KeyFile::parse(text); file.ok())
    CHECK(security::KeyFile::parse(file->reveal()).value() == *file);
  if (const auto plain = security::parse_plain(text); plain.ok())
    CHECK(text.ends_with(plain->password));
  // A line feed separates the client's two messages. No proof fits a key of zeroes.
  const size_t end = text.find('\n');
  auto scram = security::ScramServer::begin(text.substr(0, end));
  if (!scram.ok() || end == std::string_view::npos) return;
  const std::string key(32, '\0');
  scram->challenge({security::Hash::kSha256, 4096, "salt", key, key}, "server");
  CHECK(!scram->finish(text.substr(end + 1)).ok());
}

}  // namespace strandlog::fuzz
