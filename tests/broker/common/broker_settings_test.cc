// The table of broker settings: its defaults and the field behind each row.
#include "broker/common/broker_settings.h"

#include <gtest/gtest.h>

#include <set>

namespace strandlog::broker {
namespace {

// The simulator and the unit tests start from BrokerConfig{}, so they test the shipped defaults.
TEST(BrokerSettings, DefaultsEqualThoseOfBrokerConfig) {
  OptionTable options;
  for (const BrokerSetting& setting : broker_settings()) options.push_back(setting.option);
  const auto defaults = parse_options(options, {});
  ASSERT_TRUE(defaults.ok());
  std::set<std::string> different;
  for (const auto& [option, use, in_kafka] : broker_settings()) {
    const OptionValue* value = defaults->find(option.name);
    if (value && use.get && use.get({}) != value->number) different.insert(option.name);
  }
  // Tests turn these on when they need them.
  EXPECT_EQ(different, (std::set<std::string>{"balance.enable", "delete.grace",
                                              "group.initial.rebalance.delay.ms"}));
}

TEST(BrokerSettings, EachRowHasAFieldOfItsOwnThatHoldsItsRange) {
  for (const BrokerSetting& changed : broker_settings()) {
    SCOPED_TRACE(changed.option.name);
    if (!changed.use.set) {
      EXPECT_TRUE(changed.kafka.name.empty());
      continue;
    }
    const bool is_flag = changed.option.type == OptionType::kBool;
    const int64_t value = is_flag ? 1 - changed.use.get({}) : changed.option.max;
    BrokerConfig config;
    changed.use.set(config, value);
    config.lifetimes = config.own_lifetimes.values;  // as a single broker does
    for (const BrokerSetting& read : broker_settings()) {
      if (!read.use.get) continue;
      EXPECT_EQ(read.use.get(config), &read == &changed ? value : read.use.get({}));
    }
  }
}

}  // namespace
}  // namespace strandlog::broker
