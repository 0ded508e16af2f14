#include "base/moment.h"

#include "base/option_types.h"

namespace strandlog {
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

}  // namespace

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
  const int64_t seconds = moment.zone_minutes
                              ? timegm(&moment.fields) - *moment.zone_minutes * int64_t{60}
                              : mktime(&moment.fields);
  return seconds * 1000 + moment.milliseconds;
}

}  // namespace strandlog
