#include "broker/state/offset_state.h"

#include <algorithm>

#include "broker/catalog/queue_registry.h"
#include "broker/state/topic_state.h"

namespace strandlog::broker {
namespace {

using Commits = std::vector<wire::groups::Commit>;

void add_to_commits(const std::string& group, wire::CommittedOffset item, bool removes,
                    Commits& commits) {
  if (commits.empty() || commits.back().group != group || commits.back().removes != removes ||
      commits.back().items.size() == kOffsetsPerCommit)
    commits.push_back({.group = group, .member = {}, .items = {}, .removes = removes});
  commits.back().items.push_back(std::move(item));
}

int64_t last_commit_ms(const SurvivingOffsets& survivor) {
  int64_t last_ms = 0;
  for (const auto& [group, items] : survivor.offsets) {
    for (const auto& [where, item] : items) {
      if (item.time_ms < survivor.began_ms) last_ms = std::max(last_ms, item.time_ms);
    }
  }
  return last_ms;
}

}  // namespace

const wire::CommittedOffset* find_offset(const GroupOffsets& offsets, const std::string& group,
                                         const wire::TopicPartition& where) {
  const auto items = offsets.find(group);
  if (items == offsets.end()) return nullptr;
  const auto item = items->second.find(where);
  return item == items->second.end() ? nullptr : &item->second;
}

void restore_offsets(const StateMove& move, StateChanges& changes) {
  std::map<TopicId, std::pair<const store::TopicPoint*, const CatalogTopic*>> topics;
  for (const store::TopicPoint* source : move.topics())
    topics[source->id] = {source, move.target_of(*source)};
  Commits commits;
  for (const auto& [group, items] : move.image.offsets) {
    if (is_queue(move.catalog, group)) continue;
    for (auto [where, item] : items) {
      const auto found = topics.find(where.topic);
      if (found == topics.end()) continue;
      const auto [source, target] = found->second;
      if (target == nullptr || where.partition >= source->partitions.size()) continue;
      // A group may have read further than a partition's old state reaches.
      if (const store::PartitionPoint& partition = source->partitions[where.partition];
          partition.old_ms)
        item.offset = std::min(item.offset, partition.end);
      item.where.topic = target->id;
      item.leader_epoch = -1;  // the new log has other terms
      add_to_commits(group, std::move(item), false, commits);
    }
  }
  for (wire::groups::Commit& commit : commits)
    changes.commands.emplace_back(wire::CommitOffsetsRequest{std::move(commit)});
}

// Under another name, the groups would show a lag in a topic that they do not read.
void restore_topic_offsets(const StateMove& move, StateChanges& changes) {
  if (move.restore.restores_offsets || move.restore.new_name == move.restore.topic)
    return restore_offsets(move, changes);
  for (const store::TopicPoint* source : move.topics()) {
    const auto is_in_source = [source](const auto& one) { return one.first.topic == source->id; };
    for (const auto& [group, items] : move.image.offsets) {
      if (!is_queue(move.catalog, group) && std::ranges::any_of(items, is_in_source))
        changes.note(effects::kDropped, "group", group,
                     "it gets no offsets in topic " + move.restore.new_name);
    }
  }
}

GroupOffsets offsets_in_same_logs(const StateImage& image, const Catalog& catalog) {
  std::map<TopicId, const store::TopicPoint*> topics;
  for (const store::TopicPoint& topic : image.topics) topics[topic.id] = &topic;
  GroupOffsets offsets;
  for (const auto& [group, items] : image.offsets) {
    for (const auto& [where, item] : items) {
      const auto topic = topics.find(where.topic);
      if (topic != topics.end() && is_same_log(catalog, *topic->second, where.partition))
        offsets[group][where] = item;
    }
  }
  return offsets;
}

GroupOffsets recovered_offsets(const StateImage& image, const Catalog& catalog,
                               const SurvivingOffsets& survivor) {
  if (survivor.newer == SurvivingOffsets::Newer::kSurvivor) return survivor.offsets;
  GroupOffsets archived = offsets_in_same_logs(image, catalog);
  std::erase_if(archived, [&](const auto& group) {
    return wire::partition_of_group(group.first, survivor.partitions) != survivor.partition;
  });
  if (survivor.newer == SurvivingOffsets::Newer::kImage) return archived;
  // An offset that the survivor lacks was deleted, unless it is younger than all that it has.
  const int64_t last_ms = last_commit_ms(survivor);
  GroupOffsets merged = survivor.offsets;
  for (const auto& [group, items] : archived) {
    for (const auto& [where, item] : items) {
      const wire::CommittedOffset* present = find_offset(survivor.offsets, group, where);
      if (item.time_ms > (present != nullptr ? present->time_ms : last_ms))
        merged[group][where] = item;
    }
  }
  return merged;
}

Commits plan_offset_changes(const GroupOffsets& wanted, const GroupOffsets& present) {
  Commits commits;
  for (const auto& [group, items] : wanted) {
    for (const auto& [where, item] : items) {
      const wire::CommittedOffset* old = find_offset(present, group, where);
      if (old == nullptr || old->offset != item.offset || old->metadata != item.metadata)
        add_to_commits(group, item, false, commits);
    }
  }
  for (const auto& [group, items] : present) {
    for (const auto& [where, item] : items) {
      if (find_offset(wanted, group, where) == nullptr)
        add_to_commits(group, {where, {}}, true, commits);
    }
  }
  for (wire::groups::Commit& commit : commits) commit.is_checked = true;
  return commits;
}

}  // namespace strandlog::broker
