// The partitions that Kafka's clients choose for a key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/options.h"

namespace strandlog::tools {

/// `partitioner` is murmur2 (Java, franz-go, KafkaJS), crc32 (librdkafka) or fnv1a (Sarama).
/// Nothing where that client would choose at random.
std::optional<int32_t> partition_of_key(std::string_view partitioner, std::string_view key,
                                        uint32_t partitions);

inline Option partitioner_option() {
  return {.name = "partitioner",
          .type = OptionType::kChoice,
          .fallback = "murmur2",
          .choices = {"murmur2", "crc32", "fnv1a"},
          .help =
              "how a key chooses its partition, which must match the topic's other "
              "producers: murmur2 as in Java, crc32 as in librdkafka (Python, kcat), "
              "or fnv1a as in Sarama"};
}

}  // namespace strandlog::tools
