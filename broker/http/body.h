// Body: the JSON object of a POST request, read field by field.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/http/json.h"

namespace strandlog::http {

/// Every error is kInvalidArgument, and names the field. A missing field is the same as null.
class Body {
 public:
  /// The highest number that JavaScript represents exactly.
  static constexpr int64_t kMaxNumber = (int64_t{1} << 53) - 1;

  /// Refuses fields that are not in `known`.
  static Result<Body> parse(const std::string& text, const std::vector<std::string>& known);

  const Json& operator[](const std::string& name) const;
  Result<std::optional<std::string>> text(const std::string& name) const;
  Result<std::optional<int64_t>> number(const std::string& name, int64_t min, int64_t max) const;
  Result<bool> flag(const std::string& name) const;
  /// The members of an object. Numbers and booleans become text, and null becomes nothing.
  using Pairs = std::vector<std::pair<std::string, std::optional<std::string>>>;
  Result<Pairs> pairs(const std::string& name) const;

 private:
  Json object_;
};

}  // namespace strandlog::http
