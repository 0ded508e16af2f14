// Settings: numbers that a program chose, and what they may be.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "strandlog/result.h"

namespace strandlog::client {

/// A year. Clocks count microseconds and less, which milliseconds without end would overflow.
constexpr int64_t kLongestMs = 31'536'000'000;

/// After so long without an answer whoever waits hears why nothing comes.
constexpr int64_t kLongSilenceMs = 30'000;

struct Setting {
  std::string name;
  int64_t value = 0;
  int64_t least = 0;
  int64_t most = 0;
};

/// kInvalidArgument, with name, bounds and value, for the first that is out of bounds.
Result<void> check(const std::vector<Setting>& settings);

}  // namespace strandlog::client
