// Member: a topic as one of a group of consumers reads it, to stdout.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

struct Membership {
  std::string group;
  std::string topic;           ///< or a pattern
  bool begins_at_end = false;  ///< where the group never committed
  bool follows = true;         ///< else until the group has come to where the topic ends now
  std::optional<uint64_t> count = {};
  /// Without progress of the group, unless it follows. Longer than most sessions: what a killed
  /// member had is read by others after its own.
  std::chrono::milliseconds patience{60'000};
};

/// Until it is interrupted, has its count, or need not follow; the group remembers how far it came.
Result<Exit> read_as_member(Invocation& invocation, const Membership& membership);

/// The value of --rack; empty if it is not given.
inline std::string rack_of(const Invocation& invocation) {
  return invocation.values.has("rack") ? invocation.values.text("rack") : "";
}

}  // namespace strandlog::tools
