// Conditions: when they begin and end.
#include "broker/common/conditions.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class ConditionsTest : public testing::Test {
 protected:
  static constexpr ConditionKind kKind{"example", "OPERATIONS.md", "", 1000, 2000};

  size_t raise_after(int64_t ms) {
    turn_.now = turn_.now.plus_ms(ms);
    conditions_.raise(kKind, "fails");
    return conditions_.update({}).size();
  }

  Turn turn_{5000};
  Events events_{1};
  Conditions conditions_{turn_, events_};
};

TEST_F(ConditionsTest, OnlyALastingFaultShowsAndItEndsByItself) {
  for (int i = 0; i < 5; ++i) EXPECT_EQ(raise_after(1500), 0u);
  for (int i = 1; i < 9; ++i) EXPECT_EQ(raise_after(500), i < 4 ? 0u : 1u);
  EXPECT_EQ(conditions_.update({}).at(0), (Condition{"example", "fails", "docs/OPERATIONS.md"}));

  turn_.now = turn_.now.plus_ms(1000);

  EXPECT_TRUE(conditions_.update({}).empty());
  EXPECT_EQ(events_.counters().at("events_condition_raised_total"), 1u);
  EXPECT_EQ(events_.counters().at("events_condition_cleared_total"), 1u);
}

TEST_F(ConditionsTest, OneFromACounterIsListedOnce) {
  HealthFacts::Status status{"ready", {{"disk_full", 1}}};
  status.conditions = conditions_.update(status);

  EXPECT_EQ(status.conditions.at(0).name, "disk-full");
  EXPECT_EQ(conditions_in(status), status.conditions);
}

}  // namespace
}  // namespace strandlog::broker
