// Positions: where in a partition a reader begins or ends, as users write it.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "strandlog/bound.h"

namespace strandlog::tools {

/// "start", "end", N (an offset), +N (after the start), -N (before the end), @TIME (see
/// tools/cli/frame/time_text.h), record-time:TIME, group:NAME. kInvalidArgument with the grammar.
Result<client::Bound> parse_position(std::string_view text, int64_t now_ms);

}  // namespace strandlog::tools
