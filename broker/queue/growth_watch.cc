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
  window_.key_order().follow_growth(static_cast<uint32_t>(topic->partitions.size()),
                                    replica.high_watermark);
  if (confirming_ && !confirming_->is_done()) return;
  if (state.growths.empty()) return confirmed_.clear();
  const uint32_t partitions = state.growths.front().partitions;
  confirmed_[spec_.partition] = window_.key_order().ordered_partitions();
  if (confirmed_[spec_.partition] < partitions) return;
  for (uint32_t number = 0; number < partitions; ++number) {
    if (confirmed_[number] < partitions) return ask(partitions);
  }
  window_.key_order().end_growth();
  context_.changed.insert(spec_.uid);
}

void GrowthWatch::ask(uint32_t partitions) {
  if (context_.turn.now < ask_again_) return;
  ask_again_ = context_.turn.now.plus_ms(kAskAboutGrowthMs);
  // A few at a time, so that the requests do not grow with the square of the partitions.
  constexpr size_t kMaxAsked = 32;
  wire::QueueOffsetsRequest request{.queue = queue_,
                                    .catalog_index = context_.catalog.applied().value};
  for (uint32_t number = 0; number < partitions && request.items.size() < kMaxAsked; ++number) {
    if (confirmed_[number] < partitions) request.items.push_back({{spec_.topic, number}});
  }
  confirming_.emplace(confirm(std::move(request)));
}

Async<> GrowthWatch::confirm(wire::QueueOffsetsRequest request) {
  auto asking = context_.router.ask_leaders<wire::QueueOffsetsAnswer>(std::move(request), {});
  const auto items = co_await asking;
  for (const auto& item : items) {
    if (!item.error) confirmed_[item.where.partition] = item.ordered_partitions;
  }
  context_.changed.insert(spec_.uid);
  co_return {};
}

}  // namespace strandlog::broker
