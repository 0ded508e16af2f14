// Security: the parts that all listeners share.
#pragma once

#include "broker/security/authorizer.h"
#include "broker/security/login_limiter.h"
#include "broker/security/quotas.h"

namespace strandlog::broker {

struct Security {
  Security(const BrokerConfig& config, const Turn& turn, const BrokerState& broker_state,
           const Catalog& catalog, Transport& transport, Metrics& metrics, EventReporter& reporter)
      : settings(config.security),
        audit(turn, metrics, reporter),
        authenticator(config, broker_state, catalog, audit),
        authorizer(config, catalog, authenticator, audit),
        quotas(config, turn, catalog, transport, metrics) {}

  const SecurityConfig& settings;
  AuditLog audit;
  Authenticator authenticator;
  Authorizer authorizer;
  Quotas quotas;
  LoginLimiter logins;
};

}  // namespace strandlog::broker
