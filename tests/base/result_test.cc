// Result: ownership through copies, moves and assignments.
#include "base/result.h"

#include <gtest/gtest.h>

#include <memory>

namespace strandlog {
namespace {

TEST(Result, CopiesAndAssignmentsKeepOneOwnerEach) {
  const auto value = std::make_shared<int>(7);
  const Error error{Code::kBusy, std::string(100, 'x')};
  {
    Result<std::shared_ptr<int>> first = value, second = error;
    EXPECT_EQ(Result(second).error(), error);
    second = first;
    EXPECT_EQ(value.use_count(), 3);
    first = error;
    EXPECT_EQ(value.use_count(), 2);
    first = first.error();
    EXPECT_EQ(first.error(), error);
    first = std::move(second);
    EXPECT_EQ(*first, value);
    EXPECT_EQ(value.use_count(), 2);
  }
  EXPECT_EQ(value.use_count(), 1);
}

}  // namespace
}  // namespace strandlog
