#include "tools/cli/security/client_configs.h"

namespace strandlog::tools {

std::string librdkafka_config(const KafkaCredentials& credentials) {
  return "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=" +
         credentials.user + "\nsasl.password=" + credentials.password +
         "\nssl.ca.location=" + credentials.ca_path + "\n";
}

std::string java_config(const KafkaCredentials& credentials) {
  return "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"
         "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
         "username=\"" +
         credentials.user + "\" password=\"" + credentials.password +
         "\";\nssl.truststore.type=PEM\nssl.truststore.location=" + credentials.ca_path + "\n";
}

}  // namespace strandlog::tools
