// What the catalog knows about a topic's index of keys, and the rules for its configs.
#pragma once

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

constexpr const char* kKeyIndex = "key.index";
constexpr const char* kKeyPartitioner = "key.partitioner";
constexpr const char* kKeyExpiryAllowed = "key.expiry.allowed";
constexpr const char* kMessageIdWindowMs = "message.id.window.ms";

bool has_key_index(const SettingMap& settings);
wire::Partitioner key_partitioner_of(const SettingMap& settings);
wire::KeyPlacement key_placement_of(const CatalogTopic& topic);
int64_t message_id_window_ms(const CatalogTopic& topic);

/// When any of this changes, every partition is checked again. A link and a restore store keys that
/// no leader has checked, so their ends count too.
struct KeyBasis {
  std::optional<wire::KeyPlacement> placement;
  bool is_copied = false;
  bool operator==(const KeyBasis&) const = default;

  static KeyBasis of(const CatalogTopic& topic);
};

/// For the catalog's command at `index`. `is_new`: the topic has no records yet.
void begin_key_checks(CatalogTopic& topic, Index index, bool is_new);
/// Whether the report would change the catalog.
bool is_news(const Catalog& catalog, const wire::ReportKeyChecks::Item& report);

/// kUnsupported, for a request that needs the index.
Error no_key_index(const std::string& topic);
/// kBusy until every partition is checked, and kInvalidArgument if one has a misplaced key.
Result<void> check_keys_are_placed(const CatalogTopic& topic);
/// For the own settings that a topic of this name is about to have.
Result<void> check_key_configs(const Catalog& catalog, const std::string& topic,
                               const SettingMap& settings);
/// kConflict while a queue needs the topic's index.
Result<void> check_may_drop_index(const Catalog& catalog, const CatalogTopic& topic);
/// For the topic that a queue is about to name as its dead-letter topic.
Result<void> check_takes_dead_letters(const CatalogTopic* topic);

}  // namespace strandlog::broker
