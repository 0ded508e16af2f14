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

/// Refuses a retention.ms below a second that has no unit: its writer meant days or hours.
inline Result<void> check_retention_unit(const std::string& name, const std::string& value) {
  const int64_t number = parse_decimal<int64_t>(trimmed(value)).value_or(0);
  if ((name != "retention.ms" && name != "log.retention.ms") || number < 1 || number > 999)
    return {};
  const std::string digits = std::to_string(number);
  return Error{Code::kInvalidArgument,
               name + "=" + digits + " has no unit, and would delete records after " + digits +
                   " milliseconds: write " + digits + "d, " + digits + "h or " + digits + "ms"};
}

}  // namespace strandlog
