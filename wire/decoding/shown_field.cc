#include "wire/decoding/shown_field.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/decimal.h"
#include "base/endian.h"
#include "base/printable.h"
#include "wire/decoding/json_text.h"

namespace strandlog::decoding {
namespace {

constexpr std::string_view kJsonBlanks = " \t\r\n";

bool begins_like_json(std::string_view text) {
  const size_t first = text.find_first_not_of(kJsonBlanks);
  return first != std::string_view::npos && (text[first] == '{' || text[first] == '[');
}

/// The text need not be JSON. A blank between two words stays.
std::string json_tokens(std::string_view text, bool is_in_string = false) {
  const auto is_mark = [](char letter) {
    return std::string_view("{}[],:").find(letter) != std::string_view::npos;
  };
  std::string tokens;
  for (size_t i = 0; i < text.size(); ++i) {
    if (!is_in_string && kJsonBlanks.find(text[i]) != std::string_view::npos) {
      const size_t next = std::min(text.find_first_not_of(kJsonBlanks, i), text.size());
      if (!tokens.empty() && !is_mark(tokens.back()) && next < text.size() && !is_mark(text[next]))
        tokens += ' ';
      i = next - 1;
      continue;
    }
    tokens += text[i];
    if (text[i] == '"') is_in_string = !is_in_string;
    if (text[i] == '\\' && i + 1 < text.size()) tokens += text[++i];
  }
  return without_escapes(tokens);
}

/// As it arrives from the console: an escape character is shown as its picture, and a search field
/// turns a line end into a space.
std::string as_pasted(std::string_view text) {
  std::string pasted;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text.substr(i, 2) == "\r\n") continue;
    if (text[i] == '\x1b') {
      pasted += "\u241b";
    } else {
      pasted += text[i] == '\n' || text[i] == '\r' ? ' ' : text[i];
    }
  }
  return pasted;
}

/// "00 1f ff"
std::optional<std::string> bytes_of_hex(std::string_view text) {
  if (text.size() % 3 != 2) return std::nullopt;
  std::string bytes;
  for (size_t i = 0; i < text.size(); i += 3) {
    uint8_t byte = 0;
    const char* end = text.data() + i + 2;
    if (std::from_chars(text.data() + i, end, byte, 16).ptr != end || (i > 0 && text[i - 1] != ' '))
      return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

/// A field as JSON lines show it, with or without the quotes.
std::optional<std::string> bytes_of_json_string(const std::string& text) {
  if (text.find('\\') == std::string::npos) return std::nullopt;
  auto parsed =
      nlohmann::json::parse(text.starts_with('"') ? text : '"' + text + '"', nullptr, false);
  if (!parsed.is_string()) return std::nullopt;
  return parsed.get<std::string>();
}

}  // namespace

// Small integers and many Avro records are valid UTF-8.
bool ShownField::is_text() const {
  const auto is_control = [](uint8_t byte) {
    return byte == 0x7f ||
           (byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r' && byte != 0x1b);
  };
  return std::ranges::none_of(bytes_, is_control) && is_utf8(bytes_);
}

std::string ShownField::integer() const {
  if (bytes_.size() > sizeof(int64_t) || !std::has_single_bit(bytes_.size())) return "";
  uint64_t bits = (bytes_.front() & 0x80) != 0 ? UINT64_MAX : 0;
  for (const char byte : bytes_) bits = bits << 8 | static_cast<uint8_t>(byte);
  return std::to_string(static_cast<int64_t>(bits));
}

const std::optional<Decoded>& ShownField::decoded() {
  if (RecordDecoder* decoder = std::exchange(decoder_, nullptr))
    decoded_ = decoder->decode(bytes_, source_);
  return decoded_;
}

const std::string* ShownField::decoded_json() {
  const std::optional<Decoded>& result = decoded();
  return result && result->json.ok() ? &*result->json : nullptr;
}

ShownField::Form ShownField::form() {
  if (decoded_json() != nullptr) return Form::kJson;
  if (is_text())
    return begins_like_json(bytes_) && nlohmann::json::accept(bytes_) ? Form::kJson : Form::kText;
  return bytes_.size() == 4 || bytes_.size() == 8 ? Form::kInteger : Form::kHex;
}

std::string ShownField::printed_field(std::string_view bytes,
                                      const std::optional<Decoded>& decoded) {
  if (!decoded) return std::string(bytes);
  return decoded->json.ok() ? *decoded->json : base64(bytes);
}

FieldMatcher::FieldMatcher(std::string text, bool is_exact)
    : text_(std::move(text)),
      is_exact_(is_exact),
      from_hex_(bytes_of_hex(text_)),
      from_json_(bytes_of_json_string(text_)) {
  if (auto bytes = from_base64(text_); bytes.ok()) from_base64_ = std::move(*bytes);
  if (text_.find_first_of("\"{}[]") == std::string::npos) return;
  as_json_.push_back(json_tokens(text_));
  if (!is_exact_) as_json_.push_back(json_tokens(text_, true));
}

bool FieldMatcher::has(std::string_view field, const std::string& text) const {
  if (is_exact_ || field.empty()) return field == text;
  return memmem(field.data(), field.size(), text.data(), text.size()) != nullptr;
}

bool FieldMatcher::matches_text(std::string_view field) const {
  if (has(field, text_)) return true;
  if (field.find('\\') != std::string_view::npos && has(without_escapes(field), text_)) return true;
  if (field.find_first_of("\r\n\x1b") != std::string_view::npos && has(as_pasted(field), text_))
    return true;
  if (as_json_.empty() || (is_exact_ && !begins_like_json(field))) return false;
  const std::string tokens = json_tokens(field);
  return std::ranges::any_of(as_json_, [&](const std::string& text) { return has(tokens, text); });
}

// Two digits could be a number, so they count as hex only for a field of one byte.
bool FieldMatcher::matches_binary(const ShownField& field) const {
  if (!text_.empty() && text_ == field.integer()) return true;
  if (field.bytes() == from_base64_ || field.bytes() == from_hex_) return true;
  return from_hex_ && from_hex_->size() > 1 && has(field.bytes(), *from_hex_);
}

std::vector<std::string> FieldMatcher::index_keys() const {
  if (!is_exact_ || !as_json_.empty()) return {};
  std::vector<std::string> keys{text_};
  for (const auto& bytes : {from_hex_, from_json_, from_base64_}) {
    if (bytes) keys.push_back(*bytes);
  }
  if (const auto number = parse_decimal<int64_t>(text_)) {
    std::array<uint8_t, sizeof *number> bytes{};
    store_be(bytes.data(), static_cast<uint64_t>(*number));
    for (size_t size = 1; size <= bytes.size(); size *= 2)
      keys.emplace_back(text_of(ByteView(bytes).last(size)));
  }
  std::erase_if(keys, [this](const std::string& key) {
    ShownField field(key);
    return !matches(field);
  });
  return keys;
}

bool FieldMatcher::matches(ShownField& field) const {
  if (has(field.bytes(), text_) || (from_json_ && has(field.bytes(), *from_json_))) return true;
  if (field.is_text() ? matches_text(field.bytes()) : matches_binary(field)) return true;
  // Framed JSON is binary, and can be searched without a registry.
  if (!is_exact_ && !as_json_.empty() && schema_id_of(field.bytes()) && matches_text(field.bytes()))
    return true;
  const std::string* json = field.decoded_json();
  if (json == nullptr) return field.decode_error() != nullptr && field.bytes() == from_base64_;
  return matches_text(*json) || (is_exact_ && without_escapes(*json) == '"' + text_ + '"');
}

}  // namespace strandlog::decoding
