// InputWarnings: points out input of `produce` that is valid, but probably not what was meant.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace strandlog::tools {

/// Prints each kind of warning once to stderr, for the first line that has the problem.
class InputWarnings {
 public:
  /// For lines that have not passed a TextDecoder.
  void check_bytes(uint64_t number, std::string_view line);

 private:
  enum class Kind { kEncoding, kCarriageReturn };
  void warn(Kind kind, uint64_t number, const std::string& text);
  bool is_new(Kind kind) const { return !warned_.contains(kind); }

  std::set<Kind> warned_;
};

}  // namespace strandlog::tools
