#include "broker/state/recovery_plan.h"

#include <algorithm>

#include "base/quantity_text.h"
#include "broker/catalog/link_rows.h"
#include "broker/state/offset_state.h"
#include "broker/state/queue_state.h"
#include "broker/state/retention_check.h"
#include "broker/state/state_kinds.h"
#include "broker/state/topic_state.h"

namespace strandlog::broker {
namespace {

using PlanRanges = std::vector<wire::PlanEffect::Range>;

std::string ranges_text(const PlanRanges& ranges) {
  constexpr size_t kMaxNamed = 3;
  std::string text;
  for (const auto& range : std::span(ranges).first(std::min(ranges.size(), kMaxNamed))) {
    text += (text.empty() ? "" : ", ") + range.topic + "/" + std::to_string(range.partition) +
            " from offset " + std::to_string(range.begin.value) + " to " +
            std::to_string(range.end.value - 1);
  }
  if (ranges.size() > kMaxNamed)
    text += " and " + counted(ranges.size() - kMaxNamed, "more partition");
  return text;
}

class RecoveryEffects {
 public:
  RecoveryEffects(const Catalog& catalog, const BrokerConfig& config, int64_t now_ms,
                  const RecoveryFacts& facts)
      : catalog_(catalog), config_(config), now_ms_(now_ms), facts_(facts) {
    for (const auto& [id, topic] : catalog.topics()) topics_[id] = &topic;
    if (facts.image == nullptr) return;
    for (const store::TopicPoint& topic : facts.image->topics) {
      if (topic.state == store::TopicPoint::State::kHidden) continue;
      archived_[topic.id] = &topic;
      if (facts.takes_catalog && catalog.is_deleted(topic.id))
        topics_[topic.id] = catalog.stored_topic(topic.id);
    }
    archived_offsets_ = offsets_in_same_logs(*facts.image, catalog);
  }

  wire::BackupAnswer::Plan plan() {
    const bool is_exact = stands_at_point();
    if (facts_.takes_catalog)
      plan_.effects =
          effects_of({Move::kForcedRecovery, *facts_.image, catalog_, config_, now_ms_});
    if (is_lost(kCatalogPartition)) {
      name_retention();
      name_stale_catalog();
    }
    name_open_transactions();
    name_lost_topics();
    name_unknown_replicas();
    if (!is_exact) {
      for (const auto& [group, items] : facts_.offsets) name_group(group, items);
      for (const std::string& group : facts_.unstable_groups) {
        if (loses_records_)
          plan_.note(effects::kMissing, "group", group,
                     "its last transaction may commit its offsets without all of its output");
      }
      name_queues();
    }
    if (loses_groups_) {
      plan_.note(
          effects::kStale, "group", "",
          "commits after " + since() + " may be lost, and transactional producers must restart");
    }
    limit_effects(plan_.effects);
    return {.is_exact = is_exact, .effects = std::move(plan_.effects)};
  }

 private:
  const LogFacts& log_of(const wire::TopicPartition& where) const {
    static const LogFacts kUnknown{true};
    const auto found = facts_.logs.find(where);
    return found == facts_.logs.end() ? kUnknown : found->second;
  }
  bool is_lost(const wire::TopicPartition& where) const { return log_of(where).is_lost; }

  /// Null unless the restore point has that log.
  const store::PartitionPoint* point_of(const wire::TopicPartition& where) const {
    const auto found = archived_.find(where.topic);
    if (found == archived_.end() || found->second->state != store::TopicPoint::State::kArchived ||
        !is_same_log(catalog_, *found->second, where.partition))
      return nullptr;
    return &found->second->partitions[where.partition];
  }

  /// The replica's entries after the restore point count only if it has all before them.
  const wire::ReplicaSurvey* kept_replica(const wire::TopicPartition& where) const {
    const auto& replica = log_of(where).replica;
    const store::PartitionPoint* point = point_of(where);
    if (!replica || (point != nullptr && LogEnd{replica->term, replica->last} < point->commit))
      return nullptr;
    return &*replica;
  }

  Offset end_of(const wire::TopicPartition& where) const {
    const store::PartitionPoint* point = point_of(where);
    const wire::ReplicaSurvey* replica = kept_replica(where);
    return std::max({point != nullptr ? point->end : Offset{},
                     replica != nullptr ? replica->end : Offset{}, log_of(where).uploaded_end});
  }

