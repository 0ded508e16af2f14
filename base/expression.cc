// Expressions, compiled by the C library; see expression.h.
#include "base/expression.h"

#include "base/printable.h"

namespace strandlog {

Result<Expression> Expression::compile(const std::string& text) {
  auto* compiled = new regex_t;
  const int failure = ::regcomp(compiled, text.c_str(), REG_EXTENDED | REG_NOSUB);
  if (failure == 0) {
    return Expression({compiled, [](const regex_t* one) {
                         ::regfree(const_cast<regex_t*>(one));
                         delete one;
                       }});
  }
  char why[128] = "";
  ::regerror(failure, compiled, why, sizeof why);
  delete compiled;
  return Error{Code::kInvalidArgument, "\"" + printable(text) + "\": " + why +
                                           "; expected a regular expression, as for grep -E"};
}

bool Expression::is_in(const std::string& text) const {
  regmatch_t range{0, static_cast<regoff_t>(text.size())};
  return ::regexec(compiled_.get(), text.data(), 1, &range, REG_STARTEND) == 0;
}

}  // namespace strandlog
