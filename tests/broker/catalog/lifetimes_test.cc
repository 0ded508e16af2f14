// How the catalog combines the lifetimes that the brokers report.
#include "broker/common/lifetimes.h"

#include <gtest/gtest.h>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {
namespace {

class LifetimesTest : public testing::Test {
 protected:
  LifetimesTest() {
    for (const uint64_t broker : {1U, 2U, 3U}) join(broker);
  }
  void apply(const wire::catalog::Command& command) {
    catalog_.apply(catalog_.applied().plus(1), command);
  }
  void join(uint64_t broker) {
    apply(wire::catalog::RegisterBroker{{BrokerId{broker}, {}, "", ""}, BootEpoch{1}});
  }
  void report(uint64_t broker, int64_t retention_ms, bool is_stated = true) {
    apply(wire::catalog::ReportLifetimes{BrokerId{broker},
                                         {{.retention_ms = retention_ms}, is_stated ? 1U : 0U}});
  }
  void agree_on(int64_t retention_ms) {
    for (const uint64_t broker : {1U, 2U, 3U}) report(broker, retention_ms);
  }
  int64_t retention() const {
    return catalog_.lifetimes().value_or(wire::Lifetimes{0}).retention_ms;
  }

  Catalog catalog_;
};

TEST_F(LifetimesTest, TheFirstAreTheLongestThatAnyBrokerUses) {
  report(1, 5);
  report(2, 70, false);
  EXPECT_FALSE(catalog_.lifetimes());
  report(3, 9);
  EXPECT_EQ(retention(), 70);
}

TEST_F(LifetimesTest, AValueChangesOnlyWhenEveryBrokerStatesIt) {
  agree_on(-1);
  report(1, 5);
  report(2, 5);
  report(3, 5, false);
  EXPECT_EQ(retention(), -1);
  report(3, 5);
  EXPECT_EQ(retention(), 5);
}

TEST_F(LifetimesTest, ABrokerCountsFromItsRegistrationAndItsRemovalShortensNothing) {
  agree_on(100);
  join(4);
  agree_on(5);
  EXPECT_EQ(retention(), 100);
  report(4, 100);
  join(4);
  EXPECT_TRUE(catalog_.brokers().at(BrokerId{4}).lifetimes);
  apply(wire::catalog::WantBroker{BrokerId{4}, wire::Wanted::kLeaving});
  apply(wire::catalog::ForgetBroker{BrokerId{4}, {}});
  report(1, 5);
  EXPECT_EQ(retention(), 100);
  report(1, 5, false);
  report(1, 5);
  EXPECT_EQ(retention(), 5);
}

TEST_F(LifetimesTest, ReplacingTheBrokerThatKeptMoreShortensNothing) {
  report(1, 5);
  report(2, 5);
  report(3, 100);
  apply(wire::catalog::WantBroker{BrokerId{3}, wire::Wanted::kLeaving});
  apply(wire::catalog::ForgetBroker{BrokerId{3}, {}});
  join(4);
  report(4, 5);
  EXPECT_EQ(retention(), 100);
}

TEST_F(LifetimesTest, AForcedRecoveryTakesALongerValueFromOneBroker) {
  apply(wire::catalog::SetFeatureLevel{kLevelLifetimes});
  agree_on(5);
  catalog_.lose(catalog_.applied().plus(1));
  report(1, 100);
  EXPECT_EQ(retention(), 100);
}

TEST(StoredBrokerDefaults, CanOnlyMakeEveryBrokerKeepMore) {
  DynamicConfigs configs;
  configs.apply({{}, {{"log.retention.ms", "50"}, {"log.retention.bytes", "50"}}});
  configs.apply({DynamicConfigs::of_broker(BrokerId{2}),
                 {{"log.retention.ms", "5"},
                  {"log.retention.bytes", "-1"},
                  {"log.cleanup.policy", "compact,delete"}}});
  const SettingMap expected{
      {kRetentionMs, "50"}, {kRetentionBytes, "-1"}, {kCleanupPolicy, "delete"}};
  EXPECT_EQ(configs.with_defaults({}, BrokerId{1}), expected);
  EXPECT_EQ(configs.with_defaults({}, BrokerId{2}), expected);
}

}  // namespace
}  // namespace strandlog::broker
