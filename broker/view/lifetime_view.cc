#include "broker/view/lifetime_view.h"

#include "broker/common/lifetimes.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

// A rolling upgrade should be able to wait for `health` between two brokers.
constexpr int64_t kUpgradeTakesMs = 900'000;

std::optional<wire::LifetimeReport> heard_lifetimes(const BrokerConfig& config,
                                                    const PeerHealth& health, BrokerId broker) {
  return broker == config.id ? config.own_lifetimes : health.lifetimes(broker);
}

}  // namespace

std::vector<wire::catalog::ReportLifetimes> unstored_lifetimes(const BrokerConfig& config,
                                                               const Catalog& catalog,
                                                               const PeerHealth& health) {
  std::vector<wire::catalog::ReportLifetimes> unstored;
  if (catalog.feature_level() < kLevelLifetimes) return unstored;
  for (const auto& [id, broker] : catalog.brokers()) {
    const auto report = heard_lifetimes(config, health, id);
    if (report && report != broker.lifetimes && health.is_reachable(id))
      unstored.push_back({id, *report});
  }
  return unstored;
}

void LifetimeView::follow_lifetimes(BrokerConfig& config) {
  const Catalog& catalog = context_.catalog;
  wire::Lifetimes agreed = catalog.lifetimes().value_or(config.own_lifetimes.values);
  if (!catalog.lifetimes()) {
    for (const auto& [id, broker] : catalog.brokers()) {
      const auto heard = heard_lifetimes(config, context_.health, id);
      if (const auto report = heard ? heard : broker.lifetimes)
        agreed = longest(agreed, report->values);
    }
  }
  const SettingMap& kept = catalog.configs().kept_by_brokers();
  config.lifetimes = agreed;
  config.lifetimes.retention_ms =
      longer_limit(agreed.retention_ms, retention_of(kept, kRetentionMs).value_or(0));
  config.lifetimes.retention_bytes =
      longer_limit(agreed.retention_bytes, retention_of(kept, kRetentionBytes).value_or(0));

  const bool is_current = context_.broker_state.is_registered;
  const std::optional<BrokerId> silent = is_current ? find_silent_broker() : std::nullopt;
  // A report that is on its way into the catalog may raise a value.
  config.are_lifetimes_known =
      is_current && !silent && unstored_lifetimes(config, catalog, context_.health).empty();
  report_silence(silent);
  if (config.are_lifetimes_known) report_disagreement(agreed);
}

std::optional<BrokerId> LifetimeView::find_silent_broker() const {
  if (context_.catalog.lifetimes()) return std::nullopt;
  for (const auto& [id, broker] : context_.catalog.brokers()) {
    if (!broker.lifetimes && !heard_lifetimes(context_.config, context_.health, id)) return id;
  }
  return std::nullopt;
}

void LifetimeView::report_silence(std::optional<BrokerId> broker) {
  if (!broker || context_.broker_state.is_below_floor) return silent_since_.reset();
  if (!silent_since_) silent_since_ = context_.turn.now;
  const bool is_running = context_.health.is_reachable(*broker);
  if (is_running && context_.turn.now < silent_since_->plus_ms(kUpgradeTakesMs)) return;
  context_.reporter.conditions().raise(
      condition_kind("retention-unknown"),
      "expires nothing by the brokers' settings until " + name_of(*broker) +
          " reports its own: " + (is_running ? "upgrade it" : "start it or remove it"));
}

void LifetimeView::report_disagreement(const wire::Lifetimes& agreed) const {
  const wire::LifetimeReport& own = context_.config.own_lifetimes;
  for (const LifetimeSetting& setting : kLifetimeSettings) {
    if (!setting.is_stated_in(own) || own.values.*setting.field == agreed.*setting.field) continue;
    const TopicConfig* row = find_topic_config(setting.name);
    if (row != nullptr && context_.catalog.configs().of({}).contains(std::string(row->synonym)))
      continue;  // the files have no effect
    const bool do_all_agree = std::ranges::all_of(context_.catalog.brokers(), [&](const auto& one) {
      const auto& report = one.second.lifetimes;
      return report && setting.is_stated_in(*report) &&
             report->values.*setting.field == own.values.*setting.field;
    });
    context_.reporter.conditions().raise(
        condition_kind("retention-differs"),
        "sets " + std::string(setting.name) + " to " + std::to_string(own.values.*setting.field) +
            ", but " + std::to_string(agreed.*setting.field) +
            (do_all_agree ? " applies until you confirm the change: a removed broker kept more"
                          : " applies until every broker sets the same value"));
  }
}

}  // namespace strandlog::broker
