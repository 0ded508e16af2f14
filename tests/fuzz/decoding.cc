// Schemas and records from outside: whatever decodes is JSON, within the limits.
#include <nlohmann/json.hpp>

#include "base/printable.h"
#include "base/system_env.h"
#include "tests/fuzz/entries.h"
#include "wire/decoding/avro.h"
#include "wire/decoding/json_text.h"
#include "wire/decoding/protobuf.h"
#include "wire/decoding/record_decoder.h"
#include "wire/decoding/shown_field.h"

namespace strandlog::fuzz {
namespace {

/// An input is a document, the byte 0xff, and a payload.
std::pair<std::string, std::string> document_and_payload(ByteView input) {
  const std::string text(text_of(input));
  const size_t separator = text.find('\xff');
  return {text.substr(0, separator), text.substr(separator + 1)};
}

void check_decoded(const Result<std::string>& json) {
  CHECK(!json.ok() || (json->size() <= decoding::kMaxJsonBytes && nlohmann::json::accept(*json)));
}

void compile_and_decode(decoding::Compiler compile, const std::string& text,
                        const std::string& payload) {
  if (const auto schema = compile({{"root", text}}); schema.ok())
    check_decoded((*schema)->decode(payload));
}

}  // namespace

void feed_avro(ByteView input) {
  const auto [text, payload] = document_and_payload(input);
  compile_and_decode(decoding::compile_avro, text, payload);
}

void feed_protobuf(ByteView input) {
  const auto [text, payload] = document_and_payload(input);
  compile_and_decode(decoding::compile_protobuf, text, payload);
  compile_and_decode(decoding::compile_protobuf, base64(text), payload);
}

void feed_registry(ByteView input) {
  const auto parts = document_and_payload(input);
  const auto download = [&](const std::string& path) -> Result<std::string> {
    CHECK(path.starts_with("/s") && path.find("/../") == std::string::npos &&
          printable(path) == path);
    return parts.first;
  };
  SystemClock clock;
  decoding::RecordDecoder decoder(download, decoding::compile_protobuf, clock);
  if (const auto decoded = decoder.decode(parts.second)) check_decoded(decoded->json);
  if (const auto decoded = decoder.decode(parts.second, {"t", true, parts.second}))
    check_decoded(decoded->json);
  if (const auto decoded = decoder.decode(parts.second, {"t"})) check_decoded(decoded->json);
  decoding::ShownField field(parts.second, &decoder);
  CHECK(decoding::FieldMatcher(parts.second, true).matches(field));
  (void)decoding::FieldMatcher(parts.first, false).matches(field);
  CHECK(decoding::without_escapes(parts.second).size() <= parts.second.size());
}

}  // namespace strandlog::fuzz
