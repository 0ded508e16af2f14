// Values of topic settings as people write them, with units.
#pragma once

#include <string>

#include "base/option_types.h"

namespace strandlog {

/// The number that the brokers store for "7d" or "1GiB". Any other value stays as it is.
inline std::string stored_value(const std::string& name, const std::string& value) {
  const auto number = name.ends_with(".ms")      ? parse_duration_ms(value, "ms")
                      : name.ends_with(".bytes") ? parse_bytes(value)
                                                 : std::nullopt;
  return number ? std::to_string(*number) : value;
}

}  // namespace strandlog
