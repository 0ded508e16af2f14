#include "tools/cli/admin/topic_file.h"

#include <yaml-cpp/emitter.h>

#include <algorithm>
#include <set>

#include "base/decimal.h"
#include "base/option_types.h"
#include "tools/cli/admin/yaml_tree.h"

namespace strandlog::tools {
namespace {

using NodeKind = YamlNode::Kind;

// Aliases let a small file name a large value many times, so each value has its own limit.
constexpr size_t kMaxFileTopics = 100'000;
constexpr size_t kMaxKeys = 100;
constexpr size_t kMaxValueBytes = 32'767;
constexpr size_t kMaxExpandedBytes = 64u << 20;

struct YamlMember {
  size_t line;
  const YamlNode* value;
};
using YamlMembers = std::map<std::string, YamlMember>;

std::string in_quotes(const std::string& text) { return '"' + text.substr(0, 60) + '"'; }

class TopicFileReader {
 public:
  Result<std::vector<FileTopic>> read(const YamlTree& tree) && {
    bool has_list = false;
    for (const YamlNode* document : tree.documents) {
      if (document->kind == NodeKind::kEmpty) continue;
      ASSIGN(const YamlMembers members, members_of(*document, "the file"));
      for (const auto& [key, member] : members) {
        if (key.starts_with("x-")) continue;  // a place for anchors
        if (key != "topics") return unknown_key(key, member, {"topics"});
        if (member.value->kind != NodeKind::kList)
          return yaml_error(member.line,
                            "topics must be a list, whose entries begin with \"- name:\"");
        has_list = true;
        for (const YamlNode* topic : member.value->children) TRY(add_topic(*topic));
      }
    }
    if (!has_list)
      return yaml_error(1, "the file has no \"topics:\"; `topic export` shows the format");
    return std::move(topics_);
  }

 private:
  static Error unknown_key(const std::string& key, const YamlMember& member,
                           const std::vector<std::string>& known) {
    std::string names;
    for (const std::string& name : known) names += (names.empty() ? "" : ", ") + name;
    return yaml_error(member.line, "unknown key " + in_quotes(key) + " (expected " + names + ")" +
                                       did_you_mean(key.substr(0, 60), known));
  }

  Result<void> charge(const YamlNode& node, size_t bytes) {
    constexpr size_t kBytesPerNode = 16;
    expanded_bytes_ += kBytesPerNode + bytes;
    if (bytes > kMaxValueBytes) return yaml_error(node.line, "the value is too long");
    if (expanded_bytes_ > kMaxExpandedBytes)
      return yaml_error(node.line, "the file is too large with its aliases");
    return {};
  }

  /// With those that "<<" merges into it. Keys are in lower case.
  Result<YamlMembers> members_of(const YamlNode& map, const std::string& what, int merges = 0) {
    constexpr int kMaxMerges = 8;
    if (map.kind != NodeKind::kMap)
      return yaml_error(map.line, what + " must have the form \"key: value\"");
    if (map.children.size() > 2 * kMaxKeys || merges > kMaxMerges)
      return yaml_error(map.line, what + " has too many keys");
    TRY(charge(map, 0));
    YamlMembers members;
    for (size_t i = 0; i + 1 < map.children.size(); i += 2) {
      const YamlNode& key = *map.children[i];
      TRY(charge(key, key.text.size()));
      if (key.kind != NodeKind::kText) return yaml_error(key.line, "a key must be a name");
      const auto [first, is_new] =
          members.try_emplace(lowercase(key.text), YamlMember{key.line, map.children[i + 1]});
      if (!is_new)
        return yaml_error(key.line, in_quotes(key.text) + " is given twice, first in line " +
                                        std::to_string(first->second.line));
    }
    const auto merge = members.extract("<<");
    if (!merge) return members;
    const YamlNode* merged = merge.mapped().value;
    for (const YamlNode* other :
         merged->kind == NodeKind::kList ? merged->children : std::vector{merged}) {
      ASSIGN(YamlMembers more, members_of(*other, "what << merges", merges + 1));
      members.merge(more);
    }
    return members;
  }

