// Members of JSON documents from outside, where anything may be missing or of another type.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace strandlog::wire {

/// Null if it is missing.
inline const nlohmann::json& member_of(const nlohmann::json& object, std::string_view name) {
  static const nlohmann::json kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

/// Empty if it is missing or no string.
inline std::string text_in(const nlohmann::json& object, const std::string& name) {
  const nlohmann::json& value = member_of(object, name);
  return value.is_string() ? value.get<std::string>() : "";
}

}  // namespace strandlog::wire
