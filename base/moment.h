// Moment: a date and time as ISO 8601 and its common variants write it.
#pragma once

#include <cstdint>
#include <ctime>
#include <optional>
#include <string_view>

namespace strandlog {

struct Moment {
  std::tm fields{};
  int milliseconds = 0;
  std::optional<int> zone_minutes;  ///< east of UTC; none: not said
};

/// The whole text: a date, then optionally a time and a zone.
std::optional<Moment> read_moment(std::string_view text);
/// Since 1970. A moment without a zone is in the local time of this process.
int64_t milliseconds_of(Moment moment);

}  // namespace strandlog
