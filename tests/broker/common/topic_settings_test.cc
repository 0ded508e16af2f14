// Topic settings: names and values that are taken, and what is said about the others.
#include "broker/common/topic_settings.h"

#include <gtest/gtest.h>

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
  EXPECT_FALSE(check_topic_settings({{"max.message.bytes", "13000000"}}).ok());
  EXPECT_TRUE(check_topic_settings({{"cleanup.policy", "compact,delete"}}).ok());
  for (const char* policy : {"", "compact,", "keep"})
    EXPECT_FALSE(check_topic_settings({{"cleanup.policy", policy}}).ok()) << policy;
  for (const char* ratio : {"", "-0.1", "1.1", "nan", "0.5x"})
    EXPECT_FALSE(check_topic_settings({{"min.cleanable.dirty.ratio", ratio}}).ok()) << ratio;
}

TEST(TopicSettings, AMessageLimitOfItsOwnIsOptional) {
  EXPECT_EQ(max_message_bytes_of({}), std::nullopt);
  EXPECT_EQ(max_message_bytes_of({{"max.message.bytes", "5000"}}), 5000u);
}

}  // namespace
}  // namespace strandlog::broker
