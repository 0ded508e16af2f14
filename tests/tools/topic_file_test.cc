// The YAML file of `topic export` and `topic apply`.
#include "tools/cli/admin/topic_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <set>

namespace strandlog::tools {
namespace {

std::string refusal_of(const std::string& text) {
  const auto topics = parse_topic_file(text);
  return topics.ok() ? "accepted" : topics.error().text;
}

TEST(TopicFile, KeepsEveryNameAsText) {
  const auto topics = parse_topic_file(
      "topics:\n- name: no\n- name: 007\n- name: 1e3\n- {name: null}\n- name: 1.10\n");
  ASSERT_TRUE(topics.ok()) << topics.error().text;
  EXPECT_EQ(topic_file_text(*topics),
            "topics:\n  - name: \"no\"\n  - name: \"007\"\n  - name: \"1e3\"\n  - name: \"null\"\n "
            " - name: \"1.10\"\n");
}

TEST(TopicFile, TakesAnchorsListsAndSeveralDocuments) {
  const auto topics = parse_topic_file(
      "x-base: &base {partitions: 2, settings: {cleanup.policy: [compact, delete]}}\n"
      "topics:\n- <<: *base\n  name: a\n  partitions: 3\n---\n---\ntopics: [{name: b, settings: "
      "}]\n");
  ASSERT_TRUE(topics.ok()) << topics.error().text;
  ASSERT_EQ(topics->size(), 2u);
  EXPECT_EQ(topics->front().partitions, 3u);
  EXPECT_EQ(topics->front().settings.at("cleanup.policy").text, "compact,delete");
}

TEST(TopicFile, NamesTheLineOfEachMistake) {
  const std::vector<std::pair<std::string, const char*>> cases = {
      {"", "line 1: the file has no \"topics:\""},
      {"topic: []", "line 1: unknown key \"topic\""},
      {"topics:\n- name: a\n  partition: 3", "line 3: unknown key \"partition\""},
      {"topics:\n- name: a\n- name: b\n- name: a",
       "line 4: topic \"a\" is given twice, first in line 2"},
      {"topics:\n- name: a\n  settings:\n    x: 1\n    X: 2", "line 5: \"X\" is given twice"},
      {"topics:\n- name: a\n  name: b", "line 3: \"name\" is given twice"},
      {"topics:\n- name: a\n  settings:\n    retention.ms:\n", "line 4: retention.ms has no value"},
      {"topics:\n- name: a\n  settings:\n    retention.ms=1",
       "line 4: settings must have the form"},
      {"topics:\n- name: a\n  partitions: 0", "line 3: partitions must be a number"},
      {"topics:\n- partitions: 1", "line 2: the topic has no name"},
      {"topics:\n  a: {}", "line 1: topics must be a list"},
      {"topics: &a [*a]", "line 1: an alias refers to itself"},
      {std::string("topics:\n- name: a\n\4- name: b"), "line 3: it has a control character"},
      {",", "line 1: "},
      {"\n" + std::string(1'000'000, '['), "line 2: it is nested too deeply"}};
  for (const auto& [text, error] : cases) EXPECT_THAT(refusal_of(text), testing::StartsWith(error));
}

TEST(TopicFile, RefusesAliasesThatMultiply) {
  std::string text = "x-0: &a0 {}\n";
  for (int level = 1; level < 8; ++level) {
    text += "x-" + std::to_string(level) + ": &a" + std::to_string(level) + " {<<: [";
    for (int i = 0; i < 50; ++i) text += "*a" + std::to_string(level - 1) + ",";
    text += "]}\n";
  }
  EXPECT_THAT(refusal_of(text + "topics: [{name: a, <<: *a7}]"), testing::HasSubstr("too large"));
}

TEST(TopicFile, ReadsBackWhatItWrites) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const auto text_from = [&](std::string_view letters, size_t least) {
      std::string text(least + random() % 4, ' ');
      for (char& letter : text) letter = letters[random() % letters.size()];
      return text;
    };
    std::vector<FileTopic> topics;
    for (std::set<std::string> names; names.size() < 5;) {
      FileTopic topic{text_from("noy07e._-", 1), 0, 1 + random() % 9, 1 + random() % 3};
      topic.settings["a.b"].text = text_from("1d,:*-.#'\"~", 0);
      if (names.insert(topic.name).second) topics.push_back(topic);
    }
    const auto again = parse_topic_file(topic_file_text(topics));
    ASSERT_TRUE(again.ok()) << seed << again.error().text;
    ASSERT_EQ(again->size(), topics.size());
    for (size_t i = 0; i < topics.size(); ++i) {
      EXPECT_EQ((*again)[i].name, topics[i].name) << seed;
      EXPECT_EQ((*again)[i].partitions, topics[i].partitions) << seed;
      EXPECT_EQ((*again)[i].settings.at("a.b").text, topics[i].settings.at("a.b").text) << seed;
    }
  }
}

}  // namespace
}  // namespace strandlog::tools
