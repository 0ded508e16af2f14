#include "broker/common/queue_settings.h"

#include <algorithm>
#include <cctype>

#include "base/decimal.h"
#include "base/option_types.h"

namespace strandlog::broker {
namespace {

/// "by_duration:" and an ISO 8601 duration of days, hours, minutes and seconds, such as P1DT2H.
std::optional<int64_t> parse_start_age(const std::string& value) {
  constexpr std::string_view kPrefix = "BY_DURATION:P";
  const std::string text = uppercase(value);
  if (!text.starts_with(kPrefix) || text.ends_with('T') || text == kPrefix) return std::nullopt;
  std::string_view rest = std::string_view(text).substr(kPrefix.size());
  double ms = 0;
  const auto take = [&](char unit, double unit_ms) {
    const size_t end = rest.find_first_not_of(unit == 'S' ? "0123456789." : "0123456789");
    const auto number = parse_decimal<double>(rest.substr(0, end));
    if (end == std::string_view::npos || rest[end] != unit || !number) return;
    ms += *number * unit_ms;
    rest.remove_prefix(end + 1);
  };
  take('D', 86'400'000);
  if (rest.starts_with('T')) {
    rest.remove_prefix(1);
    take('H', 3'600'000);
    take('M', 60'000);
    take('S', 1000);
  }
  if (!rest.empty() || ms > 1e15) return std::nullopt;
  return static_cast<int64_t>(ms);
}

bool may_take_dead_letters(const std::string& topic) {
  const auto is_allowed = [](unsigned char one) {
    return std::isalnum(one) != 0 || one == '.' || one == '_' || one == '-';
  };
  return topic.size() <= 249 && !topic.starts_with("__") && std::ranges::all_of(topic, is_allowed);
}

}  // namespace

int64_t QueueRule::retry_delay_ms(size_t failures) const {
  if (retry_delays_ms.empty() || failures == 0) return 0;
  return retry_delays_ms[std::min(failures, retry_delays_ms.size()) - 1];
}

// With the default of five failures, these delays outlast an outage of twelve minutes.
SettingMap declared_queue_defaults() {
  return {{wire::kQueueAcceptsLate, "true"},
          {wire::kQueueAssignsAll, "true"},
          {wire::kQueueCountsFailures, "true"},
          {wire::kQueueFixesTopics, "true"},
          {wire::kQueueHandsOverLocks, "true"},
          {wire::kQueueHoldsRetention, "true"},
          {wire::kQueueRetryDelays, "1000,15000,120000,600000"}};
}

QueueRule queue_rule_of(const SettingMap& configs) {
  const auto text = [&](const char* name) {
    const auto own = configs.find(name);
    if (own != configs.end()) return own->second;
    return std::string(find_dynamic_config(wire::ConfigEntity::Kind::kGroup, name)->fallback);
  };
  const auto number = [&](const char* name) { return *parse_decimal<uint32_t>(text(name)); };
  const auto flag = [&](const char* name) { return lowercase(text(name)) == "true"; };
  QueueRule rule;
  rule.lock_ms = number(wire::kQueueLockMs);
  rule.max_locks = number(wire::kQueueMaxLocks);
  rule.delivery_limit = number(wire::kQueueDeliveryLimit);
  rule.heartbeat_ms = number(wire::kQueueHeartbeatMs);
  rule.session_ms = number(wire::kQueueSessionMs);
  rule.may_renew = flag(wire::kQueueRenews);
  rule.orders_keys = flag(wire::kQueueKeyOrder);
  rule.has_priorities = flag(wire::kQueuePriorities);
  rule.allows_growth = flag(kQueueAllowsGrowth);
  rule.replaces_by_key = flag(wire::kQueueReplacesByKey);
  // The index of keys has no aborted records.
  rule.reads_committed = text(wire::kQueueIsolation) == "read_committed" || rule.replaces_by_key;
  rule.starts_at_earliest = text(wire::kQueueReset) == "earliest";
  rule.start_age_ms = parse_start_age(text(wire::kQueueReset));
  for (const std::string& delay : split_list(text(wire::kQueueRetryDelays)))
    rule.retry_delays_ms.push_back(*parse_decimal<int64_t>(delay));
  rule.dead_letter_topic = text(wire::kDeadLetterTopic);
  rule.copies_dead_letters = flag(wire::kDeadLetterCopies);
  rule.counts_failures = flag(wire::kQueueCountsFailures);
  rule.accepts_late = flag(wire::kQueueAcceptsLate);
  rule.hands_over_locks = flag(wire::kQueueHandsOverLocks);
  rule.holds_retention = flag(wire::kQueueHoldsRetention);
  rule.assigns_all = flag(wire::kQueueAssignsAll);
  rule.fixes_topics = flag(wire::kQueueFixesTopics);
  rule.is_paused = flag(wire::kQueuePaused);
  return rule;
}

Result<void> check_dynamic_value(const DynamicConfig& config, const std::string& value) {
  const auto require = [&](bool is_valid, const std::string& allowed) -> Result<void> {
    if (is_valid) return {};
    return Error{Code::kInvalidArgument, std::string(config.name) + " must be " + allowed};
  };
  if (config.type == ConfigType::kBoolean)
    return require(lowercase(value) == "true" || lowercase(value) == "false", "true or false");
  if (config.name == wire::kDeadLetterTopic)
    return require(may_take_dead_letters(value), "a topic name that does not begin with __");
  if (config.name == wire::kQueueIsolation) {
    return require(value == "read_committed" || value == "read_uncommitted",
                   "read_committed or read_uncommitted");
  }
  if (config.name == wire::kQueueReset) {
    return require(value == "earliest" || value == "latest" || parse_start_age(value),
                   "earliest, latest, or a duration such as by_duration:PT1H");
  }
  const auto is_in_range = [&](const std::string& text) {
    const auto number = parse_decimal<int64_t>(text);
    return number && *number >= config.min && *number <= config.max;
  };
  const std::string range = std::to_string(config.min) + " to " + std::to_string(config.max);
  if (config.type != ConfigType::kList) return require(is_in_range(value), range);
  return require(std::ranges::all_of(split_list(value), is_in_range),
                 "a list of numbers from " + range);
}

}  // namespace strandlog::broker
