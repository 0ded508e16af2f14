// JsonWriter: builds one line of JSON, within the limits of decoding.
#pragma once

#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string>

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

/// It writes nothing after it has reached a limit. Decoders call check() before each value.
class JsonWriter {
 public:
  void open(char bracket);
  void close(char bracket);
  void key(std::string_view name);
  /// Bytes that are not UTF-8 become U+FFFD.
  void string(std::string_view text);
  /// As base64.
  void bytes(std::string_view data);
  /// `text` is JSON already.
  void literal(std::string_view text);
  void boolean(bool value) { literal(value ? "true" : "false"); }

  /// The shortest text that gives the same number. Those that JSON lacks become strings.
  template <class Number>
  void number(Number value) {
    if (std::isnan(value)) return string("NaN");
    if (std::isinf(value)) return string(value > 0 ? "Infinity" : "-Infinity");
    std::array<char, 32> text{};
    literal({text.data(), std::to_chars(text.begin(), text.end(), value).ptr});
  }

  Result<void> check() const { return error_ ? Result<void>(*error_) : Result<void>(); }
  Result<std::string> finish() &&;

 private:
  void append(std::string_view text);

  std::string json_;
  size_t depth_ = 0;
  size_t items_ = 0;
  bool needs_comma_ = false;
  std::optional<Error> error_;
};

}  // namespace strandlog::decoding
