// KafkaEndpoint: one of a broker's Kafka listeners, as its settings describe it.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace strandlog::broker {

struct KafkaEndpoint {
  enum class Protocol : uint8_t {
    kPlaintext,
    kSsl,
    kSaslPlaintext,
    kSaslSsl,
    kByMode  ///< plaintext, or both SSL and SASL_SSL, as security.mode says
  };
  static constexpr std::array<std::string_view, 4> kProtocolNames = {"PLAINTEXT", "SSL",
                                                                     "SASL_PLAINTEXT", "SASL_SSL"};

  std::string listen;     ///< HOST:PORT
  std::string advertise;  ///< what its clients are told
  std::string name = {};  ///< in upper case; empty for a single listener without one
  Protocol protocol = Protocol::kByMode;
  size_t tls_files = 0;  ///< its place in SecurityPaths::tls

  bool offers_tls() const {
    return protocol != Protocol::kPlaintext && protocol != Protocol::kSaslPlaintext;
  }
  bool offers_sasl() const {
    return protocol != Protocol::kPlaintext && protocol != Protocol::kSsl;
  }
};

}  // namespace strandlog::broker
