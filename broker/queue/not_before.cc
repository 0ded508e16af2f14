#include "broker/queue/not_before.h"

#include <algorithm>
#include <cmath>

#include "base/decimal.h"
#include "base/moment.h"
#include "base/option_types.h"

namespace strandlog::broker {

std::optional<int64_t> parse_not_before(std::string_view text) {
  constexpr size_t kMaxTextBytes = 64;
  constexpr double kYear2001Ms = 978'307'200'000;
  constexpr double kYear10000Ms = 253'402'300'800'000;
  if (text.size() > kMaxTextBytes) return std::nullopt;
  text = trimmed(text);
  if (text.empty()) return 0;
  std::optional<double> ms = parse_decimal<double>(text);
  // As milliseconds, these would be in January to April of 1970.
  if (ms && *ms >= 1e9 && *ms < 1e10) *ms *= 1000;
  // That is a delay, which would otherwise be no delay at all.
  if (ms && *ms != 0 && *ms < kYear2001Ms) return std::nullopt;
  if (!ms) {
    // Without a zone, the producer's local time could be hours away from any guess.
    const std::optional<Moment> moment = read_moment(text);
    if (moment && moment->zone_minutes) ms = static_cast<double>(milliseconds_of(*moment));
  }
  if (!ms || !std::isfinite(*ms) || *ms >= kYear10000Ms) return std::nullopt;
  return static_cast<int64_t>(std::ceil(std::max(*ms, 0.0)));
}

}  // namespace strandlog::broker
