// Expression: a POSIX extended regular expression, as of grep -E.
#pragma once

#include <regex.h>

#include <memory>
#include <string>

#include "base/result.h"

namespace strandlog {

/// Copies share what was compiled; several threads may use it.
class Expression {
 public:
  /// It also takes \d and \D. kInvalidArgument, with what is wrong in it.
  static Result<Expression> compile(const std::string& text);
  /// Somewhere in the text; every byte counts, also behind a zero.
  bool is_in(const std::string& text) const;

 private:
  explicit Expression(std::shared_ptr<const regex_t> compiled) : compiled_(std::move(compiled)) {}
  std::shared_ptr<const regex_t> compiled_;
};

}  // namespace strandlog
