// Authenticator: finds the user or broker that a credential belongs to.
#pragma once

#include <optional>
#include <string>

#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/security/audit_log.h"
#include "wire/security/curve_options.h"

namespace strandlog::broker {

/// What a Kafka connection or an HTTP session has proved. It ends when that credential is revoked.
struct Login {
  std::string user;
  std::optional<std::string> stored_key;  ///< of the password; nothing: a client certificate
  bool is_external = false;               ///< it has no credential in the catalog
};

/// It keeps no state, so a revocation applies to the next call. The administrators of the key file
/// come first. The catalog's users count only once the catalog has caught up since startup.
class Authenticator {
 public:
  Authenticator(const BrokerConfig& config, const BrokerState& broker_state, const Catalog& catalog,
                AuditLog& audit)
      : config_(config), broker_state_(broker_state), catalog_(catalog), audit_(audit) {}

  /// If not, an unknown credential may be valid, and its client should retry.
  bool knows_all_users() const { return broker_state_.is_registered; }
  /// Null if there is none.
  const security::User* user(const std::string& name) const;

  /// For a new connection to the native or the peer port.
  wire::Admission admit(ListenerKind listener, const security::PublicKey& key,
                        const std::string& host);
  /// For each native request. kDenied, or kStale.
  Result<Principal> principal_of(const NetEvent& request);
  /// For each peer message.
  bool is_from_broker(const NetEvent& message, BrokerId claimed);

  /// What to check a password against: the credential with this hash, or without `hash` the first.
  /// For a user who has none, it is a decoy that is the same on all brokers and matches nothing.
  security::ScramCredential password_of(const std::string& name,
                                        std::optional<security::Hash> hash) const;
  bool is_valid(const Login& login) const;
  /// Reports the name only if it is a user's.
  void report_failure(const char* port, const std::string& host, const std::string& name,
                      const std::string& why) {
    audit_.login_failed(port, host, user(name) ? name : "", why);
  }

 private:
  const security::User* owner_of(const security::PublicKey& key) const;

  const BrokerConfig& config_;
  const BrokerState& broker_state_;
  const Catalog& catalog_;
  AuditLog& audit_;
};

}  // namespace strandlog::broker
