#include "broker/state/topic_state.h"

#include <algorithm>

#include "base/quantity_text.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/leader_epochs.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/row_classes.h"

namespace strandlog::broker {
namespace {

using PointState = store::TopicPoint::State;

/// The configs that delete records, as they apply to the topic: its own, or else inherited.
SettingMap deleting_configs(const CatalogTopic& topic, const Catalog& catalog,
                            const BrokerConfig& config) {
  SettingMap configs{{kCleanupPolicy, "delete"},
                     {kRetentionMs, std::to_string(config.lifetimes.retention_ms)},
                     {kRetentionBytes, std::to_string(config.lifetimes.retention_bytes)},
                     {kDeleteRetentionMs, std::to_string(CleanupPolicy().delete_retention_ms)},
                     {kMinCompactionLagMs, std::to_string(CleanupPolicy().min_lag_ms)}};
  for (const auto& [name, value] : catalog.settings_of(topic, config.id)) {
    if (configs.contains(name)) configs[name] = value;
  }
  return configs;
}

/// The inherited values that the destination's defaults would replace, beside `settings`.
SettingMap values_to_pin(const StateMove& move, const store::TopicPoint& source,
                         SettingMap settings) {
  const CatalogTopic restored{{}, move.name_for(source), std::move(settings), {}};
  SettingMap present = deleting_configs(restored, move.catalog, move.config);
  SettingMap pinned = source.retention;
  std::erase_if(pinned, [&](const auto& one) { return present[one.first] == one.second; });
  return pinned;
}

std::string list_of(const SettingMap& settings) {
  std::string text;
  for (const auto& [name, value] : settings)
    text.append(text.empty() ? "" : ", ").append(name).append("=").append(value);
  return text;
}

uint32_t replicas_that_fit(const StateMove& move, const store::TopicPoint& source) {
  const auto brokers = std::ranges::count_if(move.catalog.brokers(), [](const auto& one) {
    return one.second.wanted != wire::Wanted::kLeaving;
  });
  return std::min(source.replication, static_cast<uint32_t>(brokers));
}

/// `settings` are those from values_to_pin().
void restore_topic(const StateMove& move, const store::TopicPoint& source, SettingMap settings,
                   StateChanges& changes) {
  if (!settings.empty())
    changes.note(effects::kChanged, "topic", move.name_for(source),
                 "this cluster has other defaults, so the topic gets " + list_of(settings));
  if (move.target_of(source) != nullptr) return;
  settings.insert(source.settings.begin(), source.settings.end());
  std::erase_if(settings,
                [](const auto& one) { return one.first.ends_with(".throttled.replicas"); });
  settings[kRestoreId] = move.restore.id;
  changes.commands.emplace_back(wire::CreateTopicRequest{
      move.name_for(source), static_cast<uint32_t>(source.partitions.size()),
      replicas_that_fit(move, source), std::move(settings)});
}

void offer_restore(const StateMove& move, const store::TopicPoint& source, const std::string& what,
                   StateChanges& changes) {
  if (source.state != PointState::kArchived)
    return changes.note(effects::kLost, "topic", source.name, what + ", and it was not archived");
  std::string command =
      "strandlog backup restore-topic " + source.name + " --archive " + move.image.archive;
  if (move.catalog.topic_named(source.name) != nullptr) command += " --as NEW-NAME --offsets";
  changes.note(effects::kRestorable, "topic", source.name,
               what + ": afterwards, run `" + command + "`");
}

void recover_configs(const store::TopicPoint& source, const CatalogTopic& topic,
                     StateChanges& changes) {
  wire::AlterTopicRequest request{topic.name, source.settings, {}};
  for (const auto& [name, value] : topic.settings) {
    const auto wanted = request.set.find(name);
    if (wanted == request.set.end()) {
      if (!is_link_config(name)) request.unset.push_back(name);
    } else if (wanted->second == value) {
      request.set.erase(wanted);
    }
  }
  if (request.set.empty() && request.unset.empty()) return;
  SettingMap shown = request.set;
  for (const std::string& name : request.unset) shown[name] = "(default)";
  changes.note(effects::kChanged, "topic", topic.name,
               "it takes " + list_of(shown) + " from the restore point");
  changes.commands.emplace_back(std::move(request));
}

size_t partitions_only_in(const StateMove& move, const store::TopicPoint& source) {
  size_t count = 0;
  for (uint32_t i = 0; i < source.partitions.size(); ++i)
    count += is_same_log(move.catalog, source, i) ? 0 : 1;
  return count;
}

/// A partition that starts over must not repeat its offsets. The jump is one for the whole topic.
void add_offset_jump(const StateMove& move, const store::TopicPoint& source,
                     StateChanges& changes) {
  const RestoredTopic jump{source.expiry_paused_until_ms,
                           min_offset_after(source, move.now_ms - move.image.time_ms)};
  changes.commands.emplace_back(jump.change(move.catalog, source.id));
}

void recover_topic(const StateMove& move, const store::TopicPoint& source, StateChanges& changes) {
  const CatalogTopic* topic = move.catalog.stored_topic(source.id);
  const bool is_deleted = move.catalog.is_deleted(source.id);
  if (topic == nullptr || (is_deleted && move.catalog.topic_named(source.name) != nullptr))
    return offer_restore(move, source, "only the restore point has this topic", changes);
  if (is_being_restored(*topic))
    return offer_restore(move, source, "the end of its restore is lost, so delete it", changes);
  if (is_deleted) {
    changes.note(effects::kChanged, "topic", source.name,
                 "it is undeleted, as at the restore point");
    changes.commands.emplace_back(wire::UndeleteTopicRequest{source.name, source.id.text()});
  }
  recover_configs(source, *topic, changes);
  const auto count = static_cast<uint32_t>(source.partitions.size());
  const size_t missing = partitions_only_in(move, source);
  if (missing == 0) return;
  add_offset_jump(move, source, changes);
  if (count > topic->partitions.size())
    changes.commands.emplace_back(wire::AlterTopicRequest{topic->name, {}, {}, count});
  offer_restore(move, source,
                "only the restore point has the records and group offsets of its last " +
                    counted(missing, "partition") + ", and its offsets jump",
                changes);
}

void note_topics_that_return(const StateMove& move, StateChanges& changes) {
  std::set<TopicId> known;
  for (const store::TopicPoint* source : move.topics()) known.insert(source->id);
  for (const auto& [id, topic] : move.catalog.topics()) {
    if (!known.contains(id) && !is_internal_topic(topic.name) && !is_being_restored(topic))
      changes.note(effects::kStale, "topic", topic.name,
                   "it was deleted before the restore point, and is back: delete it again");
  }
}

void add_topic_state(wire::RestoreState::Topic item, StateChanges& changes) {
  constexpr size_t kTopicsPerCommand = 1000;
  auto* last = changes.commands.empty() ? nullptr
                                        : std::get_if<wire::RestoreState>(&changes.commands.back());
  if (last == nullptr || last->topics.size() == kTopicsPerCommand) {
    changes.commands.emplace_back(wire::RestoreState{{std::move(item)}});
  } else {
    last->topics.push_back(std::move(item));
  }
}

void raise_epoch_base(const StateMove& move, const CatalogTopic& target, uint64_t base,
                      StateChanges& changes) {
  if (base > LeaderEpochs(move.catalog, target.id).base())
    add_topic_state({.topic = target.id, .epoch_base = base}, changes);
}

void recover_log_starts(const StateMove& move, const store::TopicPoint& source,
                        StateChanges& changes) {
  wire::SetLogStartRequest starts;
  for (uint32_t i = 0; i < source.partitions.size(); ++i) {
    const CatalogPartition* partition = move.catalog.partition({source.id, i});
    const Offset start = source.partitions[i].deleted_below;
    if (partition != nullptr && is_same_log(move.catalog, source, i) &&
        start > partition->deleted_below)
      starts.items.push_back({{source.id, i}, start});
  }
  if (!starts.items.empty()) changes.commands.emplace_back(std::move(starts));
}

}  // namespace

bool is_same_log(const Catalog& catalog, const store::TopicPoint& topic, uint32_t partition) {
  const CatalogPartition* present = catalog.stored_partition({topic.id, partition});
  return present != nullptr && partition < topic.partitions.size() &&
         present->group == topic.partitions[partition].group;
}

void capture_topics(const StateSource& source, StateImage& image) {
  const Catalog& catalog = source.catalog;
  for (const auto* topics : {&catalog.topics(), &catalog.deleted_topics()}) {
    for (const auto& [id, topic] : *topics) {
      if (is_internal_topic(topic.name)) continue;
      PointState state = is_archived(topic) ? PointState::kArchived : PointState::kOptedOut;
      if (catalog.is_deleted(id) || is_being_restored(topic)) state = PointState::kHidden;
      store::TopicPoint point{id, topic.name,     state,
                              0,  topic.settings, deleting_configs(topic, catalog, source.config)};
      std::erase_if(point.settings, [](const auto& one) { return is_link_config(one.first); });
      for (const CatalogPartition& one : topic.partitions)
        point.partitions.push_back({.group = one.group, .creation = one.creation});
      image.topics.push_back(std::move(point));
    }
  }
}

void restore_all_topics(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint& topic : move.image.topics) {
    if (topic.state == PointState::kOptedOut)
      changes.note(effects::kOmitted, "topic", topic.name, "it had archive.enable=false");
  }
  for (const store::TopicPoint* source : move.topics()) {
    // The dynamic defaults come along, so a plan must count on them before they are there.
    const SettingMap settings = move.image.configs.with_defaults(source->settings, BrokerId{});
    restore_topic(move, *source, values_to_pin(move, *source, settings), changes);
  }
}

