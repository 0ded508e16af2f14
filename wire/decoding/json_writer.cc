#include "wire/decoding/json_writer.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/printable.h"

namespace strandlog::decoding {

void JsonWriter::append(std::string_view text) {
  if (json_.size() + text.size() > kMaxJsonBytes)
    error_ = Error{Code::kTooLarge, "its JSON has more than 16 MiB"};
  if (!error_) json_ += text;
}

void JsonWriter::literal(std::string_view text) {
  if (++items_ > kMaxItems) error_ = too_many_items();
  if (std::exchange(needs_comma_, true)) append(",");
  append(text);
}

void JsonWriter::open(char bracket) {
  if (++depth_ > kMaxDepth) error_ = too_deep();
  literal({&bracket, 1});
  needs_comma_ = false;
}

void JsonWriter::close(char bracket) {
  --depth_;
  append({&bracket, 1});
  needs_comma_ = true;
}

void JsonWriter::key(std::string_view name) {
  string(name);
  --items_;  // it counts together with its value
  append(":");
  needs_comma_ = false;
}

void JsonWriter::string(std::string_view text) {
  // In pieces, because escapes can make a text six times as long.
  constexpr size_t kPieceBytes = 64u << 10;
  const auto is_plain = [](uint8_t byte) {
    return byte >= ' ' && byte < 0x80 && byte != '"' && byte != '\\';
  };
  literal("\"");
  while (!text.empty() && !error_) {
    size_t size = std::min(text.size(), kPieceBytes);
    while (size < std::min(text.size(), kPieceBytes + 3) && (text[size] & 0xc0) == 0x80) ++size;
    const std::string_view piece = text.substr(0, size);
    if (std::ranges::all_of(piece, is_plain)) {
      append(piece);
    } else {
      const std::string quoted =
          nlohmann::json(piece).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
      append(std::string_view(quoted).substr(1, quoted.size() - 2));
    }
    text.remove_prefix(size);
  }
  append("\"");
}

// What is cut off here is beyond the limit anyway.
void JsonWriter::bytes(std::string_view data) { string(base64(data.substr(0, kMaxJsonBytes))); }

Result<std::string> JsonWriter::finish() && {
  TRY(check());
  return std::move(json_);
}

}  // namespace strandlog::decoding
