// QueueRule: the group configs of a queue, parsed.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/common/dynamic_config_table.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {

struct QueueRule {
  uint32_t lock_ms = 0;
  uint32_t max_locks = 0;
  uint32_t delivery_limit = 0;
  uint32_t heartbeat_ms = 0;
  uint32_t session_ms = 0;
  bool may_renew = false;
  bool orders_keys = false;
  bool reads_committed = false;
  bool starts_at_earliest = false;
  std::optional<int64_t> start_age_ms;   ///< by_duration
  std::vector<int64_t> retry_delays_ms;  ///< by the number of failures; the last one repeats
  std::string dead_letter_topic;
  bool copies_dead_letters = false;
  bool counts_failures = false;  ///< otherwise every delivery counts toward the limit
  bool accepts_late = false;
  bool hands_over_locks = false;
  bool holds_retention = false;
  bool assigns_all = false;
  bool fixes_topics = false;
  bool is_paused = false;
  bool has_priorities = false;
  bool replaces_by_key = false;
  bool allows_growth = false;

  int64_t retry_delay_ms(size_t failures) const;
};

/// The configs that a queue gets when it is created by request, and not by a subscription.
SettingMap declared_queue_defaults();

/// `configs` must have passed check_dynamic_value().
QueueRule queue_rule_of(const SettingMap& configs);

/// kInvalidArgument, with what the config allows.
Result<void> check_dynamic_value(const DynamicConfig& config, const std::string& value);

}  // namespace strandlog::broker
