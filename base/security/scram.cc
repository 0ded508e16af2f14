#include "base/security/scram.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "base/option_types.h"
#include "base/printable.h"

namespace strandlog::security {
namespace {

constexpr size_t kMaxSaltBytes = 128;

Error malformed_sasl(const std::string& why) {
  return {Code::kInvalidArgument, "malformed SASL message: " + why};
}

std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (size_t end = text.find(separator); end != std::string_view::npos;
       end = text.find(separator)) {
    parts.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  parts.push_back(text);
  return parts;
}

Result<std::string> unescape_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const bool is_escape = text.front() == '=';
    if (is_escape && !text.starts_with("=2C") && !text.starts_with("=3D"))
      return malformed_sasl("the user name has an invalid escape");
    name.push_back(text.starts_with("=2C") ? ',' : text.front());
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return name;
}

}  // namespace

ScramCredential ScramCredential::of_password(Hash hash, std::string_view password) {
  const std::string salt = secure_random(kSaltBytes);
  return of_salted_password(hash, kMinIterations, salt,
                            pbkdf2(hash, password, salt, kMinIterations));
}

ScramCredential ScramCredential::of_salted_password(Hash hash, uint32_t iterations,
                                                    std::string salt,
                                                    std::string_view salted_password) {
  return {hash, iterations, std::move(salt),
          digest(hash, hmac(hash, salted_password, "Client Key")),
          hmac(hash, salted_password, "Server Key")};
}

ScramCredential ScramCredential::decoy(std::string_view seed) const {
  constexpr std::string_view kJavaDigits = "0123456789abcdefghijklmnopqrstuvwxyz";
  std::string other;
  while (other.size() < salt.size()) other += hmac(Hash::kSha512, seed, other);
  other.resize(salt.size());
  if (salt.find_first_not_of(kJavaDigits) == std::string::npos) {
    for (char& byte : other) byte = kJavaDigits[static_cast<uint8_t>(byte) % kJavaDigits.size()];
  }
  const std::string no_key(digest_bytes(hash), '\0');
  return {hash, iterations, std::move(other), no_key, no_key};
}

bool ScramCredential::matches(std::string_view password) const {
  const std::string salted = pbkdf2(hash, password, salt, iterations);
  return equal_secrets(of_salted_password(hash, iterations, salt, salted).stored_key, stored_key);
}

Result<void> ScramCredential::check() const {
  if (iterations < kMinIterations || iterations > kMaxIterations)
    return Error{Code::kInvalidArgument, "a SCRAM credential must have 4096 to 16384 iterations"};
  if (salt.empty() || salt.size() > kMaxSaltBytes || stored_key.size() != digest_bytes(hash) ||
      server_key.size() != digest_bytes(hash))
    return Error{Code::kInvalidArgument, "a SCRAM credential's salt or keys have the wrong size"};
  return {};
}

