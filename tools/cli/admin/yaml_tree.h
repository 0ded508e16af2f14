// A YAML file as a tree that keeps lines, repeated keys and the text of every scalar.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::tools {

struct YamlNode {
  enum class Kind { kEmpty, kText, kList, kMap };
  Kind kind = Kind::kEmpty;
  size_t line = 0;
  std::string text = {};
  /// Of a map: each key, and then its value. An alias is the node of its anchor, never an ancestor.
  std::vector<const YamlNode*> children = {};
};

struct YamlTree {
  std::deque<YamlNode> nodes;
  std::vector<const YamlNode*> documents;
};

/// kInvalidArgument: "line N: text".
Error yaml_error(size_t line, const std::string& text);

/// At most 32 levels and two million nodes.
Result<void> parse_yaml(const std::string& text, YamlTree& tree);

}  // namespace strandlog::tools
