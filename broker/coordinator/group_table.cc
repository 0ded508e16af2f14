// Command by command; see group_table.h.
#include "broker/coordinator/group_table.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"
#include "broker/coordinator/group_rows.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

using wire::TopicPartition;
namespace groups = wire::groups;

void forget_member(ConsumerGroup& group, const std::string& member) {
  group.members.erase(member);
  std::erase_if(group.owners, [&](const auto& owned) { return owned.second.member == member; });
}

}  // namespace

/// What it changes of the groups.
struct GroupTable::Apply {
  GroupTable& table;
  std::map<std::string, ConsumerGroup>& all;
  ExpiredGroups& expired;
  int64_t now_ms;
  std::vector<TopicPartition> refused = {};

  void operator()(const groups::Join& command) {
    ConsumerGroup& group = all[command.group];
    if (group.has_classic_members()) return;
    group.classic.reset();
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
  void operator()(const groups::Commit& command) {
    if (!command.transactional_id.empty()) return add_pending(command);
    store_offsets(command, false);
  }
  void store_offsets(const groups::Commit& command, bool were_pending) {
    ConsumerGroup& group = all[command.group];
    bool has_stored = false;
    for (const auto& item : command.items) {
      const bool may = group.accepts(command, item.where);
      if (group.is_from_owner(command, item.where))
        group.owners.at(item.where).commits = command.number;
      if (may)
        table.transactions_.supersede(command.group, item.where,
                                      were_pending ? item.time_ms : INT64_MAX);
      if (!may) {
        refused.push_back(item.where);
      } else if (command.removes ||
                 item.offset == wire::kOffsetForgotten) {  // the latter: old logs
        table.rows_.erase(offset_key(command.group, item.where));
      } else {
        table.rows_.put(
            offset_key(command.group, item.where),
            encode_offset({item.where, item.offset, item.metadata, now_ms, item.leader_epoch}));
        has_stored = true;
      }
    }
    group.used_ms = now_ms;
    const bool is_empty =
        !has_stored && !group.has_members() && table.offsets_of(command.group).empty();
    if (is_empty) all.erase(command.group);
  }
  // A producer that names no member is trusted, as in Kafka: its transactional ID fences it.
  void add_pending(const groups::Commit& command) {
    const ConsumerGroup* group = table.find(command.group);
    const auto is_owned = [&](const wire::CommittedOffset& item) {
      if (group == nullptr) return false;
      const auto owner = group->owners.find(item.where);
      return owner != group->owners.end() && owner->second.member == command.member &&
             (command.generation == 0 || command.generation >= owner->second.since);
    };
    const bool may = command.is_checked || command.member.empty() ||
                     std::all_of(command.items.begin(), command.items.end(), is_owned);
    if (may && table.transactions_.add_offsets(command, now_ms)) return;
    for (const auto& item : command.items) refused.push_back(item.where);
  }

  void operator()(const wire::WriteMarkersRequest& marker) {
    const auto offsets = table.transactions_.end_offsets(marker, now_ms);
    if (offsets.empty() || (!marker.commits && !is_mutant(Mutant::kAbortCommitsOffsets))) return;
    store_offsets({.group = marker.group, .member = {}, .items = offsets, .is_checked = true},
                  true);
  }

  void operator()(const wire::TransactionState& state) { table.transactions_.set(state); }

  void operator()(const groups::Forget& command) {
    auto group = all.find(command.group);
    if (group != all.end() && group->second.has_members()) return;
    if (command.used_ms < 0) {
      expired.erase(command.group);
      if (command.used_ms == groups::Forget::kWithPendingOffsets)
        table.transactions_.drop_offsets(command.group);
    } else if (group != all.end() && command.used_ms == group->second.used_ms) {
      std::vector<TopicPartition> committed;
      for (const auto& offset : table.offsets_of(command.group)) committed.push_back(offset.where);
      expired.add(command.group, command.used_ms, committed);
    } else {
      return;
    }
    all.erase(command.group);
    table.rows_.erase_prefix(offsets_prefix(command.group));
    table.has_expired_changed_ = true;
  }
  void operator()(const groups::SetGeneration& command) {
    ConsumerGroup& group = all[command.group];
    if (!group.members.empty()) return;
    group.classic = command.generation;
    group.used_ms = now_ms;
  }
  void operator()(const groups::DropTopic& command) {
    if (!command.is_purged && !is_mutant(Mutant::kDropsOffsetsBeforePurge)) return;
    for (const TopicPartition& where : command.partitions)
      table.rows_.erase(offset_key(command.group, where));
  }
  void operator()(const groups::SnapshotPart&) {}
};

// Another coordinator may have taken what was sent after it.
bool ConsumerGroup::is_from_owner(const groups::Commit& commit, const TopicPartition& where) const {
  const auto owner = owners.find(where);
  return owner != owners.end() && owner->second.member == commit.member &&
         (commit.generation == 0 || commit.generation >= owner->second.since) &&
         commit.number >= owner->second.commits;
}

bool ConsumerGroup::accepts(const groups::Commit& commit, const TopicPartition& where) const {
  if (commit.is_checked || is_mutant(Mutant::kEpochsUnchecked)) return true;
  return commit.member.empty() ? commit.removes || !has_members() : is_from_owner(commit, where);
}

const wire::GroupMember* ConsumerGroup::member(const std::string& id) const {
  auto found = members.find(id);
  return found == members.end() ? nullptr : &found->second;
}

std::map<std::string, std::set<TopicPartition>> ConsumerGroup::owned() const {
  std::map<std::string, std::set<TopicPartition>> owned;
  for (const auto& [where, owner] : owners) owned[owner.member].insert(where);
  return owned;
}

std::vector<TopicPartition> GroupTable::apply(const groups::Command& command, int64_t time_ms) {
  Apply apply{*this, groups_, expired_, time_ms};
  std::visit(
      [&](const auto& one) {
        apply(one);
        if constexpr (requires { one.group; }) changed_.insert(one.group);
      },
      command);
  return std::move(apply.refused);
}

ConsumerGroup GroupTable::members_after(const std::string& name, const ConsumerGroup& group,
                                        const std::vector<const groups::Command*>& commands) {
  GroupTable copy;
  copy.groups_[name] = group;
  for (const groups::Command* command : commands) copy.apply(*command, 0);
  return std::move(copy.groups_[name]);
}

const ConsumerGroup* GroupTable::find(const std::string& name) const {
  auto found = groups_.find(name);
  return found == groups_.end() ? nullptr : &found->second;
}

std::optional<wire::GroupState> GroupTable::describe(const std::string& name,
                                                     bool omits_members) const {
  const ConsumerGroup* group = find(name);
  wire::GroupState state = group && !omits_members ? state_of(name, *group) : state_of(name, {});
  state.offsets = offsets_of(name);
  state.expired = expired_.of(name);
  state.unstable = transactions_.unstable(name);
  if (!group && state.expired.empty() && state.unstable.empty()) return std::nullopt;
  return state;
}

wire::GroupState state_of(const std::string& name, const ConsumerGroup& group) {
  wire::GroupState state{name, group.generation, {}, {}, {}, group.used_ms};
  for (const auto& [id, member] : group.members) state.members.push_back(member);
  for (const auto& [where, owner] : group.owners) {
    state.owners.push_back({where, owner.member, owner.since, owner.commits});
  }
  state.classic = group.classic;
  return state;
}

std::vector<wire::CommittedOffset> GroupTable::offsets_of(const std::string& name) const {
  std::vector<wire::CommittedOffset> offsets;
  for (const auto& [key, value] : rows_.scan(offsets_prefix(name)))
    offsets.push_back(decode_offset(key, value));
  return offsets;
}

std::vector<wire::CommittedOffset> GroupTable::offsets_of(
    const std::string& name, const std::vector<wire::TopicPartition>& partitions) const {
  std::vector<wire::CommittedOffset> offsets;
  for (const wire::TopicPartition& where : partitions) {
    for (const auto& [key, value] : rows_.scan(offset_key(name, where)))
      offsets.push_back(decode_offset(key, value));
  }
  return offsets;
}

std::vector<std::string> GroupTable::rows() const {
  std::vector<std::string> rows;
  Cursor cursor;
  read_rows(cursor, SIZE_MAX, rows);
  return rows;
}

bool GroupTable::read_rows(Cursor& cursor, size_t bytes, std::vector<std::string>& rows) const {
  size_t read = 0;
  const auto take = [&](const Bytes& row) { read += rows.emplace_back(row.text()).size(); };
  const auto after = [](const auto& map, const std::optional<std::string>& last) {
    return last ? map.upper_bound(*last) : map.begin();
  };
  for (auto at = after(groups_, cursor.group); at != groups_.end(); cursor.group = at++->first) {
    if (read >= bytes) return false;
    wire::GroupState whole = state_of(at->first, at->second);
    whole.offsets = offsets_of(at->first);
    for (const Bytes& row : in_rows(std::move(whole))) take(row);
  }
  const auto& ids = transactions_.all();
  for (auto at = after(ids, cursor.transactional_id); at != ids.end();
       cursor.transactional_id = at++->first) {
    if (read >= bytes) return false;
    take(wire::encode_transaction_row(at->second));
  }
  for (const auto& row : expired_.rows()) take(wire::encode(row));
  for (const Bytes& row : transactions_.pending_offset_rows()) take(row);
  return true;
}

Result<void> GroupTable::restore(const std::vector<std::string>& rows) {
  std::vector<wire::GroupState> states;
  TransactionRows transactions;
  for (const std::string& row : rows) {
    if (const auto transaction = wire::decode_transaction_row(view_of(row)); transaction.ok()) {
      transactions.add(*transaction);
      continue;
    }
    ASSIGN(wire::GroupState state, wire::decode_group(view_of(row)));
    states.push_back(std::move(state));
  }
  clear();
  transactions_ = std::move(transactions);
  for (wire::GroupState& state : states) add(std::move(state));
  for (const auto& [name, group] : groups_) changed_.insert(name);
  has_expired_changed_ = true;
  return {};
}

void GroupTable::add(wire::GroupState state) {
  if (!state.expired.empty()) return expired_.add(state.name, state.used_ms, state.expired);
  ConsumerGroup& group = groups_[state.name];
  group.generation = state.generation;
  group.used_ms = state.used_ms;
  for (auto& piece : state.members) {
    const auto [member, is_new] = group.members.try_emplace(piece.id, piece);
    if (is_new) continue;
    std::ranges::move(piece.topics, std::back_inserter(member->second.topics));
    std::ranges::move(piece.named_topics, std::back_inserter(member->second.named_topics));
  }
  for (auto& owned : state.owners) {
    group.owners[owned.where] = {std::move(owned.member), owned.since, owned.commits};
  }
  for (const auto& one : state.offsets)
    rows_.put(offset_key(state.name, one.where), encode_offset(one));
  if (!state.classic) return;
  std::vector<wire::ClassicMember> pieces = std::exchange(state.classic->members, {});
  if (!group.classic) group.classic = std::move(state.classic);
  std::vector<wire::ClassicMember>& members = group.classic->members;
  for (wire::ClassicMember& piece : pieces) {
    if (members.empty() || members.back().id != piece.id) {
      members.push_back(std::move(piece));
    } else {
      members.back().metadata += piece.metadata;
      members.back().assignment += piece.assignment;
    }
  }
}

void GroupTable::clear() {
  groups_.clear();
  expired_ = {};
  transactions_ = {};
  changed_.clear();
  rows_.clear();
}

Result<void> GroupTable::load() {
  for (const char* prefix : {kGroupRows, kExpiredRows}) {
    for (const auto& [key, row] : rows_.scan(prefix)) {
      ASSIGN(wire::GroupState state, wire::decode_group(row));
      add(std::move(state));
    }
  }
  TRY(transactions_.load(rows_));
  if (rows_.error()) return *rows_.error();
  return {};
}

bool GroupTable::save(const Bytes& head) {
  for (const std::string& name : std::exchange(changed_, {})) {
    rows_.erase_prefix(group_prefix(name));
    const ConsumerGroup* group = find(name);
    if (!group) continue;
    uint32_t part = 0;
    for (Bytes& row : in_rows(state_of(name, *group)))
      rows_.put(group_key(name, part++), std::move(row));
  }
  if (std::exchange(has_expired_changed_, false)) {
    rows_.erase_prefix(kExpiredRows);
    for (const auto& row : expired_.rows()) rows_.put(kExpiredRows + row.name, wire::encode(row));
  }
  transactions_.stage(rows_);
  last_save_bytes_ = rows_.unsaved_bytes();
  return rows_.save(head);
}

}  // namespace strandlog::broker