void restore_one_topic(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics())
    restore_topic(move, *source, values_to_pin(move, *source, source->settings), changes);
}

void recover_topics(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) recover_topic(move, *source, changes);
  note_topics_that_return(move, changes);
}

void capture_replicas(const StateSource& source, StateImage& image) {
  for (store::TopicPoint& point : image.topics) {
    const CatalogTopic& topic = *source.catalog.stored_topic(point.id);
    point.replication = std::max(topic.partitions.front().copies, topic.wanted_replicas);
  }
}

void restore_replicas(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) {
    const uint32_t fit = replicas_that_fit(move, *source);
    if (fit < source->replication)
      changes.note(effects::kChanged, "topic", move.name_for(*source),
                   "it has " + counted(fit, "replica") + " instead of " +
                       std::to_string(source->replication) +
                       ", until the cluster has enough brokers");
  }
  raise_replicas(move, changes);
}

void raise_replicas(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) {
    const CatalogTopic* target = move.target_of(*source);
    if (target != nullptr &&
        source->replication > std::max(target->partitions.front().copies, target->wanted_replicas))
      add_topic_state({.topic = target->id, .wanted_replicas = source->replication}, changes);
  }
}

void capture_leader_epochs(const StateSource& source, StateImage& image) {
  for (store::TopicPoint& point : image.topics)
    point.epoch_base = LeaderEpochs(source.catalog, point.id).base();
}

