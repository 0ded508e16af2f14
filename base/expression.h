// Expression: a regular expression in RE2's syntax. A search takes linear time.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace strandlog {

/// Copies share what was compiled; several threads may use it.
class Expression {
 public:
  /// kInvalidArgument, with what is wrong in it.
  static Result<Expression> compile(const std::string& text);
  /// Somewhere in the text. `.` matches any character, also a line end. In a text that is not
  /// UTF-8, it also matches any byte.
  bool is_in(std::string_view text) const;

 private:
  using Compiled = std::shared_ptr<const re2::RE2>;
  Expression(Compiled for_text, Compiled for_bytes)
      : for_text_(std::move(for_text)), for_bytes_(std::move(for_bytes)) {}
  Compiled for_text_, for_bytes_;
};

}  // namespace strandlog
