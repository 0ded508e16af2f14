#include "wire/keys/placement.h"

#include <array>
#include <boost/crc.hpp>
#include <cstdlib>

#include "wire/kafka/key_hash.h"

namespace strandlog::wire {
namespace {
constexpr std::array<std::string_view, 3> kPartitionerNames = {"murmur2", "crc32", "fnv1a"};
}  // namespace

Partitioner partitioner_named(std::string_view name) {
  for (size_t i = 0; i < kPartitionerNames.size(); ++i) {
    if (kPartitionerNames[i] == name) return static_cast<Partitioner>(i);
  }
  return Partitioner::kMurmur2;
}

std::string_view partitioner_name(Partitioner partitioner) {
  return kPartitionerNames.at(static_cast<size_t>(partitioner));
}

uint32_t KeyPlacement::partition_of(std::string_view key) const {
  if (partitioner == Partitioner::kCrc32) {
    boost::crc_32_type crc;
    crc.process_bytes(key.data(), key.size());
    return crc.checksum() % partitions;
  }
  if (partitioner == Partitioner::kFnv1a) {
    uint32_t hash = 0x811c9dc5;
    for (const char byte : key) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x01000193;
    return static_cast<uint32_t>(std::abs(int64_t{static_cast<int32_t>(hash)}) % partitions);
  }
  return static_cast<uint32_t>(key_hash(key.data(), key.size()) & INT32_MAX) % partitions;
}

}  // namespace strandlog::wire
