#include "broker/view/topic_expiry.h"

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {
namespace {
constexpr wire::Lifetimes kKeepsAll{.retention_ms = -1, .retention_bytes = -1};
}  // namespace

ExpiryRule configured_retention(const SettingMap& settings, const wire::Lifetimes& defaults) {
  if (!cleanup_policy_of(settings).deletes) return {};
  return {retention_of(settings, kRetentionMs).value_or(defaults.retention_ms),
          retention_of(settings, kRetentionBytes).value_or(defaults.retention_bytes)};
}

void follow_topic_expiry(TrimGate& gate, const Catalog& catalog, const BrokerConfig& config,
                         const Turn& turn, const BrokerState& state) {
  gate.set_topic_rule([&catalog, &config, &turn, &state](const Replica& replica) {
    ExpiryRule rule;
    const CatalogTopic* topic = catalog.topic(replica.spec.topic);
    if (topic == nullptr) return rule;
    const UnreadHold* hold = unread_hold(catalog, topic->id);
    if (!is_linked(*topic) && (hold == nullptr || !hold->ends.contains(replica.spec.partition)))
      rule = configured_retention(catalog.settings_of(*topic, config.id),
                                  config.are_lifetimes_known ? config.lifetimes : kKeepsAll);
    rule.is_paused = is_expiry_paused(catalog, topic->id, turn.expiry_ms());
    if (const CatalogPartition* partition = catalog.partition({topic->id, replica.spec.partition});
        !state.is_registered || turn.now < state.replays_catalog_until ||
        (partition != nullptr && partition->recovery.step != wire::PartitionRecovery::Step::kNone))
      rule = {.is_paused = true};  // the configs may be outdated
    rule.is_frozen = is_linked(*topic) || is_being_restored(*topic);
    if (rule.ms < 0 || rule.is_paused || rule.is_frozen || !turn.clock.is_confirmed())
      rule.ages_below = {};
    return rule;
  });
}

}  // namespace strandlog::broker
