// The partitions that Kafka's clients choose for a key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace strandlog::tools {

/// `partitioner` is murmur2 (Java, franz-go, KafkaJS), crc32 (librdkafka) or fnv1a (Sarama).
/// Nothing where that client would choose at random.
std::optional<int32_t> partition_of_key(std::string_view partitioner, std::string_view key,
                                        uint32_t partitions);

}  // namespace strandlog::tools
