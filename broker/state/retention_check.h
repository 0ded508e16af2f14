// Compares a log with the retention and compaction that a recovered catalog gives it. Pure.
#pragma once

#include "broker/catalog/dynamic_configs.h"
#include "broker/common/config.h"
#include "broker/common/topic_settings.h"
#include "wire/backup/messages.h"

namespace strandlog::broker {

struct RetentionCheck {
  int64_t ms = -1, bytes = -1;  ///< -1: no limit
  CleanupPolicy policy = {};
  uint64_t segment_bytes = 0;
  bool may_keep_old_records = false;  ///< for a queue, or after a restore

  /// `settings` are the topic's own.
  static RetentionCheck of(const TopicId& topic, const SettingMap& settings,
                           const DynamicConfigs& configs, const LinkTables& links,
                           const BrokerConfig& config, int64_t now_ms);

  /// The log has what this retention would have deleted before the loss. That is evidence of a
  /// newer config. It allows for replicas that end their segments at different places.
  bool was_exceeded(const wire::ReplicaSurvey& log) const;
  /// The same for a compacted topic: a pass was long overdue before the loss.
  bool lacks_compaction(const wire::ReplicaSurvey& log) const;
  /// The config that may delete records of the log at once, such as "retention.ms=5"; or nothing.
  std::string deleting_config(const wire::ReplicaSurvey& log, int64_t now_ms) const;
};

}  // namespace strandlog::broker
