// TimeLimit: `--to record-time:TIME`. Timestamps can be out of order, so it is no offset.
#pragma once

#include <optional>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {

class TimeLimit {
 public:
  /// It excludes nothing.
  TimeLimit() = default;
  explicit TimeLimit(int64_t before_ms) : before_ms_(before_ms) {}
  /// Turns such a position into the end of the log. Any other stays, and excludes nothing.
  static TimeLimit take_from(const Invocation& invocation, PositionText& to) {
    TimeLimit limit;
    if (to.kind != PositionText::Kind::kTime || !to.is_record_time) return limit;
    invocation.note(
        "--to resolves to " + rfc3339(to.count) +
        "; timestamps can be out of order, so the read continues to the end of the log");
    limit.before_ms_ = to.count;
    to = {PositionText::Kind::kEnd};
    return limit;
  }

  bool is_set() const { return before_ms_.has_value(); }
  bool excludes(const client::ConsumedRecord& record) const {
    return before_ms_ && record.timestamp_ms >= *before_ms_;
  }

 private:
  std::optional<int64_t> before_ms_;
};

}  // namespace strandlog::tools
