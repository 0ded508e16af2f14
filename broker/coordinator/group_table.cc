// Command by command; see group_table.h.
#include "broker/coordinator/group_table.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

using wire::TopicPartition;
namespace groups = wire::groups;

void forget_member(ConsumerGroup& group, const std::string& member) {
  group.members.erase(member);
  std::erase_if(group.owners, [&](const auto& owned) { return owned.second.member == member; });
}

/// What it changes of the groups.
struct Apply {
  std::map<std::string, ConsumerGroup>& all;
  ExpiredGroups& expired;
  int64_t now_ms;
  std::vector<TopicPartition> refused = {};

  void operator()(const groups::Join& command) {
    ConsumerGroup& group = all[command.group];
    const std::string& instance = command.member.instance;
    if (!instance.empty()) take_place(group, instance, command.member.id);
    group.members[command.member.id] = command.member;
    ++group.generation;
    group.used_ms = now_ms;
  }
  // The same consumer, started again: nobody else has to change for it.
  static void take_place(ConsumerGroup& group, const std::string& instance, const std::string& id) {
    auto same = std::find_if(group.members.begin(), group.members.end(), [&](const auto& one) {
      return one.second.instance == instance && one.first != id;
    });
    if (same == group.members.end()) return;
    for (auto& [where, owner] : group.owners) {
      if (owner.member == same->first) owner = {id};
    }
    group.members.erase(same);
  }
  void operator()(const groups::Leave& command) {
    auto group = all.find(command.group);
    if (group == all.end() || !group->second.members.contains(command.member)) return;
    forget_member(group->second, command.member);
    ++group->second.generation;
    group->second.used_ms = now_ms;
  }
  void operator()(const groups::Give& command) {
    auto group = all.find(command.group);
    if (group == all.end()) return;
    ConsumerGroup& in = group->second;
    ++in.generation;
    for (const auto& item : command.items) {
      auto owner = in.owners.find(item.where);
      const std::string now = owner == in.owners.end() ? "" : owner->second.member;
      if (now != item.from || (!item.to.empty() && !in.members.contains(item.to))) continue;
      if (item.to.empty()) {
        in.owners.erase(item.where);
      } else {
        in.owners[item.where] = {item.to, in.generation};
      }
    }
  }
  // Another coordinator may have taken what was sent after it.
  static bool is_late(const groups::Commit& command, const ConsumerGroup::Owner& owner) {
    return (command.generation != 0 && command.generation < owner.since) ||
           command.number < owner.commits;
  }
  void operator()(const groups::Commit& command) {
    ConsumerGroup& group = all[command.group];
    for (const auto& item : command.items) {
      auto owner = group.owners.find(item.where);
      bool is_owner = owner != group.owners.end() && owner->second.member == command.member &&
                      !is_late(command, owner->second);
      if (is_owner) owner->second.commits = command.number;
      bool may = command.member.empty() ? group.members.empty() : is_owner;
      may |= is_mutant(Mutant::kEpochsUnchecked);
      if (!may) {
        refused.push_back(item.where);
      } else if (item.offset == wire::kOffsetForgotten) {  // in old logs: nobody may send it now
        group.offsets.erase(item.where);
      } else {
        group.offsets[item.where] = {item.offset, item.metadata, now_ms};
      }
    }
    group.used_ms = now_ms;
    bool is_empty = group.members.empty() && group.offsets.empty();
    if (is_empty) all.erase(command.group);
  }
  void operator()(const groups::Forget& command) {
    auto group = all.find(command.group);
    if (group != all.end() && !group->second.members.empty()) return;
    if (command.used_ms < 0) {
      all.erase(command.group);
      expired.erase(command.group);
    } else if (group != all.end() && command.used_ms == group->second.used_ms) {
      std::vector<TopicPartition> committed;
      for (const auto& [where, offset] : group->second.offsets) committed.push_back(where);
      expired.add(command.group, command.used_ms, committed);
      all.erase(group);
    }
  }
  void operator()(const groups::SnapshotPart&) {}
};

}  // namespace

