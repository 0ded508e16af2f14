// Expression: the classes that POSIX lacks.
#include "base/expression.h"

#include <gtest/gtest.h>

namespace strandlog {
namespace {

TEST(Expression, ClassesMeanWhatTheyDoInJava) {
  for (const auto& [pattern, match, other] : {std::tuple{R"(^a-\d+$)", "a-12", "a-d"},
                                              {R"(^\D$)", "x", "1"},
                                              {R"(^[\d_]+$)", "1_", "d"},
                                              {R"(^[\w-]+$)", "a_-1", "."},
                                              {R"(^\\d$)", "\\d", "1"},
                                              {R"(^[]\d]+$)", "]1", "d"},
                                              {R"(^\[\d$)", "[1", "[d"},
                                              {R"(^[[:upper:]\d]\d$)", "A1", "d1"},
                                              {R"(^[\]\d$)", "\\1", "\\d"}}) {
    const Expression expression = Expression::compile(pattern).value();
    EXPECT_TRUE(expression.is_in(match)) << pattern;
    EXPECT_FALSE(expression.is_in(other)) << pattern;
  }
}

TEST(Expression, AnUnfinishedOneIsRefused) {
  for (const char* pattern : {"\\", "[", "[^", "[]", "[[:", "[[:digit:]", "[\\d"})
    EXPECT_FALSE(Expression::compile(pattern).ok()) << pattern;
}

}  // namespace
}  // namespace strandlog