  bool has_later_jobs(const wire::TopicPartition& where) const {
    const store::PartitionPoint* point = point_of(where);
    const wire::ReplicaSurvey* replica = kept_replica(where);
    if (point != nullptr && !point->subscriptions.empty() &&
        log_of(where).uploaded_last > point->commit.last)
      return true;
    if (replica == nullptr) return false;
    if (point == nullptr) return replica->last_queue_entry != Index{};
    return replica->last_queue_entry >
           (point->subscriptions.empty() ? point->commit.last : point->queues_to);
  }

  template <class Visit>
  void for_each_partition(const CatalogTopic& topic, Visit visit) const {
    for (uint32_t i = 0; i < topic.partitions.size(); ++i) visit(wire::TopicPartition{topic.id, i});
  }

  bool stands_at_point() {
    bool stands = facts_.image != nullptr && !facts_.has_old && facts_.unstable_groups.empty();
    for (const auto& entry : topics_) {
      const TopicId& id = entry.first;
      const CatalogTopic& topic = *entry.second;
      const bool is_internal = is_internal_topic(topic.name);
      for_each_partition(topic, [&](const wire::TopicPartition& where) {
        (is_internal ? loses_groups_ : loses_records_) |= is_lost(where);
        // The plan names a topic that was deleted before the restore point.
        if (is_internal || (facts_.takes_catalog && !archived_.contains(id))) return;
        const store::PartitionPoint* point = point_of(where);
        if (point == nullptr) {
          stands &= end_of(where) == Offset{} && !(is_lost(where) && archived_.contains(id));
        } else {
          stands &= end_of(where) == point->end && !has_later_jobs(where);
        }
      });
    }
    // The catalog may have lost the creation of __groups.
    loses_groups_ |=
        is_lost(kCatalogPartition) && catalog_.topic_named(wire::kGroupsTopic) == nullptr;
    for (const auto& [id, topic] : archived_) {
      if (!facts_.takes_catalog) break;
      for (uint32_t i = 0; i < topic->partitions.size(); ++i) {
        if (is_same_log(catalog_, *topic, i)) continue;
        stands = false;
        loses_records_ = true;
      }
    }
    GroupOffsets offsets = facts_.offsets;
    for (auto& [group, items] : offsets)
      std::erase_if(items,
                    [this](const auto& one) { return !catalog_.stored_partition(one.first); });
    return stands && plan_offset_changes(archived_offsets_, offsets).empty();
  }

  std::string since() const {
    return facts_.image != nullptr ? utc_text(facts_.image->time_ms / 1000)
                                   : "the end of the surviving replica";
  }

  const DynamicConfigs& configs() const {
    return facts_.takes_catalog ? facts_.image->configs : catalog_.configs();
  }

  const LinkTables& link_tables() const {
    const bool takes_links = facts_.takes_catalog && facts_.image->is_complete;
    return takes_links ? facts_.image->links : catalog_.links();
  }

  /// The link that copies it after the recovery. The survivor may have missed a promotion.
  const LinkRow* remaining_link_of(const CatalogTopic& topic) const {
    const LinkRow* link = copying_link_of(catalog_, topic);
    if (link == nullptr) return nullptr;
    const LinkTables& tables = link_tables();
    const auto row = tables.rows.find(link->name);
    const bool is_promoted = tables.progress_of(link->name).topics.contains(topic.name);
    const bool copies =
        row != tables.rows.end() && row->second.id == link->id && row->second.is_copying();
    return copies && !is_promoted ? link : nullptr;
  }

  /// The log as it will be once the archive's records are in it.
  wire::ReplicaSurvey recovered_log(const wire::TopicPartition& where) const {
    wire::ReplicaSurvey log = log_of(where).replica.value_or(wire::ReplicaSurvey{});
    const store::PartitionPoint* point = point_of(where);
    if (point != nullptr && kept_replica(where) == nullptr) {
      log.bytes = point->bytes;
      log.checked_bytes = 0;
      if (log.oldest_ms == 0 && point->end > point->start_offset)
        log.oldest_ms = facts_.image->time_ms;
    }
    log.bytes += log_of(where).uploaded_bytes;
    return log;
  }

  // The restore point shows that its own records were subject to compaction.
  void name_compaction(const CatalogTopic& topic) {
    bool has_later_records = false;
    for_each_partition(topic, [&](const wire::TopicPartition& where) {
      const store::PartitionPoint* point = point_of(where);
      has_later_records |= end_of(where) > (point != nullptr ? point->end : Offset{});
    });
    if (has_later_records)
      plan_.note(
          effects::kDeleted, "topic", topic.name,
          "cleanup.policy=compact applies, and deletes the records that later ones supersede");
  }

