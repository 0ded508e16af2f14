// The name under which Kafka clients see the topic of the consumer groups.
#pragma once

#include <string>

#include "wire/group_messages.h"

namespace strandlog::broker {

/// Kafka's tools know this name, and hide the topic.
constexpr const char* kConsumerOffsetsTopic = "__consumer_offsets";
/// A fetch with this client ID also gets the append times of its batches.
constexpr const char* kLinkClientId = "strandlog-link";

/// From a topic's name here to its name for Kafka clients, and back. Only those two names differ.
inline std::string translate_topic_name(const std::string& name) {
  if (name == wire::kGroupsTopic) return kConsumerOffsetsTopic;
  return name == kConsumerOffsetsTopic ? wire::kGroupsTopic : name;
}

}  // namespace strandlog::broker
