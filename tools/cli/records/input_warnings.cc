#include "tools/cli/records/input_warnings.h"

#include "base/text_file.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

void InputWarnings::warn(Kind kind, uint64_t number, const std::string& text) {
  warned_.insert(kind);
  print_warning("line " + std::to_string(number) + " " + text);
}

void InputWarnings::check_bytes(uint64_t number, std::string_view line) {
  const std::string encoding(number == 1 ? marked_encoding(line) : "");
  if (!encoding.empty()) {
    warn(Kind::kEncoding, number,
         "begins with the byte-order mark of " + encoding +
             ", and its bytes are sent unchanged; --text removes the mark and sends UTF-8");
  }
  // A file with CR line ends is one long line.
  const bool has_return =
      line.ends_with('\r') || (number == 1 && line.find('\r') != std::string_view::npos);
  if (has_return && is_new(Kind::kCarriageReturn)) {
    warn(Kind::kCarriageReturn, number,
         "has a carriage return, which is sent as part of the value; --text treats it as a line "
         "end");
  }
}

}  // namespace strandlog::tools
