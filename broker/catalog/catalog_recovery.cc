// Catalog: the transitions of forced recoveries and restores.
#include <algorithm>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {
namespace {

using RecoveryStep = wire::PartitionRecovery::Step;

bool names_config(const wire::catalog::AlterTopic& command, const std::string& config) {
  return command.set.contains(config) || std::ranges::count(command.unset, config) > 0;
}

}  // namespace

std::vector<std::vector<wire::CatalogReplica>> CatalogPartition::possible_voters() const {
  std::vector<wire::CatalogReplica> after = copies_made();
  if (after.size() == replicas.size()) return {replicas};
  std::erase_if(after, [this](const auto& one) { return one.uid == move->from; });
  return {replicas, after};
}

// Markers of earlier releases were applied below the feature level, so they keep their meaning.
void Catalog::lose(Index index, wire::ArchiveUse archive,
                   std::optional<wire::ForcedRecovery> forced) {
  forced_ = std::move(forced);
  shared_version_ = serving_version_ = index;
  constexpr uint64_t kManyCommands = 1'000'000'000;
  applied_ = index;
  next_uid_ = next_uid_.plus(kNumbersSkippedAtLoss);
  next_creation_ += kNumbersSkippedAtLoss;
  if (feature_level_ < kLevelStateImage) return;
  subscription_base_ += kManyCommands;
  begin_recovery(kCatalogPartition, own_, archive);
  for (auto* topics : {&topics_, &deleted_topics_}) {
    for (auto& [id, topic] : *topics) {
      if (is_internal_topic(topic.name)) continue;
      for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
        CatalogPartition& partition = topic.partitions[number];
        if (partition.recovery.step != RecoveryStep::kHeld)
          begin_recovery({id, number}, partition, archive);
      }
    }
  }
}

void Catalog::begin_recovery(const wire::TopicPartition& where, CatalogPartition& partition,
                             wire::ArchiveUse archive) {
  if (feature_level_ < kLevelStateImage) return;
  partition.recovery = {RecoveryStep::kPending, archive, 0, partition.recovery.ended_ms};
  note_recovery(where, partition);
}

void Catalog::note_recovery(const wire::TopicPartition& where, const CatalogPartition& partition) {
  changes_.partitions.insert(where);
  if (partition.recovery.step == RecoveryStep::kNone || is_deleted(where.topic)) {
    recovering_.erase(where);
  } else {
    recovering_.insert(where);
  }
}

// Either limit may be the outdated one. While the catalog itself is being recovered, the change
// comes from a restore point.
void Catalog::release_retention(CatalogTopic& topic, const wire::catalog::AlterTopic& command) {
  const bool is_confirmed =
      names_config(command, kRetentionMs) && names_config(command, kRetentionBytes);
  if (!is_confirmed || awaits_recovery()) return;
  for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
    CatalogPartition& partition = topic.partitions[number];
    if (partition.recovery.step == RecoveryStep::kNone) continue;
    partition.recovery = {};
    note_recovery({topic.id, number}, partition);
  }
}

bool Catalog::knows(const wire::TopicPartition& where, Uid uid) const {
  const CatalogPartition* partition = stored_partition(where);
  return (partition != nullptr && partition->find(uid) != nullptr) || is_doomed(where.topic, uid);
}

void Catalog::apply_one(const wire::RestoreState& command) {
  for (const auto& [where, uid, broker] : command.discards) {
    if (!where.topic.is_nil() && has_forgotten(where, uid) && brokers_.contains(broker))
      doom(where.topic, {uid, broker, brokers_.at(broker).address.store});
  }
  if (command.forced)
    forced_ =
        command.forced->step == wire::ForcedRecovery::Step::kNone ? std::nullopt : command.forced;
  for (const wire::RestoreState::Topic& item : command.topics) {
    const auto found = topics_.find(item.topic);
    if (found == topics_.end()) continue;
    CatalogTopic& topic = found->second;
    if (item.wanted_replicas != 0) topic.wanted_replicas = item.wanted_replicas;
    topic.epoch_base = std::max(topic.epoch_base, item.epoch_base);
    for (const wire::FormerSubscription& former : item.former) {
      if (std::ranges::count(topic.former, former) == 0) topic.former.push_back(former);
    }
    changes_.topics.insert(item.topic);
  }
  for (const auto& [where, recovery] : command.partitions) {
    CatalogPartition* partition = find(where);
    // An operator has confirmed the retention since the controller's check.
    if (partition == nullptr ||
        (recovery.step == RecoveryStep::kHeld && !recovering_.contains(where)))
      continue;
    partition->recovery = recovery;
    note_recovery(where, *partition);
  }
}

}  // namespace strandlog::broker
