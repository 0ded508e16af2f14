// InputWarnings: points out input of `produce` that is valid, but probably not what was meant.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "tools/cli/records/line_shape.h"

namespace strandlog::tools {

/// Prints each kind of warning once to stderr, for the first line that has the problem.
class InputWarnings {
 public:
  /// `is_decoded`: the lines have passed a TextDecoder.
  InputWarnings(const LineShape& shape, bool is_decoded, uint32_t partitions)
      : shape_(shape), is_decoded_(is_decoded), partitions_(partitions) {}

  void check(uint64_t number, std::string_view line, const client::Record& record);

 private:
  enum class Kind { kEncoding, kCarriageReturn, kNoSeparator, kPartition };
  void check_bytes(uint64_t number, std::string_view line);
  void warn(Kind kind, uint64_t number, const std::string& text);
  bool is_new(Kind kind) const { return !warned_.contains(kind); }

  const LineShape& shape_;
  const bool is_decoded_;
  const uint32_t partitions_;
  std::set<Kind> warned_;
};

}  // namespace strandlog::tools