  /// A list becomes its items with commas between them.
  Result<std::string> text_of(const std::string& key, const YamlMember& member) {
    const YamlNode& node = *member.value;
    if (node.kind == NodeKind::kEmpty) return yaml_error(member.line, key + " has no value");
    std::string text;
    for (const YamlNode* item : node.kind == NodeKind::kList ? node.children : std::vector{&node}) {
      if (item->kind != NodeKind::kText)
        return yaml_error(member.line, key + " must be a single value");
      TRY(charge(*item, text.size() + item->text.size()));
      text.append(text.empty() ? "" : ",").append(trimmed(item->text));
    }
    return text;
  }

  Result<uint32_t> count_of(const std::string& key, const YamlMember& member, uint32_t max) {
    ASSIGN(const std::string text, text_of(key, member));
    const uint32_t count = parse_decimal<uint32_t>(text).value_or(0);
    if (count >= 1 && count <= max) return count;
    return yaml_error(member.line, key + " must be a number from 1 to " + std::to_string(max) +
                                       ", not " + in_quotes(text));
  }

  Result<void> read_member(FileTopic& topic, const std::string& key, const YamlMember& member) {
    if (key == "name") {
      topic.line = member.line;
      ASSIGN(topic.name, text_of(key, member));
    } else if (key == "partitions") {
      ASSIGN(topic.partitions, count_of(key, member, 100'000));
    } else if (key == "replicas") {
      ASSIGN(topic.replicas, count_of(key, member, 15));
    } else if (key != "settings") {
      return unknown_key(key, member, {"name", "partitions", "replicas", "settings"});
    } else if (member.value->kind != NodeKind::kEmpty) {
      ASSIGN(const YamlMembers settings, members_of(*member.value, key));
      for (const auto& [name, setting] : settings) {
        ASSIGN(std::string text, text_of(name.substr(0, 60), setting));
        topic.settings[name] = {std::move(text), setting.line};
      }
    }
    return {};
  }

  Result<void> add_topic(const YamlNode& node) {
    if (topics_.size() == kMaxFileTopics)
      return yaml_error(node.line, "a file can have 100,000 topics");
    ASSIGN(const YamlMembers members, members_of(node, "a topic"));
    FileTopic topic;
    for (const auto& [key, member] : members) TRY(read_member(topic, key, member));
    if (topic.name.empty()) return yaml_error(node.line, "the topic has no name");
    const auto [first, is_new] = lines_.try_emplace(topic.name, topic.line);
    if (!is_new)
      return yaml_error(topic.line, "topic " + in_quotes(topic.name) +
                                        " is given twice, first in line " +
                                        std::to_string(first->second));
    topics_.push_back(std::move(topic));
    return {};
  }

  std::vector<FileTopic> topics_;
  std::map<std::string, size_t> lines_;
  size_t expanded_bytes_ = 0;
};

bool is_plain_name(const std::string& name) {
  static const std::set<std::string> kKeywords = {"y",   "n",    "yes",   "no",  "on",
                                                  "off", "true", "false", "null"};
  const std::string lower = lowercase(name);
  return !lower.empty() && lower.front() >= 'a' && lower.front() <= 'z' &&
         !kKeywords.contains(lower);
}

}  // namespace

Result<std::vector<FileTopic>> parse_topic_file(const std::string& text) {
  YamlTree tree;
  TRY(parse_yaml(text, tree));
  return TopicFileReader().read(tree);
}

std::string topic_file_text(const std::vector<FileTopic>& topics) {
  if (topics.empty()) return "topics: []\n";
  YAML::Emitter out;
  out << YAML::BeginMap << "topics" << YAML::BeginSeq;
  for (const FileTopic& topic : topics) {
    out << YAML::BeginMap << "name";
    if (!is_plain_name(topic.name)) out << YAML::DoubleQuoted;
    out << topic.name;
    if (topic.partitions) out << "partitions" << *topic.partitions;
    if (topic.replicas) out << "replicas" << *topic.replicas;
    if (!topic.settings.empty()) {
      out << "settings" << YAML::BeginMap;
      for (const auto& [name, value] : topic.settings) {
        out << name;
        // YAML 1.1 reads the replica 1:2 as a number.
        if (value.text.find(':') != std::string::npos) out << YAML::DoubleQuoted;
        out << value.text;
      }
      out << YAML::EndMap;
    }
    out << YAML::EndMap;
  }
  out << YAML::EndSeq << YAML::EndMap;
  return std::string(out.c_str()) + "\n";
}

}  // namespace strandlog::tools
