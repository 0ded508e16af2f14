// Time text: moments as users write them, and as JSON shows them.
#include "tools/cli/frame/time_text.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <optional>

#include "base/check.h"
#include "base/decimal.h"
#include "base/moment.h"
#include "base/option_types.h"
#include "base/printable.h"

namespace strandlog::tools {
namespace {

constexpr int64_t kYear1973Ms = 100'000'000'000;
constexpr int64_t kYear2027Ms = 1'798'761'600'000;  // in case this machine's clock is behind
constexpr int64_t kYearMs = int64_t{366} * 86'400'000;
constexpr int64_t kYear2100Ms = 4'102'444'800'000;

/// YYYYMMDD, then optionally HHMM, SS and three digits of milliseconds, from 1970 to 2099.
std::optional<Moment> compact_date(std::string_view digits) {
  const size_t size = digits.size();
  const auto moment =
      size == 8 || size == 12 || size == 14 || size == 17 ? read_moment(digits) : std::nullopt;
  const bool is_plausible = moment && moment->fields.tm_year >= 70 && moment->fields.tm_year < 200;
  return is_plausible ? moment : std::nullopt;
}

/// The number of digits tells the unit. No compact date is a plausible time in that unit, except
/// YYYYMMDDHH, which is refused.
Result<int64_t> moment_of_digits(std::string_view digits, int64_t value, int64_t now_ms) {
  if (const auto date = compact_date(digits)) return milliseconds_of(*date);
  const size_t size = digits.size();
  const char* unit = size <= 11   ? "seconds"
                     : size <= 14 ? "milliseconds"
                     : size <= 17 ? "microseconds"
                                  : "nanoseconds";
  const int64_t ms = size <= 11   ? value * 1000
                     : size <= 14 ? value
                     : size <= 17 ? value / 1000
                                  : value / 1000000;
  const bool means_an_extreme = value < 100 || digits.find_first_not_of('9') == digits.npos;
  const bool may_be_a_date = size == 10 && digits.starts_with("20") &&
                             compact_date(std::string(digits) + "00").has_value();
  // Other orders of day, month and year look like times that are years ahead.
  const int64_t horizon_ms = std::max(now_ms, kYear2027Ms) + kYearMs;
  if (means_an_extreme || (ms >= kYear1973Ms && ms < horizon_ms && !may_be_a_date)) return ms;
  return Error{Code::kInvalidArgument, std::string(digits) + " is ambiguous: as " + unit +
                                           " since 1970 it is " + rfc3339(ms) +
                                           "; write the time as 2026-05-04T10:11:12Z"};
}

}  // namespace

Result<int64_t> parse_rfc3339(std::string_view text) {
  const auto moment = read_moment(text);
  if (moment && moment->zone_minutes) return milliseconds_of(*moment);
  return Error{Code::kInvalidArgument,
               "\"" + printable(text) + "\" is not a time such as 2026-05-04T10:11:12.123Z"};
}

Result<int64_t> parse_moment(std::string_view text, int64_t now_ms) {
  const auto number = parse_decimal<int64_t>(text);
  if (number && !text.starts_with('-')) return moment_of_digits(text, *number, now_ms);
  if (text.starts_with('-')) {
    if (const auto before = parse_duration_ms(text.substr(1), "s")) return now_ms - *before;
  }
  if (const auto moment = read_moment(text)) return milliseconds_of(*moment);
  return Error{Code::kInvalidArgument,
               "\"" + printable(text) +
                   "\" is not a time: expected 2026-05-04T10:11:12Z (local time without Z), "
                   "2026-05-04, seconds since 1970, or -15m (before now)"};
}

Result<int64_t> check_timestamp_ms(int64_t ms) {
  constexpr int64_t kSmallestLikelyDate = 10'000'000;  // smaller numbers count from 0 on purpose
  const bool is_small = ms > -kSmallestLikelyDate && ms < kSmallestLikelyDate;
  const bool is_date = compact_date(std::to_string(ms)).has_value();
  if (is_small || (ms >= kYear1973Ms && ms < kYear2100Ms && !is_date)) return ms;
  return Error{Code::kInvalidArgument,
               std::to_string(ms) + " is implausible: as milliseconds since 1970 it is " +
                   rfc3339(ms) + "; write milliseconds, or a time such as 2026-05-04T10:11:12Z"};
}

std::string rfc3339(int64_t milliseconds) {
  std::string text;
  append_rfc3339(text, milliseconds);
  return text;
}

// strftime and snprintf would take longer than all else that is printed of a record.
void append_rfc3339(std::string& out, int64_t milliseconds) {
  int64_t seconds = milliseconds / 1000;
  auto rest = static_cast<int>(milliseconds % 1000);
  if (rest < 0) {
    rest += 1000;
    --seconds;
  }
  const time_t when = seconds;
  std::tm utc{};
  CHECK(gmtime_r(&when, &utc) != nullptr);  // the year of any such number fits
  std::array<char, 20> text{};
  char* end = text.data();
  const auto digit = [](int number) { return static_cast<char>('0' + number % 10); };
  for (const auto& [before, number] :
       {std::pair('-', utc.tm_mon + 1), std::pair('-', utc.tm_mday), std::pair('T', utc.tm_hour),
        std::pair(':', utc.tm_min), std::pair(':', utc.tm_sec), std::pair('.', rest / 10)})
    end = std::ranges::copy(std::array{before, digit(number / 10), digit(number)}, end).out;
  std::ranges::copy(std::array{digit(rest), 'Z'}, end);
  out.append(std::to_string(utc.tm_year + 1900)).append(text.data(), text.size());
}

std::string age_text(int64_t ms) {
  const int64_t seconds = ms / 1000, minutes = seconds / 60, hours = minutes / 60;
  const auto pair = [](int64_t large, char unit, int64_t small, char small_unit) {
    return std::to_string(large) + unit + (small > 0 ? std::to_string(small) + small_unit : "");
  };
  if (hours >= 24) return pair(hours / 24, 'd', hours % 24, 'h');
  if (hours > 0) return pair(hours, 'h', minutes % 60, 'm');
  return minutes > 0 ? pair(minutes, 'm', seconds % 60, 's') : std::to_string(seconds) + "s";
}

int64_t wall_now_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

}  // namespace strandlog::tools
