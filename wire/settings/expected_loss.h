// What a change of a topic's settings would delete. The client and the broker share this estimate.
#pragma once

#include <algorithm>
#include <cstdint>

#include "wire/settings/messages.h"

namespace strandlog::wire {

struct ExpectedLoss {
  struct Log {
    uint64_t records = 0;
    uint64_t bytes = 0;
    uint64_t recent_records = 0;  ///< those within the new retention.ms
  };

  KeepRule before, after;
  int64_t broker_ms = 0;  ///< DescribeSettingsAnswer::Item::now_ms
  uint64_t records = 0, bytes = 0;

  bool shortens_age() const { return is_lower(after.ms, before.ms); }
  bool shortens_size() const { return is_lower(after.bytes, before.bytes); }
  /// Only then do the logs have to be looked at.
  bool shortens() const { return shortens_age() || shortens_size(); }
  /// Also of the records that compaction has spared so far.
  bool starts_compaction() const {
    return after.compacts &&
           (!before.compacts || after.compaction_lag_ms < before.compaction_lag_ms ||
            after.tombstone_ms < before.tombstone_ms);
  }
  bool ends_tiering() const { return before.is_tiered && !after.is_tiered; }
  /// Some of the counted records stay until a queue has finished their jobs.
  bool waits_for_jobs() const { return after.has_queue && records > 0 && shortens_age(); }
  bool may_delete_jobs() const {
    return after.has_queue && (starts_compaction() || (records > 0 && shortens_size()));
  }
  /// Records that were appended before this time are too old. 0: none are.
  int64_t cutoff_ms(int64_t own_ms) const {
    const int64_t now_ms = std::max(own_ms, broker_ms);
    return shortens_age() && after.ms < now_ms ? now_ms - after.ms : 0;
  }

  /// Adds the records that the new limits no longer protect. It takes all to have the same size.
  void add(const Log& log) {
    if (log.records == 0) return;
    const auto share = [](uint64_t whole, uint64_t part, uint64_t of) {
      return part >= of
                 ? whole
                 : static_cast<uint64_t>(static_cast<double>(whole) * static_cast<double>(part) /
                                         static_cast<double>(of));
    };
    uint64_t lost = shortens_age() ? log.records - std::min(log.records, log.recent_records) : 0;
    if (const auto limit = static_cast<uint64_t>(after.bytes); shortens_size() && log.bytes > limit)
      lost = std::max(lost, share(log.records, log.bytes - limit, log.bytes));
    records += lost;
    bytes += share(log.bytes, lost, log.records);
  }

 private:
  static bool is_lower(int64_t limit, int64_t than) {
    return limit >= 0 && (than < 0 || limit < than);
  }
};

}  // namespace strandlog::wire
