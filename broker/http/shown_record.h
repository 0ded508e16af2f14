// ShownRecord: a record as the JSON API shows and searches it.
#pragma once

#include <optional>
#include <string>

#include "base/record_batch.h"
#include "broker/http/json.h"
#include "wire/decoding/record_decoder.h"

namespace strandlog::http {

constexpr size_t kShownFieldBytes = 16u << 10;

/// A key, a value, or a part of a header. It is decoded once, when that is first needed.
class ShownField {
 public:
  /// `decoder` is null for headers, and without a registry.
  explicit ShownField(std::optional<ByteView> bytes, decoding::RecordDecoder* decoder = nullptr)
      : bytes_(bytes), decoder_(decoder) {}

  /// Looks in the bytes and in the decoded JSON, each also without JSON's escapes. A binary integer
  /// matches its digits. The empty text matches every field.
  bool matches(const std::string& text, bool is_exact);
  /// Why decoding has failed, or null.
  const Error* decode_error() const {
    return decoded_ && !decoded_->json.ok() ? &decoded_->json.error() : nullptr;
  }
  /// Cut at `limit`. Adds about the size of the result to `bytes`.
  Json json(size_t limit, size_t& bytes);

 private:
  const std::string* decoded_json();

  std::optional<ByteView> bytes_;
  decoding::RecordDecoder* decoder_;
  std::optional<decoding::Decoded> decoded_;
};

struct ShownRecord {
  ShownRecord(const RecordView& view, decoding::RecordDecoder* decoder)
      : record(view), key(view.key, decoder), value(view.value, decoder) {}

  /// Fields are cut at `field_bytes`. Adds about the size of the result to `bytes`.
  Json json(const char* transaction, size_t field_bytes, size_t& bytes);

  const RecordView& record;
  ShownField key, value;
};

}  // namespace strandlog::http
