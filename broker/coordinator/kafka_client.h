// What a coordinator knows of a Kafka client, without Kafka's messages.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace strandlog::broker {

/// Receives the response to one Kafka request, once. It must not call back into its caller.
template <class Request>
using KafkaReply = std::function<void(typename Request::Response)>;

/// Who sent a request.
struct KafkaClient {
  std::string id;
  std::string host;
  int16_t version = 0;  ///< of the request
};

}  // namespace strandlog::broker
