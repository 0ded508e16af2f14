// SCRAM (RFC 5802) and PLAIN (RFC 4616): what a server stores of a password, and the messages.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/security/crypto.h"

namespace strandlog::security {

/// Kafka's clients accept no other counts.
constexpr uint32_t kMinIterations = 4096;
constexpr uint32_t kMaxIterations = 16384;
constexpr size_t kSaltBytes = 24;
constexpr size_t kMaxPasswordBytes = 1024;

/// Verifies a password, and does not reveal it.
struct ScramCredential {
  Hash hash = Hash::kSha256;
  uint32_t iterations = 0;
  std::string salt;
  std::string stored_key;
  std::string server_key;
  bool operator==(const ScramCredential&) const = default;

  /// With a random salt. Takes milliseconds.
  static ScramCredential of_password(Hash hash, std::string_view password);
  static ScramCredential of_salted_password(Hash hash, uint32_t iterations, std::string salt,
                                            std::string_view salted_password);
  /// One that matches no password, with a salt of the same length and alphabet and the same count.
  /// The same `seed` gives the same salt.
  ScramCredential decoy(std::string_view seed) const;
  /// Takes milliseconds.
  bool matches(std::string_view password) const;
  Result<void> check() const;
};

/// "SCRAM-SHA-256" or "SCRAM-SHA-512".
std::string_view mechanism_name(Hash hash);
std::optional<Hash> hash_of_mechanism(std::string_view name);

/// Kafka's clients send a password as it is, so every byte but NUL is allowed.
Result<void> check_password(std::string_view password);

struct PlainLogin {
  std::string user;
  std::string password;
};
/// No error of this file repeats any part of a message.
Result<PlainLogin> parse_plain(std::string_view message);

struct BearerLogin {
  std::string user;  ///< whom the client wants to act as; empty: the token's user
  std::string token;
};
/// The first message of OAUTHBEARER (RFC 7628). Extensions are ignored.
Result<BearerLogin> parse_bearer(std::string_view message);

/// The client's side of one exchange.
class ScramClient {
 public:
  /// `nonce` is printable and has no comma.
  ScramClient(Hash hash, std::string_view user, std::string nonce);
  std::string first() const { return "n,," + transcript_; }
  /// The client's final message. Takes milliseconds.
  Result<std::string> prove(std::string_view server_first, std::string_view password);
  /// kDenied unless the server has proved that it knows the credential.
  Result<void> finish(std::string_view server_final) const;

 private:
  Hash hash_;
  std::string nonce_, transcript_, expected_;
};

/// The server's side of one exchange. No step is expensive.
class ScramServer {
 public:
  /// Takes the client's first message.
  static Result<ScramServer> begin(std::string_view client_first);
  const std::string& user() const { return user_; }
  /// The server's first message. `nonce` is printable and has no comma.
  std::string challenge(ScramCredential credential, std::string_view nonce);
  /// The server's final message. kDenied if the proof is wrong.
  Result<std::string> finish(std::string_view client_final) const;
  const ScramCredential& credential() const { return credential_; }

 private:
  std::string header_;
  std::string user_;
  std::string client_nonce_;
  std::string nonce_;
  std::string transcript_;
  ScramCredential credential_;
};

}  // namespace strandlog::security
