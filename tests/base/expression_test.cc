// Expression: what users rely on in --grep and in subscriptions.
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
                                              {R"(^[\]]\d$)", "]1", "\\1"}}) {
    const Expression expression = Expression::compile(pattern).value();
    EXPECT_TRUE(expression.is_in(match)) << pattern;
    EXPECT_FALSE(expression.is_in(other)) << pattern;
  }
}

TEST(Expression, SearchesAcrossLinesAndInBinaryValues) {
  EXPECT_TRUE(Expression::compile("a.b").value().is_in("a\nb"));
  EXPECT_TRUE(Expression::compile("^K.ln$").value().is_in("K\xc3\xb6ln"));
  EXPECT_TRUE(Expression::compile("ERROR.*timeout").value().is_in("ERROR M\xfcller timeout"));
  EXPECT_TRUE(Expression::compile("re+fund").value().is_in(std::string("\0\xff\xfe refund", 10)));
}

// A quadratic search would need hours for this.
TEST(Expression, ALongValueWithoutAMatchIsNoProblem) {
  EXPECT_FALSE(Expression::compile(".*refund.*").value().is_in(std::string(4 << 20, 'r')));
}

TEST(Expression, WhatItCannotMatchIsRefused) {
  for (const char* pattern : {"\\", "[", "[^", "[]", "[[:digit:]", "[\\d", "(a)\\1"})
    EXPECT_FALSE(Expression::compile(pattern).ok()) << pattern;
}

}  // namespace
}  // namespace strandlog
