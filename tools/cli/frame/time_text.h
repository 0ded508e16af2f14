// Time text: moments as users write them, and as JSON shows them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strandlog::tools {

/// Milliseconds since 1970 of an RFC 3339 moment: "2026-05-04T10:11:12.123Z", any number of digits
/// after the point or none, "Z" or "+02:00" at the end. kInvalidArgument otherwise.
Result<int64_t> parse_rfc3339(std::string_view text);

/// As parse_rfc3339(); without a zone local time; a date alone is its midnight; digits alone are
/// seconds, milliseconds, microseconds or nanoseconds since 1970, as their number tells, or a
/// date such as 20260504 or 20260504101112; "-15m" is before `now_ms`. kInvalidArgument with the
/// grammar, or with the unit for a number that is no time from 1973 to next year.
Result<int64_t> parse_moment(std::string_view text, int64_t now_ms);

/// Refuses a number of milliseconds that looks like seconds, microseconds or a compact date.
Result<int64_t> check_timestamp_ms(int64_t ms);

/// "2026-05-04T10:11:12.123Z"
std::string rfc3339(int64_t milliseconds_since_1970);
void append_rfc3339(std::string& out, int64_t milliseconds_since_1970);

/// Rounded down to two units: "45s", "12m5s", "3d4h".
std::string age_text(int64_t ms);

/// The system's clock.
int64_t wall_now_ms();

}  // namespace strandlog::tools
