#include "broker/catalog/key_checks.h"

#include <algorithm>
#include <numeric>

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/feature_level.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"

namespace strandlog::broker {

bool has_key_index(const SettingMap& settings) {
  const auto found = settings.find(kKeyIndex);
  return found != settings.end() && found->second == "true";
}

wire::Partitioner key_partitioner_of(const SettingMap& settings) {
  const auto found = settings.find(kKeyPartitioner);
  return found == settings.end() ? wire::Partitioner::kMurmur2
                                 : wire::partitioner_named(found->second);
}

wire::KeyPlacement key_placement_of(const CatalogTopic& topic) {
  return {key_partitioner_of(topic.settings), static_cast<uint32_t>(topic.partitions.size())};
}

int64_t message_id_window_ms(const CatalogTopic& topic) {
  constexpr int64_t kDefaultWindowMs = 86'400'000;
  static const std::string kName = kMessageIdWindowMs;
  return setting_of(topic.settings, kName).value_or(kDefaultWindowMs);
}

KeyBasis KeyBasis::of(const CatalogTopic& topic) {
  if (!has_key_index(topic.settings)) return {};
  return {key_placement_of(topic), is_linked(topic) || is_being_restored(topic)};
}

void begin_key_checks(CatalogTopic& topic, Index index, bool is_new) {
  const KeyBasis basis = KeyBasis::of(topic);
  if (!basis.placement) return topic.keys.reset();
  topic.keys = wire::KeyChecks{index};
  if (is_new && !basis.is_copied) return;
  topic.keys->unchecked.resize(topic.partitions.size());
  std::iota(topic.keys->unchecked.begin(), topic.keys->unchecked.end(), 0U);
}

bool is_news(const Catalog& catalog, const wire::ReportKeyChecks::Item& report) {
  const CatalogTopic* topic = catalog.topic(report.where.topic);
  if (topic == nullptr || !topic->keys || topic->keys->since != report.since ||
      report.where.partition >= topic->partitions.size())
    return false;
  return std::ranges::binary_search(topic->keys->unchecked, report.where.partition) ||
         std::ranges::binary_search(topic->keys->misplaced, report.where.partition) !=
             report.has_misplaced;
}

void Catalog::apply_one(const wire::ReportKeyChecks& command) {
  for (const auto& report : command.items) {
    if (!is_news(*this, report)) continue;
    wire::KeyChecks& checks = topics_.at(report.where.topic).keys.value();
    const uint32_t partition = report.where.partition;
    std::erase(checks.unchecked, partition);
    std::erase(checks.misplaced, partition);
    if (report.has_misplaced)
      checks.misplaced.insert(std::ranges::lower_bound(checks.misplaced, partition), partition);
    changes_.topics.insert(report.where.topic);
  }
}

Error no_key_index(const std::string& topic) {
  return {Code::kUnsupported, wire::no_key_index_text(topic)};
}

Result<void> check_keys_are_placed(const CatalogTopic& topic) {
  if (!topic.keys) return no_key_index(topic.name);
  if (!topic.keys->misplaced.empty())
    return Error{Code::kInvalidArgument,
                 topic.name + "/" + std::to_string(topic.keys->misplaced.front()) +
                     " has keys that belong in another partition, so the topic refuses conditions "
                     "and lookups: set key.partitioner to that of its producers, or replay it into "
                     "a new topic with key.index=true"};
  if (topic.keys->unchecked.empty()) return {};
  return Error{Code::kBusy, "the keys of " + topic.name + "/" +
                                std::to_string(topic.keys->unchecked.front()) +
                                " are still being indexed: retry"};
}

Result<void> check_key_configs(const Catalog& catalog, const std::string& topic,
                               const SettingMap& settings) {
  if (!has_key_index(settings)) return {};
  TRY(require_feature_level(catalog, kLevelKeyIndex, "key.index"));
  for (const std::string& queue : queue_names(catalog)) {
    if (queue_rule_of(catalog, queue).dead_letter_topic == topic)
      return Error{Code::kInvalidArgument,
                   "key.index=true is not possible for the dead-letter "
                   "topic of queue \"" +
                       queue + "\""};
  }
  return {};
}

Result<void> check_may_drop_index(const Catalog& catalog, const CatalogTopic& topic) {
  for (const std::string& queue : queues_of_topic(catalog, topic.id)) {
    if (queue_rule_of(catalog, queue).replaces_by_key)
      return Error{Code::kConflict, "queue \"" + queue + "\" needs key.index=true: first remove " +
                                        wire::kQueueReplacesByKey + " from it"};
  }
  return {};
}

Result<void> check_takes_dead_letters(const CatalogTopic* topic) {
  if (topic == nullptr || !topic->keys) return {};
  return Error{Code::kInvalidArgument, "a dead-letter topic cannot have key.index=true"};
}

}  // namespace strandlog::broker
