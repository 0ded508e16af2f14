#include "broker/coordinator/unapplied_commands.h"

#include <algorithm>
#include <span>

#include "broker/coordinator/offset_records.h"

namespace strandlog::broker {
namespace {

bool changes_members(const wire::groups::Command& command) {
  return std::holds_alternative<wire::groups::Join>(command) ||
         std::holds_alternative<wire::groups::Leave>(command) ||
         std::holds_alternative<wire::groups::Give>(command) ||
         std::holds_alternative<wire::groups::SetGeneration>(command);
}

}  // namespace

uint32_t UnappliedCommands::prepare(const GroupTable& applied,
                                    wire::groups::Command& command) const {
  if (auto* marker = std::get_if<wire::WriteMarkersRequest>(&command))
    marker->offsets = committed_by(applied, *marker);
  auto* commit = std::get_if<wire::groups::Commit>(&command);
  if (commit == nullptr || commit->is_checked || !commit->transactional_id.empty())
    return offset_record_count(command);
  return sort_items(applied, *commit);
}

uint32_t UnappliedCommands::sort_items(const GroupTable& applied,
                                       wire::groups::Commit& commit) const {
  std::vector<const wire::groups::Command*> earlier;
  for (const Proposal& one : of(commit.group)) {
    const auto* other = std::get_if<wire::groups::Commit>(&one.command);
    const bool overtakes =
        other != nullptr && other->member == commit.member && other->number > commit.number;
    if (overtakes || changes_members(one.command)) earlier.push_back(&one.command);
  }
  const ConsumerGroup none;
  const ConsumerGroup* found = applied.find(commit.group);
  const ConsumerGroup* group = found != nullptr ? found : &none;
  ConsumerGroup changed;
  if (!earlier.empty()) {
    changed = GroupTable::members_after(commit.group, *group, earlier);
    group = &changed;
  }
  const auto refused =
      std::stable_partition(commit.items.begin(), commit.items.end(),
                            [&](const auto& item) { return group->accepts(commit, item.where); });
  return static_cast<uint32_t>(refused - commit.items.begin());
}

std::vector<wire::CommittedOffset> UnappliedCommands::committed_by(
    const GroupTable& applied, const wire::WriteMarkersRequest& marker) const {
  if (!marker.commits) return {};
  std::map<wire::TopicPartition, int64_t> superseded_before_ms;
  for (const Proposal& one : of(marker.group)) {
    const auto* commit = std::get_if<wire::groups::Commit>(&one.command);
    const auto* other = std::get_if<wire::WriteMarkersRequest>(&one.command);
    const auto* forget = std::get_if<wire::groups::Forget>(&one.command);
    if ((other != nullptr && other->producer == marker.producer) ||
        (forget != nullptr && forget->used_ms == wire::groups::Forget::kWithPendingOffsets))
      return {};
    for (size_t i = 0; other != nullptr && i < other->offsets.size(); ++i) {
      int64_t& before_ms = superseded_before_ms[other->offsets[i].where];
      before_ms = std::max(before_ms, other->offsets[i].time_ms);
    }
    if (commit == nullptr) continue;
    for (const auto& item : std::span(commit->items).first(one.offsets))
      superseded_before_ms[item.where] = INT64_MAX;
  }
  std::vector<wire::CommittedOffset> offsets = applied.transactions().pending_offsets(marker);
  std::erase_if(offsets,
                [&](const auto& one) { return one.time_ms < superseded_before_ms[one.where]; });
  return offsets;
}

const std::deque<UnappliedCommands::Proposal>& UnappliedCommands::of(
    const std::string& group) const {
  static const std::deque<Proposal> kNone;
  const auto found = by_group_.find(group);
  return found == by_group_.end() ? kNone : found->second;
}

void UnappliedCommands::add(Index index, wire::groups::Command command, uint32_t offsets) {
  const std::string* group = std::visit(
      [](const auto& one) -> const std::string* {
        if constexpr (requires { one.group; }) return &one.group;
        return nullptr;
      },
      command);
  if (group == nullptr) return;
  order_.emplace_back(index, *group);
  by_group_[order_.back().second].push_back({std::move(command), offsets});
}

void UnappliedCommands::drop_through(Index applied) {
  for (; !order_.empty() && order_.front().first <= applied; order_.pop_front()) {
    const auto group = by_group_.find(order_.front().second);
    group->second.pop_front();
    if (group->second.empty()) by_group_.erase(group);
  }
}

}  // namespace strandlog::broker
