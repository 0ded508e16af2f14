#include "wire/http/target.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

namespace strandlog::http {
namespace {

/// Removes and returns the text up to `separator`.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

Result<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      decoded += text[at];
      continue;
    }
    const std::string_view digits = text.substr(at + 1, 2);
    const char* const end = digits.data() + digits.size();
    uint8_t byte = 0;
    if (digits.size() != 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end)
      return Error{Code::kInvalidArgument, "% must be followed by two hexadecimal digits"};
    decoded += static_cast<char>(byte);
    at += 2;
  }
  return decoded;
}

std::string percent_encoded(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
        c == '.' || c == '_') {
      encoded += c;
    } else {
      encoded.append({'%', kDigits[byte >> 4], kDigits[byte & 15]});
    }
  }
  return encoded;
}

}  // namespace

Result<Target> parse_target(std::string_view text) {
  if (!text.starts_with('/')) return Error{Code::kInvalidArgument, "the path must begin with /"};
  Target target;
  for (std::string_view path = take_until(text, '?'); !path.empty();) {
    ASSIGN(std::string segment, percent_decoded(take_until(path, '/')));
    if (!segment.empty()) target.path.push_back(std::move(segment));
  }
  while (!text.empty()) {
    std::string_view parameter = take_until(text, '&');
    if (parameter.empty()) continue;
    ASSIGN(std::string name, percent_decoded(take_until(parameter, '=')));
    ASSIGN(std::string value, percent_decoded(parameter));
    if (!target.query.emplace(std::move(name), std::move(value)).second)
      return Error{Code::kInvalidArgument, "a query parameter is given twice"};
  }
  return target;
}

std::string to_text(const Target& target) {
  std::string text = target.path.empty() ? "/" : "";
  for (const std::string& segment : target.path) text.append("/").append(percent_encoded(segment));
  char separator = '?';
  for (const auto& [name, value] : target.query) {
    text += std::exchange(separator, '&');
    text.append(percent_encoded(name)).append("=").append(percent_encoded(value));
  }
  return text;
}

}  // namespace strandlog::http
