// Values of topic settings as people write them, with units.
#pragma once

#include <string>

#include "base/decimal.h"
#include "base/option_types.h"
#include "base/result.h"

namespace strandlog {

/// The number that the brokers store for "7d" or "1GiB". Any other value stays as it is.
inline std::string stored_value(const std::string& name, const std::string& value) {
  const auto number = name.ends_with(".ms")      ? parse_duration_ms(value, "ms")
                      : name.ends_with(".bytes") ? parse_bytes(value)
                                                 : std::nullopt;
  return number ? std::to_string(*number) : value;
}

/// The value if it has no unit, and otherwise 0. As in Kafka, it may begin with a plus sign.
inline int64_t bare_number(const std::string& value) {
  const std::string_view text = trimmed(value);
  return parse_decimal<int64_t>(text.substr(text.starts_with('+') ? 1 : 0)).value_or(0);
}

/// Refuses a disk.budget below a mebibyte that has no unit: its writer meant gigabytes.
inline Result<void> check_budget_unit(const std::string& name, const std::string& value) {
  const int64_t number = bare_number(value);
  if (number < 1 || number >= 1 << 20) return {};
  const std::string digits = std::to_string(number);
  return Error{Code::kInvalidArgument,
               name + "=" + digits + " has no unit, and would delete all records beyond " + digits +
                   " bytes: write " + digits + "GiB or " + digits + "MiB"};
}

/// Refuses a retention.ms below a second that has no unit: its writer meant days or hours.
inline Result<void> check_retention_unit(const std::string& name, const std::string& value) {
  const int64_t number = bare_number(value);
  if ((name != "retention.ms" && name != "log.retention.ms") || number < 1 || number > 999)
    return {};
  const std::string digits = std::to_string(number);
  return Error{Code::kInvalidArgument,
               name + "=" + digits + " has no unit, and would delete records after " + digits +
                   " milliseconds: write " + digits + "d, " + digits + "h or " + digits + "ms"};
}

}  // namespace strandlog
