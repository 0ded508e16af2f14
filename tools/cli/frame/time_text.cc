// Time text: moments as users write them, and as JSON shows them.
#include "tools/cli/frame/time_text.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <optional>

#include "base/decimal.h"
#include "base/option_types.h"
#include "base/printable.h"

namespace strandlog::tools {
namespace {

/// What is left of a text that is read from its front.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : text_(text) {}
  bool done() const { return text_.empty(); }
  bool take(char wanted) {
    if (text_.empty() || text_[0] != wanted) return false;
    text_.remove_prefix(1);
    return true;
  }
  /// Exactly `count` digits.
  std::optional<int> digits(size_t count) {
    if (text_.size() < count) return std::nullopt;
    int value = 0;
    for (size_t i = 0; i < count; ++i) {
      if (text_[i] < '0' || text_[i] > '9') return std::nullopt;
      value = value * 10 + (text_[i] - '0');
    }
    text_.remove_prefix(count);
    return value;
  }
  /// One or two digits.
  std::optional<int> small_number() {
    const auto two = digits(2);
    return two ? two : digits(1);
  }
  bool take_word(std::string_view lower) {
    if (lowercase(text_.substr(0, lower.size())) != lower) return false;
    text_.remove_prefix(lower.size());
    return true;
  }
  bool at_digit() const { return !text_.empty() && text_[0] >= '0' && text_[0] <= '9'; }

 private:
  std::string_view text_;
};

struct Moment {
  std::tm fields{};
  int milliseconds = 0;
  std::optional<int> zone_minutes;  ///< east of UTC; none: not said
};

bool read_date(Scanner& in, std::tm& out) {
  const auto year = in.digits(4);
  if (!year) return false;
  // The year comes first: in 01/02/2026, day and month cannot be told apart.
  const char separator = in.take('-') ? '-' : in.take('/') ? '/' : in.take('.') ? '.' : '\0';
  const auto month = separator != 0 ? in.small_number() : in.digits(2);
  if (!month || (separator != 0 && !in.take(separator))) return false;
  const auto day = separator != 0 ? in.small_number() : in.digits(2);
  if (!day || *month < 1 || *month > 12 || *day < 1 || *day > 31) return false;
  out.tm_year = *year - 1900;
  out.tm_mon = *month - 1;
  out.tm_mday = *day;
  // The 31st of a shorter month would become the next month's first.
  std::tm copy = out;
  const time_t seconds = timegm(&copy);
  gmtime_r(&seconds, &copy);
  return copy.tm_mday == *day;
}

bool read_time(Scanner& in, Moment& out) {
  const auto hour = in.small_number();
  if (!hour) return false;
  const bool has_colons = in.take(':');
  const auto minute = in.digits(2);
  if (!minute) return false;
  const bool has_seconds = has_colons ? in.take(':') : in.at_digit();
  const auto second = has_seconds ? in.digits(2) : std::optional(0);
  if (!second || *hour > 23 || *minute > 59 || *second > 60) return false;
  out.fields.tm_hour = *hour;
  out.fields.tm_min = *minute;
  out.fields.tm_sec = *second;
  const bool has_point = has_seconds && (in.take('.') || in.take(','));
  if (has_point && !in.at_digit()) return false;
  if (!has_point && has_colons) return true;
  for (int scale = 100; in.at_digit(); scale /= 10) out.milliseconds += *in.digits(1) * scale;
  return true;
}

bool read_zone(Scanner& in, Moment& out) {
  in.take(' ');
  if (in.take_word("z") || in.take_word("utc") || in.take_word("gmt")) {
    out.zone_minutes = 0;
    return true;
  }
  const bool east = in.take('+');
  if (!east && !in.take('-')) return in.done();
  const auto hours = in.digits(2);
  if (!hours) return false;
  const auto minutes = in.take(':') || in.at_digit() ? in.digits(2) : std::optional(0);
  if (!minutes || *hours > 23 || *minutes > 59) return false;
  out.zone_minutes = (east ? 1 : -1) * (*hours * 60 + *minutes);
  return true;
}

std::optional<Moment> read_moment(std::string_view text) {
  Scanner in(text);
  Moment moment;
  if (!read_date(in, moment.fields)) return std::nullopt;
  if (in.done()) return moment;
  if (!in.take_word("t") && !in.take(' ') && !in.take('_') && !in.at_digit()) return std::nullopt;
  if (!read_time(in, moment) || !read_zone(in, moment) || !in.done()) return std::nullopt;
  return moment;
}

int64_t milliseconds_of(Moment moment) {
  moment.fields.tm_isdst = -1;
  const int64_t seconds = moment.zone_minutes ? timegm(&moment.fields) - *moment.zone_minutes * 60
                                              : mktime(&moment.fields);
  return seconds * 1000 + moment.milliseconds;
}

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
  int64_t seconds = milliseconds / 1000;
  int64_t rest = milliseconds % 1000;
  if (rest < 0) {
    rest += 1000;
    --seconds;
  }
  const time_t when = seconds;
  std::tm utc{};
  if (gmtime_r(&when, &utc) == nullptr) return std::to_string(milliseconds);
  std::array<char, 64> text{};
  std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S", &utc);
  std::array<char, 8> fraction{};
  std::snprintf(fraction.data(), fraction.size(), ".%03dZ", static_cast<int>(rest));
  return std::string(text.data()) + fraction.data();
}

int64_t wall_now_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

}  // namespace strandlog::tools
