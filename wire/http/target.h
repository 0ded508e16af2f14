// The target of an HTTP request, taken apart.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace strandlog::http {

/// Percent-decoded. The parts may hold any bytes.
struct Target {
  std::vector<std::string> path;  ///< "/a/b" has two segments, and "/" has none
  std::map<std::string, std::string> query = {};
  bool operator==(const Target&) const = default;
};

/// kInvalidArgument for a target that does not begin with "/", a malformed escape, or a parameter
/// that is given twice. Empty segments and parameters are skipped.
Result<Target> parse_target(std::string_view text);

/// A text that parses to `target`.
std::string to_text(const Target& target);

}  // namespace strandlog::http