const wire::GroupMember* ConsumerGroup::member(const std::string& id) const {
  auto found = members.find(id);
  return found == members.end() ? nullptr : &found->second;
}

std::set<TopicPartition> ConsumerGroup::owned_by(const std::string& member) const {
  std::set<TopicPartition> owned;
  for (const auto& [where, owner] : owners) {
    if (owner.member == member) owned.insert(where);
  }
  return owned;
}

std::map<std::string, std::set<TopicPartition>> ConsumerGroup::owned() const {
  std::map<std::string, std::set<TopicPartition>> owned;
  for (const auto& [where, owner] : owners) owned[owner.member].insert(where);
  return owned;
}

std::vector<TopicPartition> GroupTable::apply(const groups::Command& command, int64_t time_ms) {
  Apply apply{groups_, expired_, time_ms};
  std::visit(apply, command);
  return std::move(apply.refused);
}

const ConsumerGroup* GroupTable::find(const std::string& name) const {
  auto found = groups_.find(name);
  return found == groups_.end() ? nullptr : &found->second;
}

std::optional<wire::GroupState> GroupTable::describe(const std::string& name) const {
  const ConsumerGroup* group = find(name);
  wire::GroupState state = group ? state_of(name, *group) : state_of(name, {});
  state.expired = expired_.of(name);
  if (!group && state.expired.empty()) return std::nullopt;
  return state;
}

wire::GroupState state_of(const std::string& name, const ConsumerGroup& group) {
  wire::GroupState state{name, group.generation, {}, {}, {}, group.used_ms};
  for (const auto& [id, member] : group.members) state.members.push_back(member);
  for (const auto& [where, owner] : group.owners) {
    state.owners.push_back({where, owner.member, owner.since, owner.commits});
  }
  for (const auto& [where, one] : group.offsets) {
    state.offsets.push_back({where, one.offset, one.metadata, one.time_ms});
  }
  return state;
}

// A large group takes several: each must fit into a frame.
std::vector<std::string> GroupTable::rows() const {
  constexpr size_t kRowBytes = 256u << 10, kOverhead = 64;
  std::vector<std::string> rows;
  for (const auto& [name, group] : groups_) {
    wire::GroupState whole = state_of(name, group);
    const wire::GroupState empty{name, group.generation, {}, {}, {}, group.used_ms};
    wire::GroupState row = empty;
    size_t bytes = 0;
    auto add = [&](auto& to, auto& one, size_t size) {
      if (bytes > 0 && bytes + size > kRowBytes) {
        rows.emplace_back(wire::encode(std::exchange(row, empty)).text());
        bytes = 0;
      }
      bytes += size;
      to.push_back(std::move(one));
    };
    for (auto& member : whole.members) {
      size_t size = kOverhead + member.id.size() + member.instance.size() + member.client.size();
      for (const std::string& topic : member.topics) size += topic.size() + kOverhead;
      add(row.members, member, size);
    }
    for (auto& owned : whole.owners) add(row.owners, owned, kOverhead + owned.member.size());
    for (auto& one : whole.offsets) add(row.offsets, one, kOverhead + one.metadata.size());
    rows.emplace_back(wire::encode(row).text());
  }
  for (const auto& row : expired_.rows()) rows.emplace_back(wire::encode(row).text());
  return rows;
}

Result<GroupTable> GroupTable::from(const std::vector<std::string>& rows) {
  GroupTable table;
  for (const std::string& row : rows) {
    ASSIGN(wire::GroupState state, wire::decode_group(view_of(row)));
    if (!state.expired.empty()) {
      table.expired_.add(state.name, state.used_ms, state.expired);
      continue;
    }
    ConsumerGroup& group = table.groups_[state.name];
    group.generation = state.generation;
    group.used_ms = state.used_ms;
    for (auto& member : state.members) group.members[member.id] = std::move(member);
    for (auto& owned : state.owners) {
      group.owners[owned.where] = {std::move(owned.member), owned.since, owned.commits};
    }
    for (auto& one : state.offsets) {
      group.offsets[one.where] = {one.offset, std::move(one.metadata), one.time_ms};
    }
  }
  return table;
}

}  // namespace strandlog::broker
