// Topic settings: names and values that are taken, and what is said about the others.
#include "broker/common/topic_settings.h"

#include <gtest/gtest.h>

#include "broker/api/topic_configs.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

TEST(TopicSettings, TakesKafkasNamesWithValuesInRange) {
  EXPECT_TRUE(check_topic_settings({{"cleanup.policy", "delete"},
                                    {"max.message.bytes", "2000"},
                                    {"retention.bytes", "-1"},
                                    {"retention.ms", "604800000"},
                                    {"segment.bytes", "1048576"}})
                  .ok());
}

TEST(TopicSettings, NamesWhatThereIsWhenOneIsUnknown) {
  auto refused = check_topic_settings({{"retention.hours", "1"}});
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().text.find("retention.ms"), std::string::npos);
}

TEST(TopicSettings, AChangeNamesWhatThereIsAndEachOnce) {
  EXPECT_TRUE(check_setting_changes({{"retention.ms", "1"}}, {"segment.bytes"}).ok());
  EXPECT_TRUE(check_setting_changes({}, {"cleanup.policy"}).ok());
  EXPECT_FALSE(check_setting_changes({{"retention.ms", "x"}}, {}).ok());
  EXPECT_FALSE(check_setting_changes({{"retention.ms", "1"}}, {"retention.ms"}).ok());
  EXPECT_FALSE(check_setting_changes({}, {"segment.bytes", "segment.bytes"}).ok());
  auto refused = check_setting_changes({}, {"retention.mz"});
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().text.find("did you mean \"retention.ms\""), std::string::npos);
}

TEST(TopicSettings, RefusesValuesThatAreNoNumberOrOutOfRange) {
  for (const char* value : {"", "x", "12x", "-2", "99999999999999999999", "1e3"}) {
    EXPECT_FALSE(check_topic_settings({{"retention.ms", value}}).ok()) << value;
  }
  EXPECT_FALSE(check_topic_settings({{"max.message.bytes", "2147483648"}}).ok());
  EXPECT_TRUE(check_topic_settings({{"cleanup.policy", "compact,delete"}}).ok());
  for (const char* policy : {",", "compact,", "keep"})
    EXPECT_FALSE(check_topic_settings({{"cleanup.policy", policy}}).ok()) << policy;
  for (const char* ratio : {"", "-0.1", "1.1", "nan", "0.5x"})
    EXPECT_FALSE(check_topic_settings({{"min.cleanable.dirty.ratio", ratio}}).ok()) << ratio;
}

TEST(TopicSettings, AMessageLimitOfItsOwnIsOptional) {
  EXPECT_EQ(max_message_bytes_of({}), std::nullopt);
  EXPECT_EQ(max_message_bytes_of({{"max.message.bytes", "5000"}}), 5000u);
}

TEST(TopicConfigTable, EveryDefaultIsValidAndIsWhatTheBrokerApplies) {
  SettingMap defaults;
  for (const KafkaConfigValue& one : topic_configs(BrokerConfig(), {}, {}, 3))
    EXPECT_TRUE(add_topic_config(one.name, one.value, defaults).ok()) << one.name;

  EXPECT_EQ(cleanup_policy_of(defaults), cleanup_policy_of({}));
  EXPECT_EQ(uses_log_append_time(defaults), uses_log_append_time({}));
  EXPECT_TRUE(defaults.contains(kSegmentMs));
}

std::string stored(const std::string& name, const std::string& value) {
  SettingMap settings;
  return add_topic_config(name, value, settings).ok() ? settings.at(name) : "refused";
}

TEST(TopicConfigTable, TakesKafkasSpellingsAndStoresWhatKafkaPrints) {
  EXPECT_EQ(stored(kRetentionMs, " +0070 "), "70");
  EXPECT_EQ(stored(kRetentionMs, "+-1"), "refused");
  EXPECT_EQ(stored("preallocate", "TRUE"), "true");
  EXPECT_EQ(stored(kCleanupPolicy, " delete , compact,delete"), "delete,compact");
  EXPECT_EQ(stored(kCleanupPolicy, "delete,,compact"), "refused");
  EXPECT_EQ(stored(kMinDirtyRatio, "1"), "1.0");
  EXPECT_EQ(stored(kMinDirtyRatio, ".250d"), "0.25");
  EXPECT_EQ(stored(kMinDirtyRatio, "0.0001"), "1.0E-4");
  EXPECT_EQ(stored("compression.gzip.level", "0"), "refused");
  EXPECT_EQ(stored("compression.type", "LZ4"), "refused");
  EXPECT_EQ(stored("leader.replication.throttled.replicas", "0:1, 0:2"), "0:1,0:2");
  EXPECT_EQ(stored("leader.replication.throttled.replicas", "0"), "refused");
}

TEST(TopicSettings, KafkasExtremeValuesKeepEverything) {
  const SettingMap forever = {{kRetentionMs, "9223372036854775807"}},
                   neither = {{kCleanupPolicy, ""}};
  EXPECT_EQ(retention_of(forever, kRetentionMs), int64_t{1} << 60);
  EXPECT_FALSE(cleanup_policy_of(neither).compacts || cleanup_policy_of(neither).deletes);
}

TEST(TopicConfigTable, TakesOnlyWholeChoices) {
  EXPECT_TRUE(check_topic_settings({{kTimestampType, "LogAppendTime"}}).ok());
  for (const char* value : {"", "or", "Create", "CreateTime or LogAppendTime"})
    EXPECT_FALSE(check_topic_settings({{kTimestampType, value}}).ok()) << value;
}

TEST(BrokerConfigs, AdvertiseTheProtocolThatClientsMustUse) {
  BrokerConfig config;
  config.kafka.listeners = {{"0.0.0.0:9092", "log1:9092"}};
  EXPECT_EQ(broker_configs(config, {}, 3).front().value, "PLAINTEXT://log1:9092");
  config.security.mode = SecurityMode::kRequired;
  EXPECT_EQ(broker_configs(config, {}, 3).front().value, "SASL_SSL://log1:9092");
}

}  // namespace
}  // namespace strandlog::broker
