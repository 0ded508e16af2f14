#include "broker/catalog/backup_rows.h"

namespace strandlog::broker {
namespace {

wire::ConfigEntity backup_entity(std::string name) {
  return {wire::ConfigEntity::Kind::kBackup, std::move(name)};
}

wire::ConfigEntity restored_entity(const TopicId& topic) {
  return backup_entity("topics-" + std::to_string(StateTables::restored_row_of(topic)));
}

constexpr size_t kEndsPerList = StateTables::kEndsPerList;

// The key of the list that has this partition's restored end.
std::string ends_key(const TopicId& topic, size_t partition) {
  const size_t list = partition / kEndsPerList;
  return topic.text() + ".ends" + (list == 0 ? "" : std::to_string(list));
}

const StateTables::RestoredRow& restored_row(const Catalog& catalog, const TopicId& topic) {
  return catalog.configs().tables().restored[StateTables::restored_row_of(topic)];
}

wire::ChangeConfigs change_archive_key(const char* row, const std::string& id,
                                       std::optional<std::string> value) {
  if (!value) return {backup_entity(row), {}, {id}};
  return {backup_entity(row), {{id, std::move(*value)}}};
}

// Sets one key of a topic, and drops the row's keys of purged topics.
wire::ChangeConfigs change_topic_key(const Catalog& catalog, const TopicId& topic,
                                     const char* suffix, std::string value) {
  constexpr size_t kMaxDroppedKeys = 100;
  wire::ChangeConfigs change{restored_entity(topic), {{topic.text() + suffix, std::move(value)}}};
  for (const auto& [key, stored] : catalog.configs().of(change.entity)) {
    const auto owner = StateTables::topic_of_key(key);
    if (change.unset.size() < kMaxDroppedKeys &&
        (!owner || catalog.stored_topic(*owner) == nullptr))
      change.unset.push_back(key);
  }
  return change;
}

}  // namespace

ArchiveRow ArchiveRow::of(const Catalog& catalog) { return catalog.configs().tables().archive; }

wire::ChangeConfigs ArchiveRow::change() const {
  return {backup_entity("archive"),
          {{"id", id},
           {"claim", std::to_string(claim)},
           {"token", token},
           {"resyncs", std::to_string(resyncs)},
           {"point", std::to_string(point)},
           {"point.ms", std::to_string(point_ms)},
           {"url", url},
           {"confirmed", std::to_string(confirmed)},
           {"origin", origin},
           {"first.pack", std::to_string(first_pack)},
           {"steady.ms", std::to_string(steady_ms)},
           {"old", old},
           {"sources", sources}}};
}

RestoreRow RestoreRow::of(const Catalog& catalog) { return catalog.configs().tables().restore; }

wire::ChangeConfigs RestoreRow::change() const {
  return {backup_entity("restore"),
          {{"phase", std::to_string(static_cast<int>(phase))},
           {"id", id},
           {"point", point},
           {"topic", topic},
           {"as", new_name},
           {"at.ms", std::to_string(at_ms)},
           {"omitted", omitted},
           {"warnings", warnings},
           {"skips.jump", skips_jump ? "1" : "0"},
           {"offsets", restores_offsets ? "1" : "0"}}};
}

Result<void> check_backup_rows(const Catalog& catalog) {
  return catalog.configs().tables().check(wire::ConfigEntity::Kind::kBackup);
}

wire::ChangeConfigs plan_pinned_archive(const std::string& id, std::optional<std::string> root) {
  return change_archive_key("pinned", id, std::move(root));
}

wire::ChangeConfigs plan_adopted_archive(const std::string& id, std::optional<std::string> root) {
  return change_archive_key("adopted", id, std::move(root));
}

wire::ChangeConfigs plan_archive_successor(const std::string& id, std::string successor) {
  return change_archive_key("successors", id, std::move(successor));
}

wire::ChangeConfigs plan_restore_locations(const std::set<std::string>& urls,
                                           const std::string& restore_id) {
  wire::ChangeConfigs change{backup_entity("locations")};
  for (const std::string& url : urls) change.set[url] = restore_id;
  return change;
}

bool is_cluster_being_restored(const Catalog& catalog) {
  const RestoreRow& restore = catalog.configs().tables().restore;
  return restore.is_running() && restore.topic.empty();
}

bool is_being_restored(const CatalogTopic& topic) {
  return !topic.settings.empty() && topic.settings.contains(kRestoreId);
}

bool is_being_restored_by(const CatalogTopic& topic, const RestoreRow& restore) {
  return is_being_restored(topic) && topic.settings.at(kRestoreId) == restore.id;
}

bool is_archived(const CatalogTopic& topic) {
  const auto enabled = topic.settings.find("archive.enable");
  return !is_internal_topic(topic.name) && !is_being_restored(topic) &&
         (enabled == topic.settings.end() || enabled->second != "false");
}

uint64_t producer_range_of(const Catalog& catalog) {
  return catalog.configs().tables().producer_range;
}

wire::ChangeConfigs plan_producer_range(uint64_t range) {
  return {backup_entity("producers"), {{"range", std::to_string(range)}}};
}

RestoredTopic RestoredTopic::of(const Catalog& catalog, const TopicId& topic) {
  const auto& topics = restored_row(catalog, topic).topics;
  const auto found = topics.find(topic);
  return found == topics.end() ? RestoredTopic{} : found->second;
}

Result<void> check_restored_topic(const Catalog& catalog, const TopicId& topic) {
  const auto& errors = catalog.configs().tables().errors;
  if (errors.empty() || restored_row(catalog, topic).topics.contains(topic) ||
      !catalog.configs().of(restored_entity(topic)).contains(topic.text()))
    return {};
  return check_backup_rows(catalog);
}

wire::ChangeConfigs RestoredTopic::change(const Catalog& catalog, const TopicId& topic) const {
  return change_topic_key(
      catalog, topic, "",
      std::to_string(expiry_paused_until_ms) + "," + std::to_string(min_offset.value));
}

wire::ChangeConfigs plan_copied_digest(const Catalog& catalog, const TopicId& topic,
                                       std::string digest) {
  return change_topic_key(catalog, topic, ".copied", std::move(digest));
}

std::string copied_digest(const Catalog& catalog, const TopicId& topic) {
  const auto& digests = restored_row(catalog, topic).copied_digests;
  const auto found = digests.find(topic);
  return found == digests.end() ? "" : found->second;
}

wire::ChangeConfigs plan_inherited_configs(const Catalog& catalog, const TopicId& topic,
                                           std::string configs) {
  return change_topic_key(catalog, topic, ".inherited", std::move(configs));
}

std::string inherited_configs(const Catalog& catalog, const TopicId& topic) {
  const auto& all = restored_row(catalog, topic).inherited_configs;
  return all.contains(topic) ? all.at(topic) : "";
}

wire::ChangeConfigs plan_unread_hold(const Catalog& catalog, const TopicId& topic,
                                     const UnreadHold& hold) {
  if (hold.ends.empty()) return {restored_entity(topic), {}, {topic.text() + ".unread"}};
  std::string text = std::to_string(hold.since_ms);
  for (const auto& [partition, end] : hold.ends)
    text += "," + std::to_string(partition) + "," + std::to_string(end.value);
  return change_topic_key(catalog, topic, ".unread", std::move(text));
}

const UnreadHold* unread_hold(const Catalog& catalog, const TopicId& topic) {
  const auto& all = restored_row(catalog, topic).unread_holds;
  const auto found = all.find(topic);
  return found == all.end() ? nullptr : &found->second;
}

std::vector<wire::ChangeConfigs> plan_restored_ends(const TopicId& topic,
                                                    const std::vector<Offset>& ends) {
  std::vector<wire::ChangeConfigs> changes;
  for (size_t first = 0; first < ends.size(); first += kEndsPerList) {
    std::string text;
    for (size_t i = first; i < std::min(ends.size(), first + kEndsPerList); ++i)
      text += std::to_string(ends[i].value) + ",";
    changes.push_back({restored_entity(topic), {{ends_key(topic, first), std::move(text)}}});
  }
  return changes;
}

std::optional<Offset> restored_end(const Catalog& catalog, const TopicId& topic,
                                   uint32_t partition) {
  const auto& lists = restored_row(catalog, topic).ends;
  const auto list = lists.find({topic, partition / kEndsPerList});
  if (list == lists.end() || partition % kEndsPerList >= list->second.size()) return std::nullopt;
  return list->second[partition % kEndsPerList];
}

}  // namespace strandlog::broker
