// Authorizer: decides whether a principal may perform an operation on a resource.
#pragma once

#include <string>
#include <string_view>
#include <tuple>

#include "broker/security/authenticator.h"

namespace strandlog::broker {

struct Access {
  security::Operation operation;
  security::Resource resource;
  std::string_view name;

  static Access cluster(security::Operation operation) {
    return {operation, security::Resource::kCluster, security::kClusterName};
  }
  static Access topic(security::Operation operation, std::string_view name) {
    return {operation, security::Resource::kTopic, name};
  }
  static Access transactional_id(security::Operation operation, std::string_view id) {
    return {operation, security::Resource::kTransactionalId, id};
  }
  static Access group(security::Operation operation, std::string_view name) {
    return {operation, security::Resource::kGroup, name};
  }
};

/// Kafka's rules: a matching deny wins, and without a matching allow the answer is no. Allowing
/// read, write, delete or alter implies describe. Allowing alter-configs implies describe-configs.
bool acls_allow(const AccessTables::Acls& acls, const Principal& principal, const Access& access);

class Authorizer {
 public:
  Authorizer(const BrokerConfig& config, const Catalog& catalog, const Authenticator& authenticator,
             AuditLog& audit)
      : config_(config), catalog_(catalog), authenticator_(authenticator), audit_(audit) {}

  /// ACLs do not apply to this principal.
  bool is_unrestricted(const Principal& principal) const;
  /// For filtering a listing. It reports nothing.
  bool allows(const Principal& principal, const Access& access) const;
  /// For at least one name.
  bool allows_any(const Principal& principal, security::Operation operation,
                  security::Resource resource) const;
  /// Whoever may use a group must be able to find its coordinator, in the topic of the groups.
  bool may_see_topic(const Principal& principal, const std::string& name) const;
  /// Differs whenever users or ACLs may have changed.
  Index version() const { return catalog_.access_version(); }
  /// Differs whenever the principal may have lost a right or a credential.
  auto basis_for(const Principal& principal) const {
    return std::tuple(version(), config_.security.keys, is_unrestricted(principal));
  }
  /// kDenied, with an audit event.
  Result<void> require(const Principal& principal, const Access& access) const;

 private:
  bool is_user(const Principal& principal) const {
    return principal.kind == Principal::Kind::kUser &&
           (principal.is_external ? authenticator_.knows_all_users()
                                  : authenticator_.user(principal.name) != nullptr);
  }

  const BrokerConfig& config_;
  const Catalog& catalog_;
  const Authenticator& authenticator_;
  AuditLog& audit_;
};

}  // namespace strandlog::broker
