// Text as editors and shells save it: byte-order marks, UTF-16, and CRLF or CR line ends.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strandlog {

enum class TextEncoding { kPlain, kUtf8WithMark, kUtf16Little, kUtf16Big, kUtf32 };

/// By the byte-order mark, or by the zero bytes of UTF-16 that begins with two ASCII characters.
/// Four bytes are enough.
TextEncoding detect_encoding(std::string_view start);

/// Turns a stream of such text into UTF-8 with "\n" line ends and no byte-order mark. Bytes of
/// plain input that are not UTF-8 stay as they are.
class TextDecoder {
 public:
  /// Appends what `bytes` complete to `out`, which must still hold the unfinished line. `is_last`:
  /// nothing follows. kInvalidArgument, with the line, for UTF-32 and for invalid UTF-16.
  Result<void> decode(std::string_view bytes, bool is_last, std::string& out);

 private:
  Result<void> decode_utf16(bool is_last, std::string& out);
  void put(char byte, std::string& out);
  void put_code_point(uint32_t code_point, std::string& out);

  std::optional<TextEncoding> encoding_;
  std::string pending_;
  size_t line_bytes_ = 0;
  bool is_after_return_ = false;
  uint64_t line_ = 1;
};

/// The whole of a file of at most `max_mebibytes`, decoded. `what` names it in errors, such as "the
/// profile". kNotFound if it does not exist, kInvalidArgument for other reasons.
Result<std::string> read_text_file(const std::string& path, const std::string& what,
                                   size_t max_mebibytes = 64);

/// The only line of a text file. Errors name `what`, and neither the content nor the path, which
/// may be a password given by mistake.
Result<std::string> read_password_file(const std::string& path, const std::string& what);

}  // namespace strandlog
