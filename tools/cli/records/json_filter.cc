#include "tools/cli/records/json_filter.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/printable.h"

namespace strandlog::tools {
namespace {

Result<std::vector<std::string>> parse_json_path(const std::string& path) {
  std::vector<std::string> steps;
  if (path.starts_with('/')) {
    try {
      for (nlohmann::json::json_pointer pointer(path); !pointer.empty(); pointer.pop_back())
        steps.insert(steps.begin(), pointer.back());
    } catch (const nlohmann::json::exception&) {
      return Error{Code::kInvalidArgument,
                   "--field: \"" + printable(path) + "\" is no JSON Pointer"};
    }
    return steps;
  }
  // jq and JSONPath begin with these.
  size_t at = path.starts_with("$.") ? 2 : path.starts_with('.') ? 1 : 0;
  for (size_t end = 0; end != std::string::npos; at = end + 1) {
    end = path.find('.', at);
    steps.push_back(path.substr(at, end - at));
  }
  if (std::ranges::count(steps, "") > 0 || path.find_first_of("[]<>*") != std::string::npos ||
      path.ends_with(' '))
    return Error{Code::kInvalidArgument,
                 "--field has the path \"" + printable(path) +
                     "\"; expected one such as customer.id or items.0.sku, or a JSON Pointer"};
  return steps;
}

const nlohmann::json* find_json_field(const nlohmann::json* node,
                                      const std::vector<std::string>& path) {
  for (const std::string& step : path) {
    if (node->is_array()) {
      const size_t index = parse_decimal<size_t>(step).value_or(SIZE_MAX);
      if (index >= node->size()) return nullptr;
      node = &(*node)[index];
    } else if (const auto member = node->find(step); member != node->end()) {
      node = &*member;
    } else {
      return nullptr;
    }
  }
  return node;
}

}  // namespace

Result<void> JsonFilter::add(const std::string& condition) {
  const size_t equals = condition.find('=');
  if (equals == std::string::npos || equals == 0 || condition[equals + 1] == '=')
    return Error{Code::kInvalidArgument,
                 "--field is \"" + printable(condition) + "\", expected PATH=VALUE or PATH!=VALUE"};
  const bool is_negated = condition[equals - 1] == '!';
  ASSIGN(const auto path, parse_json_path(condition.substr(0, equals - (is_negated ? 1 : 0))));
  const std::string text = condition.substr(equals + 1);
  Field& field = fields_[path];
  (is_negated ? field.unwanted : field.wanted)
      .push_back({text, nlohmann::json::parse(text, nullptr, false)});
  return {};
}

// 42 finds the number and the string, because Protobuf's JSON has 64-bit numbers as strings.
bool JsonFilter::Value::equals(const nlohmann::json& field, std::string_view document) const {
  if (field.is_string() && field.get_ref<const std::string&>() == text) return true;
  // An integer beyond 64 bits is parsed with rounding, so its digits must be there too.
  const bool is_rounded =
      parsed.is_number_float() && text.find_first_of(".eE") == std::string::npos;
  if (is_rounded && document.find(text) == std::string_view::npos) return false;
  return !parsed.is_discarded() && field == parsed;
}

std::optional<bool> JsonFilter::matches(std::string_view text) const {
  const auto document = nlohmann::json::parse(text, nullptr, false);
  if (document.is_discarded() && text.starts_with('{')) return std::nullopt;
  return std::ranges::all_of(fields_, [&](const auto& entry) {
    const nlohmann::json* found = find_json_field(&document, entry.first);
    const auto is_found = [&](const Value& value) {
      return found != nullptr && value.equals(*found, text);
    };
    const Field& field = entry.second;
    return (field.wanted.empty() || std::ranges::any_of(field.wanted, is_found)) &&
           std::ranges::none_of(field.unwanted, is_found);
  });
}

}  // namespace strandlog::tools
