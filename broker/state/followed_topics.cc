#include "broker/state/followed_topics.h"

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

SettingMap topic_defaults(const StateMove& move) {
  SettingMap defaults = move.catalog.configs().with_defaults({}, move.config.id);
  for (const TopicConfig& row : topic_config_table::kRows) {
    defaults.try_emplace(std::string(row.name),
                         row.broker_fallback ? std::to_string(row.broker_fallback(move.config))
                                             : std::string(row.fallback));
  }
  return defaults;
}

// The way back from a failover deletes a topic to copy it again.
SettingMap choices_of_deleted_topic(const Catalog& catalog, const std::string& name) {
  const CatalogTopic* last = nullptr;
  for (const auto& [id, topic] : catalog.deleted_topics()) {
    if (topic.name == name && (last == nullptr || topic.deletion > last->deletion)) last = &topic;
  }
  SettingMap choices = last != nullptr ? last->settings : SettingMap();
  std::erase_if(choices, [](const auto& one) { return !is_local_choice(one.first); });
  return choices;
}

void follow_topic(const StateMove& move, const store::TopicPoint& source,
                  const SettingMap& defaults, StateChanges& changes) {
  SettingMap wanted = source.settings;
  std::string pinned;
  for (const auto& [name, value] : source.retention) {
    if (defaults.at(name) == value || !wanted.emplace(name, value).second) continue;
    pinned += inherited_entry(name, value);
    changes.note(
        effects::kDropped, "config",
        std::string(name).append("=").append(value).append(" (here " + defaults.at(name) + ")"),
        "the copies keep these defaults of the source, but new topics get this cluster's");
  }
  const auto partitions = static_cast<uint32_t>(source.partitions.size());
  const CatalogTopic* copy = move.catalog.topic_named(source.name);
  if (copy == nullptr) {
    wanted.merge(choices_of_deleted_topic(move.catalog, source.name));
    changes.commands.emplace_back(wire::CreateTopicRequest{
        source.name, partitions, move.link.row->replication, std::move(wanted)});
    return;
  }
  if (!is_linked_by(copy, *move.link.row)) return;
  wire::AlterTopicRequest request{source.name, wanted, {}};
  for (const auto& [name, value] : copy->settings) {
    if (!wanted.contains(name) && follows_source(name)) request.unset.push_back(name);
    if (wanted.contains(name) && wanted.at(name) == value) request.set.erase(name);
  }
  if (partitions > copy->partitions.size()) request.partitions = partitions;
  if (!request.set.empty() || !request.unset.empty() || request.partitions > 0)
    changes.commands.emplace_back(std::move(request));
  // A reversal must not take these for the topic's own.
  if (pinned != inherited_configs(move.catalog, copy->id))
    changes.commands.emplace_back(plan_inherited_configs(move.catalog, copy->id, pinned));
}

}  // namespace

void follow_topic_configs(const StateMove& move, StateChanges& changes) {
  const SettingMap defaults = topic_defaults(move);
  for (const store::TopicPoint* source : move.topics())
    follow_topic(move, *source, defaults, changes);
}

void follow_log_starts(const StateMove& move, StateChanges& changes) {
  constexpr size_t kStartsPerCommand = 5000;
  wire::SetLogStartRequest request;
  for (const store::TopicPoint* source : move.topics()) {
    const CatalogTopic* copy = move.target_of(*source);
    if (copy == nullptr || copying_link_of(move.catalog, *copy) == nullptr) continue;
    for (uint32_t i = 0; i < std::min(source->partitions.size(), copy->partitions.size()); ++i) {
      const Offset start = source->partitions[i].deleted_below;
      if (start > copy->partitions[i].deleted_below && request.items.size() < kStartsPerCommand)
        request.items.push_back({{copy->id, i}, start});
    }
  }
  if (!request.items.empty()) changes.commands.emplace_back(std::move(request));
}

}  // namespace strandlog::broker
