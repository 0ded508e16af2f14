#include "broker/link/source_moment.h"

namespace strandlog::broker {
namespace {

/// Otherwise a topic was recreated or truncated, and no copy would ever reach the earlier moment.
bool continues_moment(const SourceMoment& later, const SourceMoment& earlier) {
  return std::ranges::all_of(later.ends, [&](const auto& one) {
    const auto end = earlier.ends.find(one.first);
    const std::string& topic = one.first.topic;
    return end == earlier.ends.end() ||
           (end->second <= one.second &&
            earlier.view->topics.at(topic).id == later.view->topics.at(topic).id);
  });
}

}  // namespace

std::optional<SourcePartition> HeldMoment::first_behind(const SourceMoment& moment,
                                                        const std::set<std::string>& topics,
                                                        const SourceOffsets& copied) {
  for (const auto& [partition, end] : moment.ends) {
    const auto reached = copied.find(partition);
    if (topics.contains(partition.topic) && (reached == copied.end() || reached->second < end))
      return partition;
  }
  return std::nullopt;
}

std::optional<SourceMoment> HeldMoment::advance(std::optional<SourceMoment> fresh,
                                                const std::set<std::string>& topics,
                                                const SourceOffsets& copied) {
  if (fresh &&
      (!held_ || !continues_moment(*fresh, *held_) || !first_behind(*fresh, topics, copied)))
    held_ = std::exchange(fresh, std::nullopt);
  if (!held_ || first_behind(*held_, topics, copied)) return std::nullopt;
  return std::exchange(held_, std::move(fresh));
}

}  // namespace strandlog::broker
