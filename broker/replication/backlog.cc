// Backlog: what waits for the journal, in two lanes.
#include "broker/replication/backlog.h"

#include <utility>

namespace strandlog::broker {

size_t Backlog::bytes_of(const std::vector<Bytes>& frames) {
  constexpr size_t kOverhead = 256;
  return kOverhead * (1 + frames.size()) + total_bytes(frames);
}

bool Backlog::add(Item item) {
  const auto waits_in = [&item](const Lane& lane) {
    return item.append && lane.entries.contains(item.append->to);
  };
  if (waits_in(live_)) item.is_settled = false;
  Lane& lane = item.is_settled || waits_in(catching_up_) ? catching_up_ : live_;
  if (lane.bytes >= most_bytes_ && !item.produce) return false;
  if (item.has_entries()) ++lane.entries[item.append->to];
  lane.bytes += item.bytes();
  lane.items.push_back(std::move(item));
  return true;
}

bool Backlog::has_next(const HasRoom& has_room) const {
  const auto is_ready = [&](const Lane& lane) {
    return !lane.items.empty() && has_room(lane.items.front());
  };
  return is_ready(live_) || is_ready(catching_up_);
}

std::optional<Backlog::Item> Backlog::next(const HasRoom& has_room) {
  for (int turn = 0; turn < 2; ++turn) {
    was_live_ = !was_live_;
    Lane& lane = was_live_ ? live_ : catching_up_;
    if (lane.items.empty() || !has_room(lane.items.front())) continue;
    Item item = std::move(lane.items.front());
    lane.items.pop_front();
    lane.bytes -= item.bytes();
    if (item.has_entries()) {
      const auto left = lane.entries.find(item.append->to);
      if (--left->second == 0) lane.entries.erase(left);
    }
    return item;
  }
  return std::nullopt;
}

}  // namespace strandlog::broker
