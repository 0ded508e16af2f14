// JsonFilter: selects JSON values by their fields, for --field.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::tools {

/// Each path must have one of the values that `=` gives it, and none of those that `!=` gives it.
class JsonFilter {
 public:
  /// PATH=VALUE or PATH!=VALUE. PATH has names and indexes between dots, or is a JSON Pointer.
  Result<void> add(const std::string& condition);
  bool is_empty() const { return fields_.empty(); }
  /// A text that is no JSON has no fields. Nothing if it begins like an object, and is invalid.
  std::optional<bool> matches(std::string_view text) const;

 private:
  struct Value {
    std::string text;
    nlohmann::json parsed;  ///< discarded if the text is no JSON

    bool equals(const nlohmann::json& field, std::string_view document) const;
  };
  struct Field {
    std::vector<Value> wanted, unwanted;
  };
  std::map<std::vector<std::string>, Field> fields_;
};

}  // namespace strandlog::tools
