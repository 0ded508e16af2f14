// The hash that decides a keyed record's partition: murmur2, as Kafka's default partitioner.
#include "strandlog/producer.h"
#include "wire/kafka/key_hash.h"

namespace strandlog::client {

int32_t murmur2(const void* data, size_t bytes) { return wire::key_hash(data, bytes); }

}  // namespace strandlog::client
