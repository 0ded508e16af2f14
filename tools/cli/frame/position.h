// Positions: where in a partition a reader begins or ends, as users write it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "strandlog/consumer.h"

namespace strandlog::tools {

/// "start", "end", N (an offset), +N (after the start), -N (before the end), @TIME (see
/// tools/cli/frame/time_text.h), record-time:TIME, group:NAME (where that group goes on).
struct PositionText {
  enum class Kind { kStart, kEnd, kOffset, kAfterStart, kBeforeEnd, kTime, kGroup };
  Kind kind = Kind::kStart;
  int64_t count = 0;            ///< kTime: milliseconds since 1970
  std::string group = {};       ///< kGroup
  bool is_record_time = false;  ///< kTime: by the records' own timestamps, not the append time

  /// The offset it means for these ends. An offset stays as it is; the relative ones stay inside.
  /// Not for times and groups: the cluster knows what those mean.
  int64_t resolve(const client::Ends& ends) const;
};

/// kInvalidArgument with the grammar.
Result<PositionText> parse_position(std::string_view text, int64_t now_ms);

}  // namespace strandlog::tools