  void name_retention() {
    for (const auto& entry : topics_) {
      const TopicId& id = entry.first;
      const CatalogTopic& topic = *entry.second;
      if (is_internal_topic(topic.name)) continue;
      const bool takes_configs = facts_.takes_catalog && archived_.contains(id);
      SettingMap settings = takes_configs ? archived_.at(id)->settings : topic.settings;
      if (is_linked(topic)) settings[kLinkId] = topic.settings.at(kLinkId);
      const auto check =
          RetentionCheck::of(id, settings, configs(), link_tables(), config_, now_ms_);
      std::string limit;
      bool is_held = false;
      for_each_partition(topic, [&](const wire::TopicPartition& where) {
        wire::ReplicaSurvey log = recovered_log(where);
        if (limit.empty()) limit = check.deleting_config(log, now_ms_);
        // A promise to hold must not rest on an estimate: the first upload may overlap, or be
        // small.
        log.bytes -=
            std::min<uint64_t>(log_of(where).uploaded_bytes, 2 * config_.archive.object_bytes);
        is_held |= check.was_exceeded(log);
      });
      if (check.policy.compacts && is_held) {
        plan_.note(effects::kHeld, "topic", topic.name,
                   "it was not being compacted before the loss, so cleanup.policy=compact may be "
                   "outdated: nothing is deleted until you set both retention.ms and "
                   "retention.bytes with `strandlog topic set`");
        continue;
      }
      if (check.policy.compacts) name_compaction(topic);
      if (limit.empty()) continue;
      if (is_held) {
        plan_.note(effects::kHeld, "topic", topic.name,
                   "it exceeded " + limit +
                       " before the loss, so that config may be outdated: nothing expires until "
                       "you set both retention.ms and retention.bytes with `strandlog topic set`");
      } else {
        plan_.note(effects::kDeleted, "topic", topic.name,
                   limit + " applies, and can delete its oldest records at once");
      }
    }
  }

  void name_stale_catalog() {
    plan_.note(effects::kStale, "cluster", "",
               "changes to topics, configs and queues after " + since() + " may be lost");
    if (facts_.takes_catalog)
      plan_.note(
          effects::kChanged, "archive", facts_.image->archive,
          "the cluster leaves it for a new one, so nothing in it expires until you adopt it");
    if (config_.security.is_on())
      plan_.note(effects::kStale, "access", "",
                 "users, passwords, keys and ACLs that were revoked after " + since() +
                     " may return: revoke them again");
    for (const auto& [name, link] : link_tables().rows) {
      if (link.is_copying() && find_link(catalog_, name) != nullptr)
        plan_.note(effects::kStale, "link", name,
                   "it copies again, even if it has ended since, and stops for topics that differ "
                   "from their source");
    }
  }

  void name_lost_topics() {
    for (const auto& [id, topic] : topics_) {
      bool has_lost = false;
      for_each_partition(*topic,
                         [&](const wire::TopicPartition& where) { has_lost |= is_lost(where); });
      if (!has_lost || is_internal_topic(topic->name)) continue;
      if (const LinkRow* link = remaining_link_of(*topic))
        plan_.note(effects::kChanged, "topic", topic->name,
                   "link " + link->name +
                       " cannot go on copying it, because its offsets jump: save any records that "
                       "the source lacks, and delete it to have it copied again");
      const auto archived = archived_.find(id);
      if (archived != archived_.end() &&
          archived->second->state != store::TopicPoint::State::kArchived)
        plan_.note(effects::kLost, "topic", topic->name,
                   "it is not archived, so it keeps only the records of its surviving replicas");
    }
  }

  void name_unknown_replicas() {
    for (const wire::StoredReplica& one : facts_.unknown_replicas) {
      const std::string records = one.end > one.start
                                      ? "offsets " + std::to_string(one.start.value) + " to " +
                                            std::to_string(one.end.value - 1)
                                      : "no records";
      plan_.note(effects::kUnused, "topic", one.topic_name,
                 name_of(one.replica.broker) + " has a replica of partition " +
                     std::to_string(one.where.partition) + " with " + records +
                     ", which the catalog does not know: it is kept, and `strandlog log cat` "
                     "exports it");
    }
  }

