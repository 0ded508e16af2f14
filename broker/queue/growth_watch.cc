#include "broker/queue/growth_watch.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr int64_t kAskAboutGrowthMs = 500;
}  // namespace

void GrowthWatch::advance(const Replica& replica) {
  const DeliveryState& state = window_.state();
  if (!window_.rule().orders_keys && state.partitions == 0) return;
  const CatalogTopic* topic = context_.catalog.topic(spec_.topic);
  if (topic == nullptr) return;
  window_.follow_growth(static_cast<uint32_t>(topic->partitions.size()), replica.high_watermark);
  if (!std::ranges::all_of(calls_, [](const PendingCall& call) { return call->has_value(); }))
    return;
  for (const PendingCall& call : std::exchange(calls_, {})) {
    const auto* answer = std::get_if<wire::QueueOffsetsAnswer>(&(*call)->answer);
    for (size_t i = 0; answer && i < answer->items.size(); ++i) {
      const auto& item = answer->items[i];
      if (!item.error) confirmed_[item.where.partition] = item.ordered_partitions;
    }
  }
  if (state.growths.empty()) return confirmed_.clear();
  const uint32_t partitions = state.growths.front().partitions;
  confirmed_[spec_.partition] = window_.ordered_partitions();
  if (confirmed_[spec_.partition] < partitions) return;
  for (uint32_t number = 0; number < partitions; ++number) {
    if (confirmed_[number] < partitions) return ask(partitions);
  }
  window_.end_growth();
  context_.changed.insert(spec_.uid);
}

void GrowthWatch::ask(uint32_t partitions) {
  if (context_.turn.now < ask_again_) return;
  ask_again_ = context_.turn.now.plus_ms(kAskAboutGrowthMs);
  // A few at a time, so that the requests do not grow with the square of the partitions.
  constexpr size_t kMaxAsked = 32;
  std::map<BrokerId, wire::QueueOffsetsRequest> by_leader;
  size_t asked = 0;
  for (uint32_t number = 0; number < partitions && asked < kMaxAsked; ++number) {
    if (confirmed_[number] >= partitions) continue;
    const wire::TopicPartition where{spec_.topic, number};
    const auto leader = context_.locator.broker_leading(where);
    if (leader) by_leader[*leader].items.push_back({where});
    ++asked;
  }
  for (auto& [leader, request] : by_leader) {
    request.queue = queue_;
    request.catalog_index = context_.catalog.applied().value;
    calls_.push_back(context_.call(spec_.uid, {leader, std::move(request)}));
  }
}

}  // namespace strandlog::broker
