// PrincipalRules: which user a client certificate stands for.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace strandlog::wire {

/// Kafka's ssl.principal.mapping.rules: "RULE:PATTERN/REPLACEMENT/", optionally followed by L or U
/// for the letter case, and "DEFAULT", separated by commas. Immutable, so any thread may use it.
class PrincipalRules {
 public:
  /// kInvalidArgument names the rule. An empty text is DEFAULT.
  static Result<PrincipalRules> parse(std::string_view text);

  /// The result of the first rule whose pattern matches all of `name`.
  std::optional<std::string> apply(const std::string& name) const;
  /// The user of a certificate with this subject, in the form of RFC 2253. Nothing if it is
  /// refused.
  std::optional<std::string> user_of_subject(const std::string& subject) const;
  /// A name that no rule matches is not refused.
  bool has_default() const { return has_default_; }

 private:
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern;
    std::string rewrite;  ///< in RE2's syntax
    char letter_case = 0;
  };
  static Result<Rule> take_rule(std::string_view& text);

  std::vector<Rule> rules_;
  bool has_default_ = true;
};

}  // namespace strandlog::wire
