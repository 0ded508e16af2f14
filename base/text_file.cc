#include "base/text_file.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <system_error>

#include "base/printable.h"

namespace strandlog {
namespace {
constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

bool is_ascii_text(char c) { return (c >= ' ' && c <= '~') || c == '\t' || c == '\r' || c == '\n'; }
}  // namespace

TextEncoding detect_encoding(std::string_view start) {
  using namespace std::string_view_literals;
  if (start.starts_with("\xff\xfe\0\0"sv) || start.starts_with("\0\0\xfe\xff"sv)) {
    return TextEncoding::kUtf32;
  }
  if (start.starts_with(kUtf8Mark)) return TextEncoding::kUtf8WithMark;
  if (start.starts_with("\xff\xfe")) return TextEncoding::kUtf16Little;
  if (start.starts_with("\xfe\xff")) return TextEncoding::kUtf16Big;
  if (start.size() < 4) return TextEncoding::kPlain;
  auto has_ascii_at = [&](size_t at) {
    return is_ascii_text(start[at]) && is_ascii_text(start[at + 2]) && start[1 - at] == 0 &&
           start[3 - at] == 0;
  };
  if (has_ascii_at(0)) return TextEncoding::kUtf16Little;
  return has_ascii_at(1) ? TextEncoding::kUtf16Big : TextEncoding::kPlain;
}

void TextDecoder::put(char byte, std::string& out) {
  const bool is_second_of_crlf = byte == '\n' && is_after_return_;
  is_after_return_ = byte == '\r';
  if (is_second_of_crlf) return;
  out.push_back(is_after_return_ ? '\n' : byte);
  ++line_bytes_;
  // Files that were joined have a mark at the start of each.
  const bool is_mark = line_bytes_ == kUtf8Mark.size() && out.ends_with(kUtf8Mark);
  if (is_mark) out.resize(out.size() - kUtf8Mark.size());
  if (!is_mark && out.back() == '\n') ++line_;
  if (is_mark || out.back() == '\n') line_bytes_ = 0;
}

void TextDecoder::put_code_point(uint32_t code_point, std::string& out) {
  if (code_point < 0x80) return put(static_cast<char>(code_point), out);
  constexpr std::array<uint32_t, 4> kLeadBits = {0, 0xc0, 0xe0, 0xf0};
  size_t following = code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
  put(static_cast<char>(kLeadBits.at(following) | code_point >> (6 * following)), out);
  while (following-- > 0)
    put(static_cast<char>(0x80 | (code_point >> (6 * following) & 0x3f)), out);
}

Result<void> TextDecoder::decode_utf16(bool is_last, std::string& out) {
  const size_t low_byte = encoding_ == TextEncoding::kUtf16Little ? 0 : 1;
  auto unit_at = [&](size_t at) {
    return static_cast<uint32_t>(static_cast<uint8_t>(pending_[at + low_byte]) |
                                 static_cast<uint8_t>(pending_[at + 1 - low_byte]) << 8);
  };
  size_t at = 0;
  bool is_valid = true;
  while (is_valid && pending_.size() - at >= 2) {
    const uint32_t unit = unit_at(at);
    if (unit < 0xd800 || unit > 0xdfff) {
      put_code_point(unit, out);
      at += 2;
      continue;
    }
    if (pending_.size() - at < 4) break;
    const uint32_t second = unit_at(at + 2);
    is_valid = unit < 0xdc00 && second >= 0xdc00 && second <= 0xdfff;
    if (is_valid) put_code_point(0x10000 + ((unit - 0xd800) << 10) + (second - 0xdc00), out);
    at += 4;
  }
  pending_.erase(0, at);
  if (is_valid && (!is_last || pending_.empty())) return {};
  return Error{Code::kInvalidArgument, "line " + std::to_string(line_) + " is not valid UTF-16"};
}

Result<void> TextDecoder::decode(std::string_view bytes, bool is_last, std::string& out) {
  pending_.append(bytes);
  if (!encoding_) {
    // A short line that a person has typed must not wait for more.
    const bool is_short_line = pending_.size() >= 2 && pending_.back() == '\n' &&
                               std::all_of(pending_.begin(), pending_.end(), is_ascii_text);
    if (pending_.size() < 4 && !is_last && !is_short_line) return {};
    encoding_ = detect_encoding(pending_);
  }
  if (encoding_ == TextEncoding::kUtf32) {
    return Error{Code::kInvalidArgument, "line 1 is UTF-32; save the file as UTF-8"};
  }
  if (encoding_ == TextEncoding::kUtf16Little || encoding_ == TextEncoding::kUtf16Big) {
    return decode_utf16(is_last, out);
  }
  for (const char byte : pending_) put(byte, out);
  pending_.clear();
  return {};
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
  auto text = read_text_file(path, what);
  if (!text.ok() && text.error().code == Code::kNotFound)
    return refused(": the file does not exist; give a path to a file");
  if (!text.ok() && ::access(path.c_str(), R_OK) != 0)
    return refused(": the file cannot be opened; check its permissions");
  if (!text.ok())
    return refused(": cannot read the file as text; give a path to a file in UTF-8 or UTF-16");
  while (text->ends_with('\n')) text->pop_back();
  // Clients send passwords in UTF-8, so another encoding would store one that nobody can type.
  if (!is_utf8(*text) || text->find('\0') != std::string::npos)
    return refused(": the file is not UTF-8; save it as UTF-8");
  if (text->find('\n') != std::string::npos) return refused(": the file must have one line");
  return text;
}

}  // namespace strandlog
