#include "broker/http/shown_record.h"

#include <algorithm>
#include <array>

#include "base/printable.h"

namespace strandlog::http {
namespace {

/// It does not end inside a character.
std::string_view first_part(std::string_view text, size_t limit) {
  while (limit < text.size() && (text[limit] & 0xc0) == 0x80) --limit;
  return text.substr(0, limit);
}

NullableField record_field(const std::optional<ByteView>& bytes, decoding::FieldSource source,
                           const std::vector<HeaderView>& headers,
                           decoding::RecordDecoder* decoder) {
  if (!bytes) return std::nullopt;
  for (const HeaderView& header : headers) {
    if (header.key == source.header_name() && header.value)
      source.schema_header = text_of(*header.value);
  }
  return decoding::ShownField(text_of(*bytes), decoder, source);
}

/// Cut at `limit`. Adds about the size of the result to `bytes`.
Json field_json(NullableField& shown, size_t limit, size_t& bytes) {
  constexpr size_t kOverhead = 64;
  constexpr std::array kForms = {"json", "text", "integer", "hex"};
  if (!shown) return {};
  const std::string_view whole = shown->bytes();
  const bool is_binary = !shown->is_text();
  const std::string_view part = is_binary ? whole.substr(0, limit) : first_part(whole, limit);
  bytes += part.size() + kOverhead;
  Json field = {{"data", is_binary ? base64(part) : std::string(part)},
                {"encoding", is_binary ? "base64" : "utf8"},
                {"bytes", whole.size()},
                {"truncated", part.size() < whole.size()}};
  if (const auto id = decoding::schema_id_of(whole)) field["schema_id"] = *id;
  if (const std::string* json = shown->decoded_json()) {
    field["decoded"] = first_part(*json, limit);
    field["decoded_truncated"] = json->size() > limit;
    bytes += std::min(json->size(), limit);
  }
  if (const auto& decoded = shown->decoded()) {
    if (decoded->schema.guid.empty()) field["schema_id"] = decoded->schema.id;
    if (!decoded->schema.guid.empty()) field["schema_guid"] = decoded->schema.guid;
    if (!decoded->schema_type.empty()) field["schema_type"] = decoded->schema_type;
  }
  if (const Error* error = shown->decode_error()) field["decode_error"] = error->text;
  field["form"] = kForms.at(static_cast<size_t>(shown->form()));
  if (const std::string integer = shown->integer(); is_binary && !integer.empty())
    field["integer"] = integer;
  return field;
}

}  // namespace

ShownRecord::ShownRecord(const RecordView& view, std::string_view topic,
                         decoding::RecordDecoder* decoder)
    : record(view) {
  std::vector<HeaderView> headers;
  if (decoder != nullptr) decode_headers(view, kMaxSearchedHeaders, headers);
  key = record_field(view.key, {topic, true}, headers, decoder);
  value = record_field(view.value, {topic, false}, headers, decoder);
}

Json ShownRecord::json(const char* transaction, size_t field_bytes, size_t& bytes) {
  constexpr size_t kMaxHeaders = 64;
  const size_t headers_end = bytes + 32 * field_bytes;
  Json headers = Json::array();
  std::vector<HeaderView> first;
  const size_t header_count = decode_headers(record, kMaxHeaders, first);
  for (const HeaderView& header : first) {
    if (bytes >= headers_end) break;
    NullableField name = header_field(view_of(header.key)), data = header_field(header.value);
    headers.push_back({{"key", field_json(name, field_bytes, bytes)},
                       {"value", field_json(data, field_bytes, bytes)}});
  }
  Json shown = {{"offset", record.offset.value},
                {"timestamp_ms", record.timestamp_ms},
                {"key", field_json(key, field_bytes, bytes)},
                {"value", field_json(value, field_bytes, bytes)},
                {"header_count", header_count},
                {"headers", std::move(headers)}};
  if (transaction != nullptr) shown["transaction"] = transaction;
  return shown;
}

}  // namespace strandlog::http