std::string_view mechanism_name(Hash hash) {
  return hash == Hash::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<Hash> hash_of_mechanism(std::string_view name) {
  for (const Hash hash : {Hash::kSha256, Hash::kSha512}) {
    if (name == mechanism_name(hash)) return hash;
  }
  return std::nullopt;
}

Result<void> check_password(std::string_view password) {
  if (password.empty() || password.size() > kMaxPasswordBytes ||
      password.find('\0') != std::string_view::npos)
    return Error{Code::kInvalidArgument, "a password must have 1 to 1024 bytes, and no NUL byte"};
  return {};
}

Result<PlainLogin> parse_plain(std::string_view message) {
  const auto parts = split_at(message, '\0');
  if (parts.size() != 3) return malformed_sasl("PLAIN has three fields");
  if (!parts[0].empty() && parts[0] != parts[1])
    return malformed_sasl("the authorization ID differs from the user name");
  TRY(check_password(parts[2]));
  return PlainLogin{std::string(parts[1]), std::string(parts[2])};
}

Result<ScramServer> ScramServer::begin(std::string_view client_first) {
  const auto parts = split_at(client_first, ',');
  if (parts.size() < 4 || !parts[2].starts_with("n=") || !parts[3].starts_with("r=") ||
      parts[3].size() < 3)
    return malformed_sasl("expected a user name and a nonce");
  if (parts[0] != "n" && parts[0] != "y") return malformed_sasl("channel binding is not supported");
  if (!parts[1].empty() && parts[1] != "a=" + std::string(parts[2].substr(2)))
    return malformed_sasl("the authorization ID differs from the user name");
  ScramServer server;
  ASSIGN(server.user_, unescape_name(parts[2].substr(2)));
  server.header_ = client_first.substr(0, parts[0].size() + parts[1].size() + 2);
  server.transcript_ = client_first.substr(server.header_.size());
  server.client_nonce_ = parts[3].substr(2);
  return server;
}

std::string ScramServer::challenge(ScramCredential credential, std::string_view nonce) {
  credential_ = std::move(credential);
  nonce_ = client_nonce_ + std::string(nonce);
  std::string message = "r=" + nonce_ + ",s=" + base64(credential_.salt) +
                        ",i=" + std::to_string(credential_.iterations);
  transcript_ += "," + message;
  return message;
}

Result<std::string> ScramServer::finish(std::string_view client_final) const {
  const auto parts = split_at(client_final, ',');
  if (parts.size() < 3 || parts[0] != "c=" + base64(header_) || !parts.back().starts_with("p="))
    return malformed_sasl("expected the channel binding, the nonce and a proof");
  // librdkafka before 2.6.1 sends its own nonce twice.
  if (parts[1] != "r=" + nonce_ && parts[1] != "r=" + client_nonce_ + nonce_)
    return malformed_sasl("the nonce is wrong");
  const Hash hash = credential_.hash;
  auto client_key = from_base64(parts.back().substr(2));
  if (!client_key.ok() || client_key->size() != digest_bytes(hash))
    return malformed_sasl("the proof has the wrong form");
  const std::string signed_text =
      transcript_ + "," + std::string(client_final.substr(0, client_final.rfind(',')));
  const std::string signature = hmac(hash, credential_.stored_key, signed_text);
  for (size_t i = 0; i < signature.size(); ++i)
    (*client_key)[i] = static_cast<char>((*client_key)[i] ^ signature[i]);
  if (!equal_secrets(digest(hash, *client_key), credential_.stored_key))
    return Error{Code::kDenied, "the proof is wrong"};
  return "v=" + base64(hmac(hash, credential_.server_key, signed_text));
}

Result<BearerLogin> parse_bearer(std::string_view message) {
  Error malformed{Code::kInvalidArgument, "the OAUTHBEARER message is malformed"};
  constexpr std::string_view kKey = "\1auth=", kScheme = "bearer ";
  const std::string_view header = message.substr(0, message.find('\1'));
  const size_t key = message.find(kKey);
  // "y": the client could bind the channel, and believes that the server cannot.
  if (!(header.starts_with("n,") || header.starts_with("y,")) || header.size() < 3 ||
      !header.ends_with(','))
    return malformed;
  const std::string_view identity = header.substr(2, header.size() - 3);
  if ((!identity.empty() && !identity.starts_with("a=")) || key == std::string_view::npos ||
      !message.ends_with("\1\1"))
    return malformed;
  std::string_view value = message.substr(key + kKey.size());
  value = value.substr(0, value.find('\1'));
  if (!lowercase(value).starts_with(kScheme)) return malformed;
  ASSIGN(std::string user, unescape_name(identity.substr(identity.empty() ? 0 : 2)));
  return BearerLogin{std::move(user), std::string(trimmed(value.substr(kScheme.size())))};
}

ScramClient::ScramClient(Hash hash, std::string_view user, std::string nonce)
    : hash_(hash), nonce_(std::move(nonce)), transcript_("n=") {
  for (const char byte : user)
    transcript_ += byte == ',' ? "=2C" : byte == '=' ? "=3D" : std::string(1, byte);
  transcript_ += ",r=" + nonce_;
}

Result<std::string> ScramClient::prove(std::string_view server_first, std::string_view password) {
  const auto parts = split_at(server_first, ',');
  if (parts.size() < 3 || !parts[0].starts_with("r=" + nonce_) || !parts[1].starts_with("s=") ||
      !parts[2].starts_with("i="))
    return malformed_sasl("expected our nonce, a salt and an iteration count");
  const auto salt = from_base64(parts[1].substr(2));
  const uint32_t iterations = parse_decimal<uint32_t>(parts[2].substr(2)).value_or(0);
  if (!salt.ok() || iterations < kMinIterations || iterations > kMaxIterations)
    return malformed_sasl("expected a salt, and 4096 to 16384 iterations");
  const std::string salted = pbkdf2(hash_, password, *salt, iterations);
  const std::string message = "c=" + base64("n,,") + "," + std::string(parts[0]);
  const std::string signed_text = transcript_ + "," + std::string(server_first) + "," + message;
  std::string proof = hmac(hash_, salted, "Client Key");
  const std::string signature = hmac(hash_, digest(hash_, proof), signed_text);
  for (size_t i = 0; i < proof.size(); ++i) proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  expected_ = "v=" + base64(hmac(hash_, hmac(hash_, salted, "Server Key"), signed_text));
  return message + ",p=" + base64(proof);
}

Result<void> ScramClient::finish(std::string_view server_final) const {
  if (!expected_.empty() && equal_secrets(split_at(server_final, ',').front(), expected_))
    return {};
  return Error{Code::kDenied, "the server has not proved that it knows the credential"};
}

}  // namespace strandlog::security
