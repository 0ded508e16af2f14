// KafkaPort: what the process gives the Kafka listener.
#pragma once

namespace strandlog {
class StreamServer;
}

namespace strandlog::broker {

class PasswordChecker;
class TokenChecker;

struct KafkaPort {
  StreamServer* server = nullptr;        ///< null: the broker has no Kafka port
  PasswordChecker* passwords = nullptr;  ///< null: no SASL PLAIN
  TokenChecker* tokens = nullptr;        ///< null: no SASL OAUTHBEARER
};

}  // namespace strandlog::broker
