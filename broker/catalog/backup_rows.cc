#include "broker/catalog/backup_rows.h"

#include "base/decimal.h"

namespace strandlog::broker {
namespace {

wire::ConfigEntity backup_entity(std::string name) {
  return {wire::ConfigEntity::Kind::kBackup, std::move(name)};
}

// Sixteen rows keep each one small.
wire::ConfigEntity restored_entity(const TopicId& topic) {
  return backup_entity("topics-" + std::to_string(topic.bytes[0] % 16));
}

constexpr size_t kEndsPerList = 2000;  // about 40 KiB at most

// The key of the list that has this partition's restored end.
std::string ends_key(const TopicId& topic, size_t partition) {
  const size_t list = partition / kEndsPerList;
  return topic.text() + ".ends" + (list == 0 ? "" : std::to_string(list));
}

struct RowReader {
  std::string text(const char* key) const {
    const auto found = row.find(key);
    return found == row.end() ? "" : found->second;
  }
  uint64_t number(const char* key) const { return parse_decimal<uint64_t>(text(key)).value_or(0); }
  const SettingMap& row;
};

}  // namespace

ArchiveRow ArchiveRow::of(const Catalog& catalog) {
  const RowReader row{catalog.configs().of(backup_entity("archive"))};
  return {row.text("id"),        row.number("claim"), row.text("token"),
          row.number("resyncs"), row.number("point"), static_cast<int64_t>(row.number("point.ms"))};
}

wire::ChangeConfigs ArchiveRow::change() const {
  return {backup_entity("archive"),
          {{"id", id},
           {"claim", std::to_string(claim)},
           {"token", token},
           {"resyncs", std::to_string(resyncs)},
           {"point", std::to_string(point)},
           {"point.ms", std::to_string(point_ms)}}};
}

RestoreRow RestoreRow::of(const Catalog& catalog) {
  const RowReader row{catalog.configs().of(backup_entity("restore"))};
  return {static_cast<Phase>(row.number("phase")),
          row.text("id"),
          row.text("point"),
          row.text("topic"),
          row.text("as"),
          static_cast<int64_t>(row.number("at.ms")),
          row.text("omitted")};
}

wire::ChangeConfigs RestoreRow::change() const {
  return {backup_entity("restore"),
          {{"phase", std::to_string(static_cast<int>(phase))},
           {"id", id},
           {"point", point},
           {"topic", topic},
           {"as", new_name},
           {"at.ms", std::to_string(at_ms)},
           {"omitted", omitted}}};
}

bool is_cluster_being_restored(const Catalog& catalog) {
  const RestoreRow restore = RestoreRow::of(catalog);
  return restore.is_running() && restore.topic.empty();
}

bool is_being_restored(const CatalogTopic& topic) { return topic.settings.contains(kRestoreId); }

bool is_archived(const CatalogTopic& topic) {
  return !is_internal_topic(topic.name) && !is_being_restored(topic) &&
         RowReader{topic.settings}.text("archive.enable") != "false";
}

uint64_t producer_range_of(const Catalog& catalog) {
  return RowReader{catalog.configs().of(backup_entity("producers"))}.number("range");
}

wire::ChangeConfigs plan_producer_range(uint64_t range) {
  return {backup_entity("producers"), {{"range", std::to_string(range)}}};
}

RestoredTopic RestoredTopic::of(const Catalog& catalog, const TopicId& topic) {
  const RowReader row{catalog.configs().of(restored_entity(topic))};
  if (row.row.empty()) return {};
  const std::string value = row.text(topic.text().c_str());
  const std::string_view numbers = value;
  const size_t comma = numbers.find(',');
  return {parse_decimal<int64_t>(numbers.substr(0, comma)).value_or(0),
          {parse_decimal<uint64_t>(numbers.substr(comma + 1)).value_or(0)}};
}

wire::ChangeConfigs RestoredTopic::change(const Catalog& catalog, const TopicId& topic) const {
  constexpr size_t kMaxDroppedTopics = 100;
  wire::ChangeConfigs change{restored_entity(topic),
                             {{topic.text(), std::to_string(expiry_paused_until_ms) + "," +
                                                 std::to_string(min_offset.value)}}};
  SettingMap purged = catalog.configs().of(change.entity);
  for (const auto* topics : {&catalog.topics(), &catalog.deleted_topics()}) {
    for (const auto& [id, other] : *topics) {
      purged.erase(id.text());
      for (size_t first = 0; first < other.partitions.size(); first += kEndsPerList)
        purged.erase(ends_key(id, first));
    }
  }
  for (const auto& [id, value] : purged) {
    if (change.unset.size() < kMaxDroppedTopics) change.unset.push_back(id);
  }
  return change;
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
  const SettingMap& row = catalog.configs().of(restored_entity(topic));
  const auto found = row.find(ends_key(topic, partition));
  if (found == row.end()) return std::nullopt;
  std::string_view rest = found->second;
  for (uint32_t i = 0; i < partition % kEndsPerList; ++i) {
    const size_t comma = rest.find(',');
    if (comma == std::string_view::npos) return std::nullopt;
    rest.remove_prefix(comma + 1);
  }
  const auto end = parse_decimal<uint64_t>(rest.substr(0, rest.find(',')));
  return end ? std::optional(Offset{*end}) : std::nullopt;
}

}  // namespace strandlog::broker
