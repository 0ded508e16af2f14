// The settings that are in effect for topics, and what a change of them would do.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/result.h"

namespace strandlog::client {

struct TopicSetting {
  std::string name;
  std::string value;  ///< empty if it has none
  /// topic, link (the default of a link's source), broker (set for the responding broker),
  /// cluster, file (that broker's) or default
  std::string origin;
  bool has_effect = true;  ///< false: it is only stored, for Kafka's tools
};

/// A change of the defaults for all topics, by the names of the topic settings.
struct DefaultsChange {
  std::map<std::string, std::string> set = {};
  std::vector<std::string> unset = {};
};

/// An estimate of the records that a change would leave outside the retention limits. Brokers
/// delete whole segments, so some of them may stay for a while.
struct ExpectedLoss {
  uint64_t records = 0;
  uint64_t bytes = 0;               ///< of one replica
  uint32_t unknown_partitions = 0;  ///< that could not be looked at, and are not counted
  bool starts_compaction = false;   ///< it removes records that are not counted here
  bool ends_tiering = false;        ///< so does this, in the archive
  /// Of the defaults: topics that the user cannot see are not counted.
  bool may_hide_topics = false;
  bool waits_for_jobs = false;   ///< counted records stay until a queue has finished their jobs
  bool may_delete_jobs = false;  ///< unfinished jobs of a queue can be among the deleted records

  bool is_none() const {
    return records == 0 && unknown_partitions == 0 && !starts_compaction && !ends_tiering &&
           !may_hide_topics;
  }
};

struct SettingsPlan {
  struct Change {
    TopicSetting before, after;
  };
  std::string topic;                  ///< empty: the cluster's defaults
  std::optional<Error> refusal = {};  ///< why the change would fail
  std::string refused_setting = {};   ///< if the refusal is about one
  std::vector<Change> changes = {};   ///< of the settings that the change names
  ExpectedLoss loss = {};
};

}  // namespace strandlog::client
