// The catalog's state of backups and restores, as rows of DynamicConfigs.
#pragma once

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

/// A topic has this config while it is being restored. Only brokers can change it.
constexpr const char* kRestoreId = "restore.id";

/// kCorruption if a row about backups is malformed.
Result<void> check_backup_rows(const Catalog& catalog);

inline const OtherArchives& other_archives(const Catalog& catalog) {
  return catalog.configs().tables().other_archives;
}
/// Without a root, these two remove the archive.
wire::ChangeConfigs plan_pinned_archive(const std::string& id, std::optional<std::string> root);
wire::ChangeConfigs plan_adopted_archive(const std::string& id, std::optional<std::string> root);
wire::ChangeConfigs plan_archive_successor(const std::string& id, std::string successor);
wire::ChangeConfigs plan_restore_locations(const std::set<std::string>& urls,
                                           const std::string& restore_id);

bool is_cluster_being_restored(const Catalog& catalog);
bool is_being_restored(const CatalogTopic& topic);
bool is_being_restored_by(const CatalogTopic& topic, const RestoreRow& restore);
bool is_archived(const CatalogTopic& topic);

/// Added to the upper half of producer IDs, so that a restored cluster repeats none of its source.
uint64_t producer_range_of(const Catalog& catalog);
wire::ChangeConfigs plan_producer_range(uint64_t range);

/// kCorruption if the topic's RestoredTopic is malformed. It then takes no records, and none
/// expire.
Result<void> check_restored_topic(const Catalog& catalog, const TopicId& topic);

/// Records the end offsets of a restored topic's partitions, where their jumps begin.
std::vector<wire::ChangeConfigs> plan_restored_ends(const TopicId& topic,
                                                    const std::vector<Offset>& ends);
/// Nothing if the topic was not restored, or the partition was added later.
std::optional<Offset> restored_end(const Catalog& catalog, const TopicId& topic,
                                   uint32_t partition);

/// Records what a link had copied into a topic when it ended (`digest_of_ends`). A restore omits
/// it.
wire::ChangeConfigs plan_copied_digest(const Catalog& catalog, const TopicId& topic,
                                       std::string digest);
/// Empty if there is none.
std::string copied_digest(const Catalog& catalog, const TopicId& topic);

/// Records which configs a link has set only because the source had another default, as
/// "NAME=VALUE;" for each.
wire::ChangeConfigs plan_inherited_configs(const Catalog& catalog, const TopicId& topic,
                                           std::string configs);
std::string inherited_configs(const Catalog& catalog, const TopicId& topic);

/// A hold without partitions is removed.
wire::ChangeConfigs plan_unread_hold(const Catalog& catalog, const TopicId& topic,
                                     const UnreadHold& hold);
/// Null if there is none. Valid until the catalog changes.
const UnreadHold* unread_hold(const Catalog& catalog, const TopicId& topic);

inline bool is_expiry_paused(const Catalog& catalog, const TopicId& topic, int64_t now_ms) {
  return RestoredTopic::of(catalog, topic).expiry_paused_until_ms > now_ms ||
         !check_restored_topic(catalog, topic).ok();
}

}  // namespace strandlog::broker
