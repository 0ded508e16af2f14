// The ways in which programs write the public types. This file is compiled with -Wextra.
#include <gtest/gtest.h>

#include <memory>

#include "strandlog/admin.h"
#include "strandlog/consumer.h"

namespace strandlog::client {
namespace {

Result<std::vector<std::string>> long_names() {
  return std::vector{std::string(100, 'a'), std::string(200, 'b')};
}

TEST(PublicResult, ATemporaryGivesItsValueAway) {
  static_assert(std::is_same_v<decltype(*long_names()), std::vector<std::string>>);
  static_assert(std::is_same_v<decltype(long_names().value()), std::vector<std::string>>);
  size_t letters = 0;
  for (const std::string& name : *long_names()) letters += name.size();
  EXPECT_EQ(letters, 300u);
  const std::unique_ptr<int> moved = *Result<std::unique_ptr<int>>(std::make_unique<int>(7));
  EXPECT_EQ(*moved, 7);
}

template <class Holder>
concept HasArrow = requires(Holder&& holder) {
  std::forward<Holder>(holder)->records;
};
static_assert(HasArrow<Result<Polled>&> && HasArrow<const Result<Polled>&>);
static_assert(!HasArrow<Result<Polled>> && !HasArrow<const Result<Polled>>);

TEST(PublicStructs, ARecordLooksUpItsLastHeader) {
  ConsumedRecord record;
  record.headers = {{"id", "1"}, {"null"}, {"id", "2"}};
  EXPECT_EQ(record.header("id"), "2");
  EXPECT_EQ(record.header("null"), std::nullopt);
  EXPECT_EQ(record.header("other"), std::nullopt);
}

TEST(PublicResultDeathTest, ValueChecksAResultWithoutOne) {
  Result<void>().value();
  EXPECT_DEATH(Result<void>(Error{.text = "no luck"}).value(), "no luck");
}

TEST(PublicStructs, NameOnlyTheFieldsThatMatter) {
  const Record record{.topic = "orders", .value = "tea", .headers = {{.key = "empty"}}};
  EXPECT_FALSE(record.key || record.partition || record.headers.front().value);
  EXPECT_TRUE(ConsumerConfig{.group_id = "billing"}.copy_at.empty());
  EXPECT_TRUE(ConsumerConfig{.enable_auto_commit = false}.group_id.empty());
  EXPECT_EQ(TopicSpec{.name = "orders"}.partitions, 1u);
}

}  // namespace
}  // namespace strandlog::client
