// Reads the text of the config rows that hold state.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/decimal.h"
#include "broker/common/topic_settings.h"
#include "wire/common_messages.h"

namespace strandlog::broker {

constexpr size_t kTopicIdDigits = 32;

/// Removes and returns the text before the first comma.
inline std::string_view take_field(std::string_view& rest) {
  const std::string_view field = rest.substr(0, rest.find(','));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return field;
}

inline std::optional<TopicId> parse_topic_id(std::string_view text) {
  if (text.size() != kTopicIdDigits || text.find_first_not_of("0123456789abcdef") != text.npos)
    return std::nullopt;
  TopicId id;
  for (size_t i = 0; i < id.bytes.size(); ++i)
    std::from_chars(&text[2 * i], &text[2 * i] + 2, id.bytes[i], 16);
  return id;
}

inline std::optional<std::vector<uint64_t>> parse_numbers(std::string_view list) {
  std::vector<uint64_t> numbers;
  while (!list.empty()) {
    const auto number = parse_decimal<uint64_t>(take_field(list));
    if (!number) return std::nullopt;
    numbers.push_back(*number);
  }
  return numbers;
}

/// It remembers a key whose value is malformed.
class RowReader {
 public:
  explicit RowReader(const SettingMap& row) : row_(row) {}

  /// 0 if the row does not have the key.
  template <class Number = uint64_t>
  Number number(const char* key) {
    const auto parsed = parse_decimal<Number>(row_.contains(key) ? text(key) : "0");
    if (!parsed) malformed_key_ = key;
    return parsed.value_or(0);
  }
  std::string text(const char* key) const {
    const auto found = row_.find(key);
    return found == row_.end() ? "" : found->second;
  }
  std::optional<Error> error(const wire::ConfigEntity& entity) const {
    if (!malformed_key_) return std::nullopt;
    return Error{Code::kCorruption, "the catalog's row \"" + entity.name +
                                        "\" has a malformed value for \"" + *malformed_key_ + "\""};
  }

 protected:
  const SettingMap& row_;
  std::optional<std::string> malformed_key_;
};

}  // namespace strandlog::broker
