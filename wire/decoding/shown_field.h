// How the command, the HTTP API and the console show a key, a value or a header, and how they find
// it again. Every form in which a field is shown matches that field.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "wire/decoding/record_decoder.h"

namespace strandlog::decoding {

/// It refers to the field's bytes, and decodes them when that is first needed.
class ShownField {
 public:
  enum class Form { kJson, kText, kInteger, kHex };

  /// `decoder` is null for headers, and without a registry.
  explicit ShownField(std::string_view bytes, RecordDecoder* decoder = nullptr,
                      FieldSource source = {})
      : bytes_(bytes), decoder_(decoder), source_(source) {}

  std::string_view bytes() const { return bytes_; }
  /// UTF-8 without control characters, except those of colored log lines.
  bool is_text() const;
  /// Of 1, 2, 4 or 8 bytes, as Kafka's serializers write it. Empty for any other size.
  std::string integer() const;
  /// Nothing if the field names no schema.
  const std::optional<Decoded>& decoded();
  /// Null unless decoding has succeeded.
  const std::string* decoded_json();
  /// Null unless decoding was tried, and has failed.
  const Error* decode_error() const {
    return decoded_ && !decoded_->json.ok() ? &decoded_->json.error() : nullptr;
  }
  /// What it most likely is.
  Form form();
  /// What the command prints: the decoded JSON, base64 if decoding has failed, or else the bytes.
  std::string printed() { return printed_field(bytes_, decoded()); }

  static std::string printed_field(std::string_view bytes, const std::optional<Decoded>& decoded);

 private:
  std::string_view bytes_;
  RecordDecoder* decoder_;
  FieldSource source_;
  std::optional<Decoded> decoded_;
};

/// Looks for a text in the bytes and in the decoded JSON. JSON is compared by its tokens, so blanks
/// and escapes do not matter. A binary field also matches its integer, its hex and its base64.
class FieldMatcher {
 public:
  /// With `is_exact`, the text must be the whole field.
  FieldMatcher(std::string text, bool is_exact);

  bool matches(ShownField& field) const;
  /// The keys to look up in an index: the text, and the binary keys that are shown as it. Empty if
  /// only a scan can find the matches, as for a part of a field, or for JSON.
  std::vector<std::string> index_keys() const;

 private:
  bool has(std::string_view field, const std::string& text) const;
  bool matches_text(std::string_view field) const;
  bool matches_binary(const ShownField& field) const;

  std::string text_;
  bool is_exact_;
  /// The text as JSON without blanks and escapes. A part of JSON can begin inside a string.
  std::vector<std::string> as_json_;
  std::optional<std::string> from_hex_, from_json_, from_base64_;
};

}  // namespace strandlog::decoding
