// The partition in which a key or a message ID belongs.
#pragma once

#include <cstdint>
#include <string_view>

namespace strandlog::wire {

/// The header that has a record's message ID. If there are several, the last one counts.
constexpr std::string_view kMessageIdHeader = "strandlog-id";
/// Dead letters and redrives rename it, because their copies must not count as duplicates.
constexpr std::string_view kOriginalIdHeader = "strandlog-original-id";
constexpr size_t kMaxMessageIdBytes = 256;
/// A record with a longer key is stored, but its key is not indexed.
constexpr size_t kMaxIndexedKeyBytes = 4096;

/// The defaults of Java's producer, of librdkafka and of Sarama.
enum class Partitioner : uint8_t { kMurmur2 = 0, kCrc32 = 1, kFnv1a = 2 };

/// kMurmur2 for an unknown name.
Partitioner partitioner_named(std::string_view name);
std::string_view partitioner_name(Partitioner partitioner);

struct KeyPlacement {
  Partitioner partitioner = Partitioner::kMurmur2;
  uint32_t partitions = 1;
  bool operator==(const KeyPlacement&) const = default;

  uint32_t partition_of(std::string_view key) const;
  /// For a caller that has key_hash() of the key already.
  uint32_t partition_of(std::string_view key, uint32_t murmur2) const {
    return partitioner == Partitioner::kMurmur2 ? (murmur2 & INT32_MAX) % partitions
                                                : partition_of(key);
  }
};

}  // namespace strandlog::wire
