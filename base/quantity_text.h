// Numbers as text for people.
#pragma once

#include <cstdint>
#include <string>

namespace strandlog {

/// "412.3 MiB"
std::string human_bytes(uint64_t bytes);
/// "1 broker", "3 brokers".
std::string counted(size_t count, const std::string& noun);
/// With `digits` after the point.
std::string fixed(double value, int digits);

/// Seconds since 1970, as "2030-01-31 12:00:00 UTC".
std::string utc_text(int64_t seconds);

}  // namespace strandlog
