// Text files: UTF-8, or the encoding that a byte-order mark names, with any line ends.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strandlog {

/// The encoding that the byte-order mark at the start names, such as "UTF-16LE". Empty without one.
std::string_view marked_encoding(std::string_view start);

/// Turns a stream of such text into UTF-8 with "\n" line ends and no byte-order mark.
class TextDecoder {
 public:
  TextDecoder();
  ~TextDecoder();

  /// Appends what `bytes` complete to `out`. `is_last`: nothing follows. kInvalidArgument, with the
  /// line, for bytes that are invalid in the encoding, and for a NUL in text without a mark.
  Result<void> decode(std::string_view bytes, bool is_last, std::string& out);

 private:
  class Converter;

  Result<void> append_lines(std::string_view text, std::string& out);

  std::string start_;  ///< the first bytes, until they are enough for a mark
  std::unique_ptr<Converter> converter_;
  bool has_mark_ = false;
  bool is_line_start_ = true;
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
