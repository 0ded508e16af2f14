// Users with their credentials, and quotas.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/security/keys.h"
#include "base/security/scram.h"

namespace strandlog::security {

constexpr size_t kMaxKeysPerUser = 8;
/// Whoever has not authenticated. No user can have this name.
constexpr const char* kAnonymous = "anonymous";

/// Kafka's name for the clients of a PLAINTEXT listener on a secure cluster. ACLs apply to them.
constexpr const char* kPlaintextUser = "ANONYMOUS";

struct User {
  std::string name;
  std::vector<ScramCredential> passwords = {};  ///< at most one for each hash
  std::vector<PublicKey> keys = {};
  bool accepts_certificate = false;  ///< a client certificate with this common name logs in
  bool operator==(const User&) const = default;

  const ScramCredential* password(Hash hash) const;
  bool has_key(const PublicKey& key) const;
  bool has_credentials() const {
    return !passwords.empty() || !keys.empty() || accepts_certificate;
  }
};

/// Limits of one user on each broker. An unset limit is that of the default quota.
struct Quota {
  std::string user;  ///< empty: the default
  std::optional<uint64_t> produce_bytes_per_second = {};
  std::optional<uint64_t> fetch_bytes_per_second = {};
  std::optional<uint64_t> connections = {};
  bool operator==(const Quota&) const = default;
};

/// 1 to 128 bytes: letters, digits and "._-@+/:|".
Result<void> check_user_name(std::string_view name);
/// For a name that an identity provider may have chosen, in a token, an ACL or a quota: 1 to 255
/// bytes of printable UTF-8. Every user name is valid.
Result<void> check_external_name(std::string_view name);
/// Kafka writes a user as "User:alice". Both forms give "alice".
std::string without_principal_type(std::string_view principal);

}  // namespace strandlog::security
