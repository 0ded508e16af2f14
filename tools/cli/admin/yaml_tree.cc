#include "tools/cli/admin/yaml_tree.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "base/printable.h"

namespace strandlog::tools {
namespace {

constexpr size_t kMaxYamlDepth = 32;
constexpr size_t kMaxYamlNodes = 2'000'000;

/// Only an exception stops the library's parser.
class TreeBuilder : public YAML::EventHandler {
 public:
  TreeBuilder(const std::string& text, YamlTree& tree) : text_(text), tree_(tree) {}

  void OnDocumentStart(const YAML::Mark& mark) override {
    // The library takes a stray comma for an endless row of empty documents.
    if (std::exchange(document_start_, mark.pos) == mark.pos)
      throw YAML::ParserException(mark, "unexpected character");
    anchors_.clear();
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const size_t at = std::min(static_cast<size_t>(std::max(mark.pos, 0)), text_.size());
    const std::string word = text_.substr(at, text_.find_first_of(" \t\n,]}", at) - at);
    const bool is_spelled = word == "null" || word == "Null" || word == "NULL";
    add(mark, anchor, is_spelled ? YamlNode::Kind::kText : YamlNode::Kind::kEmpty).text =
        is_spelled ? word : "";
  }
  void OnScalar(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                const std::string& value) override {
    add(mark, anchor, YamlNode::Kind::kText).text = value;
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end() || std::ranges::count(open_, found->second) > 0)
      throw YAML::ParserException(mark, "an alias refers to itself");
    attach(mark, found->second);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    open_.push_back(&add(mark, anchor, YamlNode::Kind::kList));
  }
  void OnSequenceEnd() override { open_.pop_back(); }
  void OnMapStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value /*style*/) override {
    open_.push_back(&add(mark, anchor, YamlNode::Kind::kMap));
  }
  void OnMapEnd() override { open_.pop_back(); }

 private:
  void attach(const YAML::Mark& mark, const YamlNode* node) {
    if (++count_ > kMaxYamlNodes) throw YAML::ParserException(mark, "the file has too many values");
    if (open_.size() > kMaxYamlDepth) throw YAML::ParserException(mark, "it is nested too deeply");
    (open_.empty() ? tree_.documents : open_.back()->children).push_back(node);
  }
  YamlNode& add(const YAML::Mark& mark, YAML::anchor_t anchor, YamlNode::Kind kind) {
    YamlNode& node = tree_.nodes.emplace_back(YamlNode{kind, static_cast<size_t>(mark.line) + 1});
    attach(mark, &node);
    if (anchor != YAML::NullAnchor) anchors_[anchor] = &node;
    return node;
  }

  const std::string& text_;
  YamlTree& tree_;
  std::vector<YamlNode*> open_;
  std::map<YAML::anchor_t, const YamlNode*> anchors_;
  size_t count_ = 0;
  int document_start_ = -1;
};

/// The library ends the file at some control characters, and keeps a token for each open bracket
/// before it reports anything.
Result<void> check_characters(const std::string& text) {
  constexpr size_t kMaxOpenBrackets = 10'000;
  size_t line = 1, open = 0;
  for (const char letter : text) {
    if (letter == '\n') ++line;
    if (static_cast<unsigned char>(letter) < ' ' && letter != '\n' && letter != '\t')
      return yaml_error(line, "it has a control character");
    if ((letter == ']' || letter == '}') && open > 0) --open;
    if ((letter == '[' || letter == '{') && ++open > kMaxOpenBrackets)
      return yaml_error(line, "it is nested too deeply");
  }
  return {};
}

}  // namespace

Error yaml_error(size_t line, const std::string& text) {
  return {Code::kInvalidArgument, "line " + std::to_string(line) + ": " + printable(text)};
}

Result<void> parse_yaml(const std::string& text, YamlTree& tree) {
  TRY(check_characters(text));
  std::istringstream input(text);
  TreeBuilder builder(text, tree);
  try {
    YAML::Parser parser(input);
    while (parser.HandleNextDocument(builder)) {
    }
  } catch (const YAML::Exception& failure) {
    return yaml_error(static_cast<size_t>(std::max(failure.mark.line, 0)) + 1, failure.msg);
  }
  return {};
}

}  // namespace strandlog::tools
