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

}  // namespace strandlog
