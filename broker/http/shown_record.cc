#include "broker/http/shown_record.h"

#include <algorithm>
#include <cstring>

#include "base/endian.h"
#include "base/printable.h"
#include "wire/decoding/json_text.h"

namespace strandlog::http {
namespace {

/// Small integers and many Avro records are valid UTF-8. Colored log lines have escape characters.
bool is_text(std::string_view bytes) {
  const auto is_control = [](uint8_t byte) {
    return byte == 0x7f ||
           (byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r' && byte != 0x1b);
  };
  return std::ranges::none_of(bytes, is_control) && is_utf8(bytes);
}

/// It does not end inside a character.
std::string_view first_part(std::string_view text, size_t limit) {
  while (limit < text.size() && (text[limit] & 0xc0) == 0x80) --limit;
  return text.substr(0, limit);
}

bool text_matches(std::string_view field, const std::string& text, bool is_exact) {
  const auto has = [&](std::string_view in) {
    return is_exact
               ? in == text
               : !in.empty() && memmem(in.data(), in.size(), text.data(), text.size()) != nullptr;
  };
  return has(field) || (field.find('\\') != std::string_view::npos && is_text(field) &&
                        has(decoding::without_escapes(field)));
}

/// The console shows a space after each name, which most JSON lacks.
std::string compact_form(std::string_view text) {
  std::string compact;
  for (const char one : text) {
    if (one != ' ' || !compact.ends_with("\":")) compact += one;
  }
  return compact;
}

/// As Kafka's IntegerSerializer and LongSerializer write it.
bool is_integer(ByteView bytes, const std::string& digits) {
  if ((bytes.size() != 4 && bytes.size() != 8) || is_text(text_of(bytes))) return false;
  return digits == std::to_string(bytes.size() == 4
                                      ? static_cast<int32_t>(load_be<uint32_t>(bytes.data()))
                                      : static_cast<int64_t>(load_be<uint64_t>(bytes.data())));
}

}  // namespace

const std::string* ShownField::decoded_json() {
  if (decoder_ && !decoded_) decoded_ = decoder_->decode(text_of(*bytes_));
  return decoded_ && decoded_->json.ok() ? &*decoded_->json : nullptr;
}

bool ShownField::matches(const std::string& text, bool is_exact) {
  if (text.empty() || !bytes_) return text.empty();
  const bool has_spaces = !is_exact && text.find("\": ") != std::string::npos;
  const auto is_in = [&](std::string_view field) {
    return text_matches(field, text, is_exact) ||
           (has_spaces && text_matches(field, compact_form(text), false));
  };
  if (is_in(text_of(*bytes_)) || is_integer(*bytes_, text)) return true;
  const std::string* decoded = decoded_json();
  return decoded &&
         (is_in(*decoded) || (is_exact && text_matches(*decoded, '"' + text + '"', true)));
}

Json ShownField::json(size_t limit, size_t& bytes) {
  constexpr size_t kOverhead = 64;
  if (!bytes_) return {};
  const std::string_view whole = text_of(*bytes_);
  const bool is_binary = !is_text(whole);
  const std::string_view shown = is_binary ? whole.substr(0, limit) : first_part(whole, limit);
  bytes += shown.size() + kOverhead;
  Json field = {{"data", is_binary ? base64(shown) : std::string(shown)},
                {"encoding", is_binary ? "base64" : "utf8"},
                {"bytes", whole.size()},
                {"truncated", shown.size() < whole.size()}};
  if (const auto id = decoding::schema_id_of(whole)) field["schema_id"] = *id;
  if (const std::string* decoded = decoded_json()) {
    field["decoded"] = first_part(*decoded, limit);
    field["decoded_truncated"] = decoded->size() > limit;
    bytes += std::min(decoded->size(), limit);
  }
  if (decoded_ && !decoded_->schema_type.empty()) field["schema_type"] = decoded_->schema_type;
  if (const Error* error = decode_error()) field["decode_error"] = error->text;
  return field;
}

Json ShownRecord::json(const char* transaction, size_t field_bytes, size_t& bytes) {
  constexpr size_t kMaxHeaders = 64;
  const size_t headers_end = bytes + 32 * field_bytes;
  Json headers = Json::array();
  std::vector<HeaderView> first;
  const size_t header_count = decode_headers(record, kMaxHeaders, first);
  for (const HeaderView& header : first) {
    if (bytes >= headers_end) break;
    headers.push_back({{"key", ShownField(view_of(header.key)).json(field_bytes, bytes)},
                       {"value", ShownField(header.value).json(field_bytes, bytes)}});
  }
  Json shown = {{"offset", record.offset.value},       {"timestamp_ms", record.timestamp_ms},
                {"key", key.json(field_bytes, bytes)}, {"value", value.json(field_bytes, bytes)},
                {"header_count", header_count},        {"headers", std::move(headers)}};
  if (transaction != nullptr) shown["transaction"] = transaction;
  return shown;
}

}  // namespace strandlog::http
