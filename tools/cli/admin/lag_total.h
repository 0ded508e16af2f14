// LagTotal: how far a consumer group is behind in all of its partitions.
#pragma once

#include <algorithm>
#include <optional>

#include "strandlog/admin.h"
#include "tools/cli/frame/output.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {

struct LagTotal {
  int64_t records = 0;
  int64_t expired = 0;
  std::optional<client::milliseconds> oldest_unread;
  bool is_complete = true;  ///< every leader has responded
  bool knows_expired = true;

  void add(const client::PartitionLag& partition) {
    records += partition.lag.value_or(0);
    expired += partition.expired.value_or(0);
    knows_expired = knows_expired && partition.expired;
    oldest_unread = std::max(oldest_unread, partition.oldest_unread);
    is_complete = is_complete && partition.lag;
  }

  static std::string sum_text(int64_t sum, bool is_whole) {
    return is_whole ? std::to_string(sum) : sum > 0 ? std::to_string(sum) + "+" : "-";
  }
  std::string records_text() const { return sum_text(records, is_complete); }
  std::string expired_text() const { return sum_text(expired, knows_expired); }
  std::string age() const { return oldest_unread ? age_text(oldest_unread->count()) : "-"; }
  Json json() const {
    return {{"lag", is_complete ? Json(records) : Json()},
            {"oldest_unread_ms", oldest_unread ? Json(oldest_unread->count()) : Json()},
            {"expired", knows_expired ? Json(expired) : Json()}};
  }
};

}  // namespace strandlog::tools