// Clients keep the highest epoch of a name. The clock alone does not pass it, because each forced
// recovery of the source has added a million terms.
void restore_leader_epochs(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) {
    const CatalogTopic* target = move.target_of(*source);
    if (target == nullptr) continue;
    Term highest;
    for (const store::PartitionPoint& partition : source->partitions)
      highest = std::max(highest, partition.commit.term);
    // For an earlier format, the clock's base of the new topic stands in for the source's.
    const bool is_unknown = !move.image.is_complete && highest.value > kUnheardTerms;
    const uint64_t base = is_unknown ? epoch_base_at(target->created_ms) : source->epoch_base;
    raise_epoch_base(move, *target, base + highest.value + kUnheardTerms, changes);
  }
}

void recover_leader_epochs(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) {
    if (const CatalogTopic* target = move.target_of(*source))
      raise_epoch_base(move, *target, source->epoch_base, changes);
  }
}

void capture_offset_ranges(const StateSource& source, StateImage& image) {
  for (store::TopicPoint& point : image.topics) {
    const RestoredTopic restored = RestoredTopic::of(source.catalog, point.id);
    point.min_offset = restored.min_offset;
    point.expiry_paused_until_ms = restored.expiry_paused_until_ms;
  }
  for (const auto& row :
       plan_whole_rows(source.catalog.configs(), rows_of(RowClass::kRestoredTopics)))
    image.configs.apply(row);
}

void recover_offset_ranges(const StateMove& move, StateChanges& changes) {
  changes.add_all(plan_row_changes(move.image.configs, move.catalog.configs(),
                                   rows_of(RowClass::kRestoredTopics), false));
  for (const store::TopicPoint* source : move.topics()) {
    recover_log_starts(move, *source, changes);
    // The copied rows may have replaced it.
    if (move.target_of(*source) != nullptr && partitions_only_in(move, *source) > 0)
      add_offset_jump(move, *source, changes);
  }
}

// A restore sets the log starts and pauses expiry once its records are there.
void restore_offset_ranges(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) {
    const CatalogTopic* target = move.target_of(*source);
    if (target == nullptr) continue;
    RestoredTopic restored;
    if (!move.restore.skips_jump)
      restored.min_offset = min_offset_after(*source, move.now_ms - move.image.time_ms);
    changes.commands.emplace_back(restored.change(move.catalog, target->id));
    std::vector<Offset> ends(source->partitions.size());
    std::ranges::transform(source->partitions, ends.begin(), &store::PartitionPoint::end);
    changes.add_all(plan_restored_ends(target->id, ends));
  }
}

Offset min_offset_after(const store::TopicPoint& topic, int64_t age_ms) {
  constexpr uint64_t kOffsetsPerMs = 1000;
  constexpr int64_t kMaxAgeMs = 400 * int64_t{86'400'000};  // the seals then take about 1 MiB
  Offset highest = topic.min_offset;
  for (const store::PartitionPoint& partition : topic.partitions)
    highest = std::max(highest, partition.end);
  return highest.plus(2 * kLossMarkerOffsets +
                      kOffsetsPerMs *
                          static_cast<uint64_t>(std::clamp<int64_t>(age_ms, 0, kMaxAgeMs)));
}

}  // namespace strandlog::broker
