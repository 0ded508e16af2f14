// Principal: on whose behalf a request runs.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/security/user.h"

namespace strandlog::broker {

struct Principal {
  enum class Kind : uint8_t {
    kAnonymous,  ///< has all rights without security, and none with it
    kUser,
    kBroker  ///< the broker's own work, with all rights
  };
  Kind kind = Kind::kAnonymous;
  std::string name = security::kAnonymous;
  std::string host = {};  ///< the client's IP address, if known
  bool is_via_broker =
      false;  ///< a broker made the request, for itself or for a Kafka or HTTP client
  std::optional<std::string> client_id = {};  ///< of a Kafka client; it selects a quota
  /// The catalog need not have this user: a listener or an identity provider has named it.
  bool is_external = false;

  static Principal broker() { return {Kind::kBroker, "broker", {}, true}; }
  /// A user, or anonymous, for whom a broker makes requests.
  static Principal served(const std::string& name, const std::string& host,
                          bool is_external = false) {
    return {name == security::kAnonymous ? Kind::kAnonymous : Kind::kUser,
            name,
            host,
            true,
            {},
            is_external};
  }
};

/// True for the topics that a principal may see. Empty: all.
using TopicFilter = std::function<bool(const std::string& topic)>;

}  // namespace strandlog::broker
