#include "broker/coordinator/queue_group.h"

#include <algorithm>
#include <set>
#include <utility>

namespace strandlog::broker {

Result<const QueueGroup::Member*> QueueGroup::hear(const wire::QueueHeartbeatRequest& request,
                                                   const std::string& host, Time now) {
  using Action = wire::QueueHeartbeatRequest::Action;
  if (!members_.contains(request.member)) {
    if (request.action == Action::kKeep)
      return Error{Code::kFenced, "the coordinator does not know this member: join again"};
    if (members_.size() >= kMaxMembers)
      return Error{Code::kOutOfRange, "a queue can have at most 2000 members"};
    members_[request.member] = {{request.member, request.client, host}, ++epoch_, now};
  }
  Member& member = members_.at(request.member);
  member.heard = now;
  needs_plan_ |= std::exchange(member.is_silent, false);
  if (request.action == Action::kSubscribe) {
    const std::set<std::string> distinct(request.topics.begin(), request.topics.end());
    member.shown.topics.assign(distinct.begin(), distinct.end());
    needs_plan_ = true;
  }
  return &member;
}

void QueueGroup::expire(Time silent_before, Time gone_before) {
  for (auto& [id, member] : members_)
    needs_plan_ |= member.heard < silent_before && !std::exchange(member.is_silent, true);
  needs_plan_ |=
      std::erase_if(members_, [&](const auto& one) { return one.second.heard < gone_before; }) > 0;
}

std::vector<std::string> QueueGroup::topics() const {
  std::set<std::string> all;
  for (const auto& [id, member] : members_)
    all.insert(member.shown.topics.begin(), member.shown.topics.end());
  return {all.begin(), all.end()};
}

void QueueGroup::plan(const PartitionsOf& partitions, bool overlaps) {
  using Assigned = std::vector<wire::TopicPartition>;
  std::map<std::string, Assigned> planned;
  std::map<std::string, std::vector<Assigned*>> subscribers;
  for (const auto& [id, member] : members_) {
    if (member.is_silent) continue;
    for (const std::string& topic : member.shown.topics) subscribers[topic].push_back(&planned[id]);
  }
  for (const auto& [topic, all] : partitions) {
    const std::vector<Assigned*>& takers = subscribers[topic];
    if (takers.empty()) continue;
    if (!overlaps || all.size() >= kMaxSharedPartitions * takers.size()) {
      for (size_t i = 0; i < std::max(all.size(), takers.size()); ++i)
        takers[i % takers.size()]->push_back(all[i % all.size()]);
      continue;
    }
    const size_t count = std::min(all.size(), kMaxSharedPartitions);
    for (size_t i = 0; i < takers.size(); ++i) {
      const size_t first = count < all.size() ? i * all.size() / takers.size() : 0;
      for (size_t j = 0; j < count; ++j) takers[i]->push_back(all[(first + j) % all.size()]);
    }
  }
  const uint32_t next_epoch = epoch_ + 1;
  for (auto& [id, member] : members_) {
    if (member.shown.assigned == planned[id]) continue;
    member.shown.assigned = std::move(planned[id]);
    member.epoch = epoch_ = next_epoch;
  }
  needs_plan_ = false;
}

}  // namespace strandlog::broker
