#include "base/text_file.h"

#include <unicode/ucnv.h>
#include <unicode/unistr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <system_error>
#include <utility>

#include "base/printable.h"

namespace strandlog {

std::string_view marked_encoding(std::string_view start) {
  UErrorCode error = U_ZERO_ERROR;
  const char* name = ucnv_detectUnicodeSignature(
      start.data(), static_cast<int32_t>(std::min<size_t>(start.size(), 4)), nullptr, &error);
  // ICU knows more marks. That of UTF-7 is ordinary text, with which a password may begin.
  constexpr std::array<std::string_view, 5> kAccepted = {"UTF-8", "UTF-16BE", "UTF-16LE",
                                                         "UTF-32BE", "UTF-32LE"};
  return name != nullptr && std::ranges::find(kAccepted, name) != kAccepted.end() ? name : "";
}

/// ICU's conversion of one stream to UTF-8.
class TextDecoder::Converter {
 public:
  explicit Converter(std::string_view encoding) : encoding_(encoding) {
    UErrorCode error = U_ZERO_ERROR;
    icu_.adoptInstead(ucnv_open(encoding_.c_str(), &error));
    utf8_.adoptInstead(ucnv_open("UTF-8", &error));
    ucnv_setToUCallBack(icu_.getAlias(), UCNV_TO_U_CALLBACK_STOP, nullptr, nullptr, nullptr,
                        &error);
    CHECK(U_SUCCESS(error));
  }

  const std::string& encoding() const { return encoding_; }

  /// False if it has stopped at invalid bytes. `text` gets the whole characters before them.
  bool convert(std::string_view bytes, bool is_last, std::string& text) {
    const char* source = bytes.data();
    UErrorCode error = U_ZERO_ERROR;
    text.resize_and_overwrite(2 * bytes.size() + 8, [&](char* begin, size_t room) {
      char* end = begin;
      ucnv_convertEx(utf8_.getAlias(), icu_.getAlias(), &end, begin + room, &source,
                     source + bytes.size(), units_.data(), &first_unit_, &units_end_,
                     units_.data() + units_.size(), 0, static_cast<UBool>(is_last), &error);
      return static_cast<size_t>(end - begin);
    });
    if (U_FAILURE(error) != 0)
      icu::UnicodeString(0, first_unit_, static_cast<int32_t>(units_end_ - first_unit_))
          .toUTF8String(text);
    return U_SUCCESS(error) != 0;
  }

 private:
  const std::string encoding_;
  icu::LocalUConverterPointer icu_, utf8_;
  std::array<UChar, 1024> units_{};  ///< between the two converters; UTF-8 does not pass through it
  UChar* first_unit_ = units_.data();
  UChar* units_end_ = units_.data();
};

TextDecoder::TextDecoder() = default;
TextDecoder::~TextDecoder() = default;

// A NUL follows `text`.
Result<void> TextDecoder::append_lines(std::string_view text, std::string& out) {
  constexpr std::string_view kMark = "\ufeff";
  while (!text.empty()) {
    if (std::exchange(is_after_return_, false) && text.front() == '\n') text.remove_prefix(1);
    // Files that were joined have a mark at the start of each.
    while (is_line_start_ && text.starts_with(kMark)) text.remove_prefix(kMark.size());
    size_t length = std::strcspn(text.data(), "\n\r");
    while (has_mark_ && length < text.size() && text[length] == '\0')
      length += 1 + std::strcspn(text.data() + length + 1, "\n\r");
    out.append(text.substr(0, length));
    is_line_start_ &= length == 0;
    if (length == text.size()) break;
    if (text[length] == '\0') {
      return Error{Code::kInvalidArgument,
                   "line " + std::to_string(line_) + " has a NUL byte; save the file as UTF-8"};
    }
    out.push_back('\n');
    ++line_;
    is_line_start_ = true;
    is_after_return_ = text[length] == '\r';
    text.remove_prefix(length + 1);
  }
  return {};
}

Result<void> TextDecoder::decode(std::string_view bytes, bool is_last, std::string& out) {
  if (!converter_) {
    bytes = start_.append(bytes);
    // No mark has a line end, so a short line that a person has typed need not wait for more.
    if (bytes.size() < 4 && !is_last && !bytes.ends_with('\n')) return {};
    const std::string_view marked = marked_encoding(bytes);
    has_mark_ = !marked.empty();
    converter_ = std::make_unique<Converter>(has_mark_ ? marked : "UTF-8");
  }
  std::string text;
  const bool is_valid = converter_->convert(bytes, is_last, text);
  TRY(append_lines(text, out));
  if (is_valid) return {};
  return Error{Code::kInvalidArgument, "line " + std::to_string(line_) + " is not valid " +
                                           converter_->encoding() + "; save the file as UTF-8"};
}

Result<std::string> read_text_file(const std::string& path, const std::string& what,
                                   size_t max_mebibytes) {
  auto unreadable = [&](const std::string& why, Code code = Code::kInvalidArgument) {
    return Error{code, "cannot read " + what + " " + printable(path) + ": " + why};
  };
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "rbe"), std::fclose);
  if (!file) {
    const int error = errno;
    const bool is_absent = error == ENOENT || error == ENOTDIR;
    return unreadable(std::generic_category().message(error),
                      is_absent ? Code::kNotFound : Code::kInvalidArgument);
  }
  TextDecoder decoder;
  std::string text;
  std::array<char, 65536> block{};
  for (bool is_last = false; !is_last;) {
    const size_t count = std::fread(block.data(), 1, block.size(), file.get());
    if (std::ferror(file.get()) != 0) return unreadable(std::generic_category().message(errno));
    is_last = count < block.size();
    const auto decoded = decoder.decode({block.data(), count}, is_last, text);
    if (!decoded.ok()) return unreadable(decoded.error().text);
    if (text.size() <= max_mebibytes << 20) continue;
    text.resize(max_mebibytes << 20);
    return unreadable("it is larger than " + std::to_string(max_mebibytes) +
                      " MiB, which it reaches in line " +
                      std::to_string(std::ranges::count(text, '\n') + 1));
  }
  return text;
}

Result<std::string> read_password_file(const std::string& path, const std::string& what) {
  const auto refused = [&](const char* why) { return Error{Code::kInvalidArgument, what + why}; };
  auto text = read_text_file(path, "the password file");
  if (!text.ok() && text.error().code == Code::kNotFound)
    return refused(": the file does not exist; give a path to a file");
  if (!text.ok() && ::access(path.c_str(), R_OK) != 0)
    return refused(": the file cannot be opened; check its permissions");
  if (!text.ok()) return text.error();  // the path exists, so it is no password
  while (text->ends_with('\n')) text->pop_back();
  // Clients cannot send such a password.
  if (text->find('\0') != std::string::npos) return refused(": the file has a NUL character");
  if (text->find('\n') != std::string::npos) return refused(": the file must have one line");
  return text;
}

}  // namespace strandlog
