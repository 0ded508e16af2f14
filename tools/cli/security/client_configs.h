// Configuration files with which Kafka clients log in.
#pragma once

#include <string>

namespace strandlog::tools {

struct KafkaCredentials {
  std::string user;
  std::string password;  ///< needs no quoting
  std::string ca_path;
};

/// For kcat and other programs that use librdkafka.
std::string librdkafka_config(const KafkaCredentials& credentials);
/// For Kafka's Java clients and tools.
std::string java_config(const KafkaCredentials& credentials);

}  // namespace strandlog::tools
