// ShownRecord: a record as the JSON API shows and searches it.
#pragma once

#include <optional>
#include <string>

#include "base/record_batch.h"
#include "broker/http/json.h"
#include "wire/decoding/shown_field.h"

namespace strandlog::http {

constexpr size_t kShownFieldBytes = 16u << 10;
constexpr size_t kMaxSearchedHeaders = 1024;

/// Nothing for a null key, value or header value.
using NullableField = std::optional<decoding::ShownField>;

struct ShownRecord {
  /// `decoder` is null without a registry.
  ShownRecord(const RecordView& view, std::string_view topic, decoding::RecordDecoder* decoder);

  /// Fields are cut at `field_bytes`. Adds about the size of the result to `bytes`.
  Json json(const char* transaction, size_t field_bytes, size_t& bytes);

  const RecordView& record;
  NullableField key, value;
};

inline NullableField header_field(const std::optional<ByteView>& bytes) {
  return bytes ? NullableField(decoding::ShownField(text_of(*bytes))) : std::nullopt;
}

}  // namespace strandlog::http
