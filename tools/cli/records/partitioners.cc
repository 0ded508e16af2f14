#include "tools/cli/records/partitioners.h"

#include "wire/keys/placement.h"

namespace strandlog::tools {

std::optional<int32_t> partition_of_key(std::string_view partitioner, std::string_view key,
                                        uint32_t partitions) {
  const wire::KeyPlacement placement{wire::partitioner_named(partitioner), partitions};
  if (placement.partitioner == wire::Partitioner::kCrc32 && key.empty()) return std::nullopt;
  return static_cast<int32_t>(placement.partition_of(key));
}

}  // namespace strandlog::tools
