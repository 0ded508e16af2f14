// Remembering within bounds; see expired_groups.h.
#include "broker/coordinator/expired_groups.h"

#include <algorithm>

namespace strandlog::broker {

void ExpiredGroups::add(const std::string& group, int64_t used_ms,
                        const std::vector<wire::TopicPartition>& partitions) {
  if (partitions.empty()) return;
  Expired expired{used_ms, {}};
  const auto keep = [&highest = expired.highest](const wire::TopicPartition& where) {
    if (highest.size() == kMostTopics && !highest.contains(where.topic)) return;
    highest[where.topic] = std::max(highest[where.topic], where.partition);
  };
  for (const auto& where : partitions) keep(where);
  for (const auto& where : of(group)) keep(where);
  erase(group);
  pairs_ += expired.highest.size();
  groups_[group] = std::move(expired);
  by_age_.insert({used_ms, group});
  while (pairs_ > kMostPairs) erase(by_age_.begin()->second);
}

void ExpiredGroups::erase(const std::string& group) {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return;
  pairs_ -= found->second.highest.size();
  by_age_.erase({found->second.used_ms, found->first});
  groups_.erase(found);
}

std::vector<wire::TopicPartition> ExpiredGroups::of(const std::string& group) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return {};
  std::vector<wire::TopicPartition> highest;
  for (const auto& [topic, number] : found->second.highest) highest.push_back({topic, number});
  return highest;
}

std::vector<wire::GroupState> ExpiredGroups::rows() const {
  std::vector<wire::GroupState> rows;
  for (const auto& [name, one] : groups_)
    rows.push_back({name, 0, {}, {}, {}, one.used_ms, of(name)});
  return rows;
}

}  // namespace strandlog::broker
