// Sticky and even; see group_plan.h.
#include "broker/coordinator/group_plan.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

using wire::TopicPartition;

struct Member {
  std::string id;
  size_t count = 0;  ///< of partitions that it is to have
};
/// Who wants a topic, by id.
using Wanting = std::vector<Member*>;

class Plan {
 public:
  Plan(const ConsumerGroup& group, const PartitionsOf& topics) : group_(group) {
    for (const auto& [id, member] : group.members) {
      Member& self = members_[id] = {id};
      for (const std::string& name : member.topics) {
        Wanting& wanting = wanting_[name];
        if (wanting.empty() || wanting.back() != &self) wanting.push_back(&self);
      }
    }
    for (const auto& [name, partitions] : topics) {
      const auto wanting = wanting_.find(name);
      if (wanting == wanting_.end()) continue;
      for (const TopicPartition& where : partitions) places_[where].wanting = &wanting->second;
    }
  }

  std::vector<wire::groups::Give::Item> make() {
    for (auto& [where, place] : places_) {
      Member* owner = find(owner_of(where));
      if (owner && wants(*place.wanting, *owner)) place.give_to(*owner);
    }
    for (auto& [where, place] : places_) {
      if (!place.member) place.give_to(fewest(*place.wanting));
    }
    if (places_.empty()) return changes();
    // First from those who have too many to those who have too few: that moves least.
    const size_t share = places_.size() / members_.size();
    take_from(share + 1, share);
    take_from(share, share);
    even_out();
    return changes();
  }

 private:
  struct Place {
    const Wanting* wanting = nullptr;
    Member* member = nullptr;
    void give_to(Member& to) {
      if (member) --member->count;
      ++to.count;
      member = &to;
    }
  };

  std::string owner_of(const TopicPartition& where) const {
    auto owner = group_.owners.find(where);
    return owner == group_.owners.end() ? "" : owner->second.member;
  }
  Member* find(const std::string& id) {
    auto member = members_.find(id);
    return member == members_.end() ? nullptr : &member->second;
  }
  static bool wants(const Wanting& wanting, const Member& member) {
    auto at = std::lower_bound(wanting.begin(), wanting.end(), member.id,
                               [](const Member* one, const auto& id) { return one->id < id; });
    return at != wanting.end() && *at == &member;
  }
  static Member& fewest(const Wanting& wanting) {
    return **std::min_element(wanting.begin(), wanting.end(),
                              [](const auto* a, const auto* b) { return a->count < b->count; });
  }
  size_t least_count() const {
    size_t least = SIZE_MAX;
    for (const auto& [id, member] : members_) least = std::min(least, member.count);
    return least;
  }
  void take_from(size_t who_has_more_than, size_t for_who_has_less_than) {
    if (least_count() >= for_who_has_less_than) return;
    for (auto& [where, place] : places_) {
      if (place.member->count <= who_has_more_than) continue;
      Member& to = fewest(*place.wanting);
      if (to.count < for_who_has_less_than) place.give_to(to);
    }
  }
  // Each move makes the two that it concerns more equal: it ends.
  void even_out() {
    for (bool moved = true; moved;) {
      moved = false;
      const size_t least = least_count();  // no move lowers it
      for (auto& [where, place] : places_) {
        if (place.member->count <= least + 1) continue;
        Member& to = fewest(*place.wanting);
        if (to.count + 1 >= place.member->count) continue;
        place.give_to(to);
        moved = true;
      }
    }
  }
  std::vector<wire::groups::Give::Item> changes() const {
    std::vector<wire::groups::Give::Item> items;
    for (const auto& [where, owner] : group_.owners) {
      if (!places_.contains(where)) items.push_back({where, owner.member, ""});
    }
    for (const auto& [where, place] : places_) {
      const std::string now = owner_of(where);
      if (now != place.member->id) items.push_back({where, now, place.member->id});
    }
    return items;
  }

  const ConsumerGroup& group_;
  std::map<std::string, Member> members_;
  std::map<std::string, Wanting> wanting_;
  std::map<TopicPartition, Place> places_;
};

// Members are ordered by instance ID, if they have one, so that a restart keeps its partitions.
std::vector<wire::groups::Give::Item> plan_ranges(const ConsumerGroup& group,
                                                  const PartitionsOf& topics) {
  std::map<std::string, std::map<std::string, std::string>> subscribers;
  for (const auto& [id, member] : group.members) {
    for (const std::string& topic : member.topics) subscribers[topic][member.instance + id] = id;
  }
  std::map<TopicPartition, wire::groups::Give::Item> moves;
  for (const auto& [where, owner] : group.owners) moves[where] = {where, owner.member, ""};
  for (const auto& [name, partitions] : topics) {
    size_t next = 0;
    size_t members_left = subscribers[name].size();
    for (const auto& [order, id] : subscribers[name]) {
      const size_t end = next + (partitions.size() - next + members_left - 1) / members_left;
      for (; next < end; ++next) {
        moves[partitions[next]].where = partitions[next];
        moves[partitions[next]].to = id;
      }
      --members_left;
    }
  }
  std::vector<wire::groups::Give::Item> items;
  for (auto& [where, move] : moves) {
    if (move.from != move.to) items.push_back(std::move(move));
  }
  return items;
}

}  // namespace

std::vector<wire::groups::Give::Item> plan_group(const ConsumerGroup& group,
                                                 const PartitionsOf& topics) {
  const auto for_range =
      std::count_if(group.members.begin(), group.members.end(),
                    [](const auto& member) { return member.second.assignor == "range"; });
  if (2 * static_cast<size_t>(for_range) > group.members.size()) return plan_ranges(group, topics);
  return Plan(group, topics).make();
}

}  // namespace strandlog::broker