  void name_open_transactions() {
    for (const auto& entry : topics_) {
      const CatalogTopic& topic = *entry.second;
      size_t count = 0;
      for_each_partition(topic, [&](const wire::TopicPartition& where) {
        const wire::ReplicaSurvey* replica = kept_replica(where);
        if (replica != nullptr && (is_lost(where) || loses_groups_))
          count = std::max<size_t>(count, replica->open_transactions);
      });
      if (count > 0)
        plan_.note(effects::kAborted, "topic", topic.name,
                   "it has at least " + counted(count, "open transaction") +
                       ", which may be aborted although the commit was acknowledged");
    }
  }

  bool is_coordinator_lost(const std::string& group) const {
    const CatalogTopic* groups = catalog_.topic_named(wire::kGroupsTopic);
    return groups == nullptr ||
           is_lost({groups->id, wire::partition_of_group(
                                    group, static_cast<uint32_t>(groups->partitions.size()))});
  }

  void name_group(const std::string& group,
                  const std::map<wire::TopicPartition, wire::CommittedOffset>& items) {
    std::set<TopicId> topics;
    for (const auto& [where, item] : items) topics.insert(where.topic);
    PlanRanges unread, later;
    for (const TopicId& id : topics) {
      const CatalogTopic* topic = catalog_.topic(id);
      if (topic == nullptr) continue;
      for_each_partition(*topic, [&](const wire::TopicPartition& where) {
        const auto& replica = log_of(where).replica;
        const Offset start = replica ? replica->start : Offset{};
        const Offset offset = items.contains(where) ? items.at(where).offset : start;
        const wire::CommittedOffset* archived = find_offset(archived_offsets_, group, where);
        const Offset at_point = archived != nullptr ? archived->offset : start;
        if (offset < end_of(where))
          unread.push_back({topic->name, where.partition, offset, end_of(where)});
        if (at_point < offset) later.push_back({topic->name, where.partition, at_point, offset});
      });
    }
    if (!unread.empty() && is_coordinator_lost(group))
      plan_.effects.push_back({effects::kRepeated, "group", group,
                               "it may process " + ranges_text(unread) + " a second time", unread});
    if (!later.empty() && loses_records_)
      plan_.effects.push_back({effects::kMissing, "group", group,
                               "what it wrote for " + ranges_text(later) +
                                   " may be missing; to process that again, set its offsets there",
                               later});
  }

  void name_queues() {
    std::map<std::string, std::set<std::string>> lost, later;
    for (const auto& [id, queues] : queues_by_topic(configs())) {
      const CatalogTopic* topic = catalog_.topic(id);
      if (topic == nullptr) continue;
      bool has_lost = false, has_later = false;
      for_each_partition(*topic, [&](const wire::TopicPartition& where) {
        has_lost |= is_lost(where);
        has_later |= has_later_jobs(where) && loses_records_;
      });
      for (const auto& [queue, subscription] : queues) {
        if (has_lost) lost[queue].insert(topic->name);
        if (has_later) later[queue].insert(topic->name);
      }
    }
    const auto names = [](const std::set<std::string>& topics) {
      return *topics.begin() +
             (topics.size() > 1 ? " and " + counted(topics.size() - 1, "more topic") : "");
    };
    for (const auto& [queue, topics] : lost)
      plan_.note(effects::kRepeated, "queue", queue,
                 "jobs in " + names(topics) + " that ended after " + since() + " may run again");
    for (const auto& [queue, topics] : later)
      plan_.note(effects::kMissing, "queue", queue,
                 "what jobs in " + names(topics) + " wrote after " + since() +
                     " may be missing, and so may their dead letters");
  }

  const Catalog& catalog_;
  const BrokerConfig& config_;
  const int64_t now_ms_;
  const RecoveryFacts& facts_;
  std::map<TopicId, const CatalogTopic*> topics_;  ///< also those that the recovery undeletes
  std::map<TopicId, const store::TopicPoint*> archived_;
  GroupOffsets archived_offsets_;
  bool loses_groups_ = false, loses_records_ = false;  ///< set by stands_at_point()
  StateChanges plan_;
};

}  // namespace

wire::BackupAnswer::Plan plan_recovery(const Catalog& catalog, const BrokerConfig& config,
                                       int64_t now_ms, const RecoveryFacts& facts) {
  return RecoveryEffects(catalog, config, now_ms, facts).plan();
}

}  // namespace strandlog::broker
