// The endpoint that returns a condition's runbook from the manual.
#include <algorithm>
#include <cctype>
#include <sstream>

#include "base/conditions/kinds.h"
#include "base/option_types.h"
#include "broker/http/api.h"
#include "broker/http/console_files.h"

namespace strandlog::http {
namespace {

std::string anchor_of(std::string_view title) {
  std::string anchor = lowercase(trimmed(title));
  std::ranges::replace(anchor, ' ', '-');
  std::erase_if(anchor, [](unsigned char one) { return one != '-' && std::isalnum(one) == 0; });
  return anchor;
}

/// From that Markdown heading to the next one that is not below it.
std::string section_of(std::string_view page, std::string_view anchor) {
  std::istringstream lines{std::string(page)};
  std::string section;
  size_t own_level = 0;
  bool is_code = false;
  for (std::string line; std::getline(lines, line);) {
    is_code ^= line.starts_with("```");
    if (!is_code && line.starts_with('#')) {
      const size_t level = line.find(' ');
      if (level <= own_level) break;
      if (anchor_of(line.substr(level + 1)) == anchor) own_level = level;
    }
    if (own_level > 0) section.append(line).append("\n");
  }
  return section;
}

}  // namespace

Result<Json> get_runbook(const std::string& condition) {
  const auto* kind = std::ranges::find(kConditionKinds, condition, &ConditionKind::name);
  if (kind == std::end(kConditionKinds))
    return Error{Code::kNotFound, "this broker knows no such condition"};
  const size_t hash = kind->runbook.find('#');
  const std::string_view page = runbook_pages().at(kind->runbook.substr(0, hash));
  return Json{{"condition", condition},
              {"meaning", kind->meaning},
              {"runbook", Condition::of(*kind, "").runbook},
              {"markdown", hash == std::string_view::npos
                               ? std::string(page)
                               : section_of(page, kind->runbook.substr(hash + 1))}};
}

}  // namespace strandlog::http
