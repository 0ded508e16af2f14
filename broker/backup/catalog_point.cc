#include "broker/backup/catalog_point.h"

#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr size_t kAclsPerRequest = 500;
// The source's brokers may have started again after the restore point.
constexpr uint64_t kProducerRangeMargin = 1'000'000;

SettingMap retention_configs(const CatalogTopic& topic, const Catalog& catalog,
                             const BrokerConfig& config) {
  SettingMap configs{{"cleanup.policy", "delete"},
                     {kRetentionMs, std::to_string(config.retention_ms)},
                     {kRetentionBytes, std::to_string(config.retention_bytes)}};
  for (const auto& [name, value] : catalog.settings_of(topic, config.id)) {
    if (configs.contains(name)) configs[name] = value;
  }
  return configs;
}

std::vector<wire::ChangeAccess> access_changes_of(const AccessTables& access) {
  // Denials first, and logins last: nobody may have more rights in between.
  std::vector<security::Acl> acls(access.acls().begin(), access.acls().end());
  std::stable_partition(acls.begin(), acls.end(), [](const auto& acl) { return acl.is_deny; });
  std::vector<wire::ChangeAccess> changes;
  for (const security::Acl& acl : acls) {
    if (changes.empty() || changes.back().added_acls.size() == kAclsPerRequest)
      changes.emplace_back();
    changes.back().added_acls.push_back(acl);
  }
  for (const auto& [name, quota] : access.quotas()) changes.push_back({.quotas = {quota}});
  for (const auto& [name, user] : access.users())
    changes.push_back({.users = {{wire::UserChange::Action::kCreate, user}}});
  return changes;
}

}  // namespace

std::vector<store::TopicPoint> topic_points_of(const Catalog& catalog, const BrokerConfig& config) {
  using State = store::TopicPoint::State;
  std::map<std::string, std::vector<std::string>> queues_by_topic;
  for (const std::string& queue : queue_names(catalog)) {
    for (const std::string& topic : topics_of_queue(catalog, queue))
      queues_by_topic[topic].push_back(queue);
  }
  std::vector<store::TopicPoint> points;
  for (const auto* topics : {&catalog.topics(), &catalog.deleted_topics()}) {
    for (const auto& [id, topic] : *topics) {
      if (is_internal_topic(topic.name)) continue;
      State state = is_archived(topic) ? State::kArchived : State::kOptedOut;
      if (catalog.is_deleted(id) || is_being_restored(topic)) state = State::kHidden;
      points.push_back({id, topic.name, state, topic.partitions.front().copies, topic.settings,
                        retention_configs(topic, catalog, config)});
      std::erase_if(points.back().settings,
                    [](const auto& one) { return is_link_config(one.first); });
      const RestoredTopic restored = RestoredTopic::of(catalog, id);
      points.back().min_offset = restored.min_offset;
      points.back().expiry_paused_until_ms = restored.expiry_paused_until_ms;
      std::vector<Index> subscriptions;
      for (const std::string& queue : queues_by_topic[topic.name]) {
        if (const auto found = find_subscription(catalog, queue, id))
          subscriptions.push_back(found->id);
      }
      for (const CatalogPartition& one : topic.partitions)
        points.back().partitions.push_back(
            {.group = one.group, .creation = one.creation, .subscriptions = subscriptions});
    }
  }
  return points;
}

store::RestorePoint point_of(const Catalog& catalog) {
  store::RestorePoint point{catalog.founding()->cluster, catalog.next_creation(),
                            producer_range_of(catalog) + catalog.applied().value +
                                catalog.next_uid().value + kProducerRangeMargin};
  const ArchiveRow row = ArchiveRow::of(catalog);
  point.first_pack = row.first_pack;
  point.origin = row.origin;
  point.restored_from = other_archives(catalog).locations;
  const auto add = [&](wire::RequestBody body) {
    wire::Request request;
    request.body = std::move(body);
    point.requests.emplace_back(wire::encode(request).text());
  };
  for (wire::ChangeConfigs& change : restorable_configs(catalog)) add(std::move(change));
  for (wire::ChangeAccess& change : access_changes_of(catalog.access()))
    add(wire::AlterAccessRequest{std::move(change)});
  return point;
}

wire::CreateTopicRequest plan_restored_topic(const store::TopicPoint& topic,
                                             const RestoreRow& restore, const Catalog& catalog,
                                             const BrokerConfig& config) {
  const auto brokers = std::ranges::count_if(catalog.brokers(), [](const auto& one) {
    return one.second.wanted != wire::Wanted::kLeaving;
  });
  CatalogTopic restored{
      {}, restore.topic.empty() ? topic.name : restore.new_name, topic.settings, {}};
  SettingMap defaults = retention_configs(restored, catalog, config);
  for (const auto& [name, value] : topic.retention) {
    if (defaults[name] != value) restored.settings[name] = value;
  }
  std::erase_if(restored.settings,
                [](const auto& one) { return one.first.ends_with(".throttled.replicas"); });
  restored.settings[kRestoreId] = restore.id;
  return {restored.name, static_cast<uint32_t>(topic.partitions.size()),
          std::min(topic.replication, static_cast<uint32_t>(brokers)), restored.settings};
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

Result<std::string> with_offsets_past_jumps(
    std::string_view encoded, const Catalog& catalog,
    const std::map<wire::TopicPartition, store::PartitionPoint*>& partitions) {
  ASSIGN(wire::Request request, wire::decode_request(view_of(encoded)));
  auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&request.body);
  if (offsets == nullptr) return std::string(encoded);
  for (wire::CommittedOffset& one : offsets->commit.items) {
    const auto partition = partitions.find(one.where);
    if (partition == partitions.end()) continue;
    const Offset target =
        std::min(partition->second->end, RestoredTopic::of(catalog, one.where.topic).min_offset);
    if (one.offset >= target) continue;
    const auto jump = restored_end(catalog, one.where.topic, one.where.partition);
    if (jump && one.offset >= *jump) one.offset = target;
  }
  return std::string(wire::encode(request).text());
}

wire::RequestBody with_new_topics(wire::RequestBody request,
                                  const std::map<TopicId, TopicId>& new_ids) {
  if (auto* queue = std::get_if<wire::ChangeConfigs>(&request))
    return with_topic_ids(*queue, new_ids);
  auto& offsets = std::get<wire::CommitOffsetsRequest>(request).commit.items;
  std::erase_if(offsets, [&](const wire::CommittedOffset& one) {
    return !new_ids.contains(one.where.topic);
  });
  for (wire::CommittedOffset& one : offsets) {
    one.where.topic = new_ids.at(one.where.topic);
    one.leader_epoch = -1;  // the new log has other terms
  }
  return request;
}

}  // namespace strandlog::broker
