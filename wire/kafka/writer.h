// Writer: encodes the fields of one Kafka message.
#pragma once

#include <bit>
#include <concepts>
#include <utility>

#include "wire/kafka/types.h"

namespace strandlog::kafka {

/// The output is a list of slices. Record batches stay where they are, between the encoded fields.
class Writer {
 public:
  Writer(int16_t version, bool is_flexible) : version_(version), is_flexible_(is_flexible) {}

  int16_t version() const { return version_; }
  /// A request's header has a string of the old kind even in flexible versions.
  void set_flexible(bool is_flexible) { is_flexible_ = is_flexible; }
  /// What was written, after the size field that frames a message.
  std::vector<Bytes> finish() &&;
  /// What was written, for bytes that a message embeds. There must be no records among them.
  std::string unframed() && { return {fields_.begin() + sizeof(int32_t), fields_.end()}; }

  template <std::integral Number>
  void field(Number value) {
    for (size_t i = sizeof value; i-- > 0;) {
      fields_.push_back(static_cast<uint8_t>(static_cast<uint64_t>(value) >> (8 * i)));
    }
  }
  void field(double value) { field(std::bit_cast<uint64_t>(value)); }
  void field(ErrorCode value) { field(static_cast<int16_t>(value)); }
  void field(const Uuid& value) { append(value); }
  /// Only the first 32767 bytes, which is the protocol's limit.
  void field(const std::string& value);
  void field(const std::optional<std::string>& value);
  void field(const Records& value);
  void bytes(const std::string& value);
  void topic_id(std::string value) {
    value.resize(sizeof(Uuid));
    append(view_of(value));
  }
  template <class Element>
  void field(const std::vector<Element>& value) {
    length(std::ssize(value), sizeof(int32_t));
    for (const Element& element : value) field(element);
  }
  template <class Element>
  void field(const std::optional<std::vector<Element>>& value) {
    if (value) return field(*value);
    length(-1, sizeof(int32_t));
  }
  template <class Struct>
  void field(const std::optional<Struct>& value) {
    field(static_cast<int8_t>(value ? 1 : -1));
    if (value) field(*value);
  }
  template <class Struct>
  requires std::is_class_v<Struct>
  void field(const Struct& value) { write(*this, value); }
  /// Ends a structure in a flexible version. `count` calls of tagged() follow, with rising tags.
  void tagged_fields(uint8_t count = 0);
  template <class Value>
  void tagged(uint8_t tag, const Value& value) {
    if (!is_flexible_) return;
    Writer inner(version_, true);
    inner.field(value);
    const ByteView bytes = ByteView(inner.fields_).subspan(sizeof(int32_t));
    field(tag);
    length(std::ssize(bytes) - 1, 0);  // a size, unlike a length, has no null
    append(bytes);
  }

 private:
  void append(ByteView bytes) { fields_.insert(fields_.end(), bytes.begin(), bytes.end()); }
  /// -1 is null. `width` is the size in versions that are not flexible.
  void length(int64_t value, size_t width);

  int16_t version_;
  bool is_flexible_;
  std::vector<uint8_t> fields_ = std::vector<uint8_t>(sizeof(int32_t));
  std::vector<std::pair<size_t, Bytes>> records_;  ///< each goes before that position in fields_
};

}  // namespace strandlog::kafka
