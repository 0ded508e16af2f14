#include "tools/cli/records/partitioners.h"

#include <boost/crc.hpp>
#include <cstdlib>

#include "strandlog/producer.h"

namespace strandlog::tools {

std::optional<int32_t> partition_of_key(std::string_view partitioner, std::string_view key,
                                        uint32_t partitions) {
  if (partitioner == "crc32") {
    if (key.empty()) return std::nullopt;
    boost::crc_32_type crc;
    crc.process_bytes(key.data(), key.size());
    return static_cast<int32_t>(crc.checksum() % partitions);
  }
  if (partitioner == "fnv1a") {
    uint32_t hash = 0x811c9dc5;
    for (const char byte : key) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x01000193;
    return static_cast<int32_t>(std::abs(int64_t{static_cast<int32_t>(hash)}) % partitions);
  }
  const auto hash = static_cast<uint32_t>(client::murmur2(key.data(), key.size()));
  return static_cast<int32_t>((hash & 0x7fffffffU) % partitions);
}

}  // namespace strandlog::tools
