#include "wire/stream/principal_rules.h"

#include <re2/re2.h>

#include "base/option_types.h"

namespace strandlog::wire {
namespace {

bool take_prefix(std::string_view& text, std::string_view prefix) {
  text = trimmed(text);
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// Up to the next slash that no backslash escapes.
std::optional<std::string> take_to_slash(std::string_view& text) {
  for (size_t i = 0; i < text.size(); i += text[i] == '\\' ? 2 : 1) {
    if (text[i] != '/') continue;
    std::string taken(text.substr(0, i));
    text.remove_prefix(i + 1);
    return taken;
  }
  return std::nullopt;
}

/// Java writes a group as $1, and RE2 as \1.
std::string rewrite_of(const std::string& replacement) {
  std::string rewrite;
  for (size_t i = 0; i < replacement.size(); ++i) {
    const bool is_escaped = replacement[i] == '\\';
    const char next = replacement[is_escaped ? ++i : i];
    if (next == '\\' || (next == '$' && !is_escaped)) rewrite += '\\';
    if (next != '$' || is_escaped) rewrite += next;
  }
  return rewrite;
}

}  // namespace

Result<PrincipalRules::Rule> PrincipalRules::take_rule(std::string_view& text) {
  const auto pattern = take_prefix(text, "RULE:") ? take_to_slash(text) : std::nullopt;
  const auto replacement = pattern ? take_to_slash(text) : std::nullopt;
  if (!replacement)
    return Error{Code::kInvalidArgument, "expected RULE:PATTERN/REPLACEMENT/ or DEFAULT"};
  if (const RE2 alone(*pattern, RE2::Quiet); !alone.ok())
    return Error{Code::kInvalidArgument, alone.error()};
  Rule rule{std::make_shared<const RE2>("^(?:" + *pattern + ")$", RE2::Quiet),
            rewrite_of(*replacement)};
  if (std::string why = rule.pattern->error();
      !why.empty() || !rule.pattern->CheckRewriteString(rule.rewrite, &why))
    return Error{Code::kInvalidArgument, why};
  rule.letter_case = take_prefix(text, "L") ? 'L' : take_prefix(text, "U") ? 'U' : '\0';
  return rule;
}

Result<PrincipalRules> PrincipalRules::parse(std::string_view text) {
  PrincipalRules parsed;
  parsed.has_default_ = trimmed(text).empty();
  for (size_t number = 1; !trimmed(text).empty(); ++number) {
    const auto invalid = [number](const std::string& why) {
      return Error{Code::kInvalidArgument, "rule " + std::to_string(number) + ": " + why};
    };
    if (parsed.has_default_) return invalid("DEFAULT must be the last rule");
    parsed.has_default_ = take_prefix(text, "DEFAULT");
    if (!parsed.has_default_) {
      auto rule = take_rule(text);
      if (!rule.ok()) return invalid(rule.error().text);
      parsed.rules_.push_back(std::move(*rule));
    }
    if (!take_prefix(text, ",") && !text.empty()) return invalid("expected a comma after it");
  }
  return parsed;
}

std::optional<std::string> PrincipalRules::user_of_subject(const std::string& subject) const {
  if (auto user = apply(subject)) return user->empty() ? std::nullopt : user;
  std::vector<std::string> attributes(1);
  for (size_t at = 0; at < subject.size(); ++at) {
    if (subject[at] == ',' || subject[at] == '+') {
      attributes.emplace_back();
    } else {
      attributes.back() += subject[subject[at] == '\\' && at + 1 < subject.size() ? ++at : at];
    }
  }
  std::erase_if(attributes, [](const std::string& one) { return !one.starts_with("CN="); });
  if (!has_default_ || attributes.size() != 1) return std::nullopt;
  return attributes.front().substr(std::string_view("CN=").size());
}

std::optional<std::string> PrincipalRules::apply(const std::string& name) const {
  for (const Rule& rule : rules_) {
    std::string user;
    if (!RE2::Extract(name, *rule.pattern, rule.rewrite, &user)) continue;
    if (rule.letter_case == 'L') return lowercase(user);
    return rule.letter_case == 'U' ? uppercase(user) : user;
  }
  return std::nullopt;
}

}  // namespace strandlog::wire
