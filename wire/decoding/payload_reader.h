// PayloadReader: takes bytes and zigzag integers off the front of a payload.
#pragma once

#include <cstdint>

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

class PayloadReader {
 public:
  explicit PayloadReader(std::string_view payload) : rest_(payload) {}

  std::string_view rest() const { return rest_; }

  Result<std::string_view> take(uint64_t size) {
    if (size > rest_.size()) return malformed("it ends too early");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  Result<int64_t> integer() {
    uint64_t bits = 0;
    for (int shift = 0;; shift += 7) {
      ASSIGN(const std::string_view next, take(1));
      const uint64_t byte = static_cast<uint8_t>(next.front());
      if (shift == 63 && byte > 1) return malformed("an integer has more than 64 bits");
      bits |= (byte & 0x7f) << shift;
      if (byte < 0x80) return static_cast<int64_t>((bits >> 1) ^ (0 - (bits & 1)));
    }
  }

  /// An integer from 0 to `count` - 1.
  Result<size_t> index(size_t count, const char* what) {
    ASSIGN(const int64_t number, integer());
    if (static_cast<uint64_t>(number) < count) return static_cast<size_t>(number);
    return malformed(std::string(what) + " " + std::to_string(number) + " is out of range");
  }

  /// Bytes that follow their length.
  Result<std::string_view> sized() {
    ASSIGN(const size_t size, index(rest_.size(), "the length"));
    return take(size);
  }

 private:
  std::string_view rest_;
};

}  // namespace strandlog::decoding
