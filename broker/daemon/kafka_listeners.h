// The daemon's settings for its Kafka listeners.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/options.h"
#include "broker/common/kafka_endpoint.h"

namespace strandlog::broker {

/// From listen.kafka, advertise.kafka and listener.security.protocol.map.
Result<std::vector<KafkaEndpoint>> read_kafka_listeners(const OptionValues& values);

/// The values of a list of NAME:VALUE, by name. Each name must be one of the listeners'.
Result<std::map<std::string, std::string>> values_by_listener(
    const OptionValues& values, const std::string& setting,
    const std::vector<KafkaEndpoint>& listeners);

}  // namespace strandlog::broker
