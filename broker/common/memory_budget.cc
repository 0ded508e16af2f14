#include "broker/common/memory_budget.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr uint64_t kShares = 32;
constexpr uint64_t kLargestMessageBytes = 16u << 20;

}  // namespace

void apply_memory_budget(uint64_t budget, BrokerConfig& config) {
  const auto lower = [budget](uint64_t& limit, uint64_t shares, uint64_t floor = 0) {
    limit = std::min(limit, std::max(budget / kShares * shares, floor));
  };
  store::StoreOptions& store = config.store;
  lower(store.tail_cache_bytes, 4);
  lower(store.wide_cache_bytes, 4);
  lower(store.cache_overflow_bytes, 4);
  lower(store.read_bytes, 2);
  lower(config.max_deferred_bytes, 2,
        2 * kLargestMessageBytes);  // twice: for live appends and for catch-up
  lower(config.max_fetch_bytes, 2, 3 * kLargestMessageBytes);
  lower(config.kafka.max_unsent_bytes, 2);
  lower(config.kafka.max_in_flight_bytes, 4);
  lower(config.kafka.max_request_bytes, 4);
  TransportLimits& transport = config.transport;
  lower(transport.unsent_to_clients, 4);
  lower(transport.unsent_per_link, 1, 2 * kLargestMessageBytes);
  lower(transport.received_per_listener, 2, 4 * kLargestMessageBytes);  // twice: clients and peers
  lower(config.cleaner.memory_bytes, 3);
  lower(config.archive.memory_bytes, 2);
  lower(config.archive.cache_bytes, 3);
  lower(config.links.memory_bytes, 1);
  lower(config.rebuild_window_bytes, 1);
  // The receiver must flush before the sender's window is full.
  store.settled_bytes = std::min(store.settled_bytes, config.rebuild_window_bytes / 2);
}

void apply_container_limit(uint64_t limit, BrokerConfig& config) {
  const KafkaConfig before = config.kafka;
  apply_memory_budget(std::max(limit / 2, kMinMemoryBudget), config);
  config.kafka.max_request_bytes = before.max_request_bytes;
  config.kafka.max_in_flight_bytes = before.max_in_flight_bytes;
}

uint64_t max_unpacked_request_bytes(const BrokerConfig& config) {
  const uint64_t in_flight = config.kafka.max_in_flight_bytes;
  const bool is_lowered = in_flight < KafkaConfig{}.max_in_flight_bytes;
  return is_lowered ? std::min(config.max_unpacked_bytes, in_flight / 2)
                    : config.max_unpacked_bytes;
}

}  // namespace strandlog::broker
