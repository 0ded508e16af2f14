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

  void add(const client::PartitionLag& partition) {
    records += partition.lag.value_or(0);
    expired += partition.expired;
    oldest_unread = std::max(oldest_unread, partition.oldest_unread);
    is_complete = is_complete && partition.lag;
  }

  std::string records_text() const {
    return is_complete   ? std::to_string(records)
           : records > 0 ? std::to_string(records) + "+"
                         : "-";
  }
  std::string age() const { return oldest_unread ? age_text(oldest_unread->count()) : "-"; }
  Json json() const {
    return {{"lag", is_complete ? Json(records) : Json()},
            {"oldest_unread_ms", oldest_unread ? Json(oldest_unread->count()) : Json()},
            {"expired", expired}};
  }
};

}  // namespace strandlog::tools
