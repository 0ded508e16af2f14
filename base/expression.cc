// Expressions, compiled by the C library; see expression.h.
#include "base/expression.h"

#include <map>

#include "base/printable.h"

namespace strandlog {
namespace {

/// POSIX leaves \d undefined, and the C library reads it as "d". Java, Go and Perl mean a digit,
/// also between brackets. The C library knows their \w and \s only outside of brackets.
std::string with_posix_classes(const std::string& text) {
  using Classes = std::map<std::string, std::string>;
  const Classes outside{{"\\d", "[0-9]"}, {"\\D", "[^0-9]"}};
  const Classes inside{{"\\d", "[:digit:]"}, {"\\w", "_[:alnum:]"}, {"\\s", "[:space:]"}};
  std::string result;
  bool is_inside = false;
  for (size_t at = 0, length = 0; at < text.size(); at += length) {
    const std::string pair = text.substr(at, 2);
    const Classes& classes = is_inside ? inside : outside;
    length = 1;
    if (classes.contains(pair) || (is_inside ? pair == "\\\\" : pair[0] == '\\')) {
      length = 2;
    } else if (is_inside && (pair == "[:" || pair == "[." || pair == "[=")) {
      length = std::min(text.find(std::string{pair[1], ']'}, at + 2), text.size()) + 2 - at;
    } else if (is_inside) {
      is_inside = pair[0] != ']';
    } else if (pair[0] == '[') {
      is_inside = true;
      if (pair == "[^") ++length;
      if (text[at + length] == ']') ++length;  // it is an ordinary character there
    }
    result += classes.contains(pair) ? classes.at(pair) : text.substr(at, length);
  }
  return result;
}

}  // namespace

Result<Expression> Expression::compile(const std::string& text) {
  auto* compiled = new regex_t;
  const int failure =
      ::regcomp(compiled, with_posix_classes(text).c_str(), REG_EXTENDED | REG_NOSUB);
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
