// DeletedTimes: the latest times among the records that a log has lost to trims.
#pragma once

#include <cstdint>

namespace strandlog {

/// Both times are upper bounds, in milliseconds since 1970. The default knows nothing.
struct DeletedTimes {
  int64_t appended_ms = INT64_MAX;
  int64_t timestamp_ms = -1;
  /// The timestamps of the last deleted records are not known. They are taken to be no later than
  /// their append time, and than the timestamp of the first record after them.
  bool is_partial = true;
  bool operator==(const DeletedTimes&) const = default;

  /// Whether a read from the append time `ms` may miss a deleted record. `finds_first`: the first
  /// kept record has that time or a later one, or there is none.
  bool reaches_append_time(int64_t ms, bool finds_first) const {
    return finds_first && ms <= appended_ms;
  }
  /// The same for a record timestamp.
  bool reaches_timestamp(int64_t ms, bool finds_first) const {
    return ms <= timestamp_ms || (is_partial && reaches_append_time(ms, finds_first));
  }
};

}  // namespace strandlog
