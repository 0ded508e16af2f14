// Reader: decodes the fields of one Kafka message from untrusted bytes.
#pragma once

#include <bit>
#include <concepts>
#include <functional>
#include <utility>

#include "base/result.h"
#include "wire/kafka/types.h"

namespace strandlog::kafka {

/// Keeps the first error and reads zeros after it, so that the generated code needs no error paths.
/// It allocates only for bytes that are present, and for at most `max_elements` array elements.
class Reader {
 public:
  Reader(Bytes input, int16_t version, bool is_flexible, uint32_t max_elements,
         size_t max_string_bytes = SIZE_MAX)
      : input_(std::move(input)),
        version_(version),
        is_flexible_(is_flexible),
        elements_left_(max_elements),
        string_bytes_left_(max_string_bytes) {}

  int16_t version() const { return version_; }
  /// kInvalidArgument or kTooLarge.
  const std::optional<Error>& error() const { return error_; }
  size_t elements_left() const { return elements_left_; }
  Bytes rest() const { return input_.slice(position_, input_.size() - position_); }

  template <std::integral Number>
  void field(Number& value) {
    uint64_t bits = 0;
    for (const uint8_t byte : take(sizeof value)) bits = bits << 8 | byte;
    value = static_cast<Number>(bits);
  }
  void field(double& value) {
    uint64_t bits = 0;
    field(bits);
    value = std::bit_cast<double>(bits);
  }
  void field(ErrorCode& value);
  void field(Uuid& value);
  void field(std::string& value);
  void field(std::optional<std::string>& value);
  void field(Records& value);
  void bytes(std::string& value);
  void topic_id(std::string& value) { value = text_of(take(sizeof(Uuid))); }
  template <class Element>
  void field(std::vector<Element>& value) {
    elements(length(sizeof(int32_t)).value_or(0), value);
  }
  template <class Element>
  void field(std::optional<std::vector<Element>>& value) {
    if (const auto count = length(sizeof(int32_t))) elements(*count, value.emplace());
  }
  template <class Struct>
  void field(std::optional<Struct>& value) {
    int8_t marker = 0;
    field(marker);
    // With emplace(), clang takes a nested struct for one without a default constructor.
    if (marker >= 0) field(*(value = Struct{}));
  }
  template <class Struct>
  requires std::is_class_v<Struct>
  void field(Struct& value) { read(*this, value); }
  /// Skips the tagged fields that end each structure in a flexible version.
  void tagged_fields() { seek_tag(std::nullopt); }
  /// Likewise, but it reads the one with this tag.
  template <class Value>
  void tagged_fields(uint32_t tag, Value& value) {
    seek_tag(tag, [&] { field(value); });
  }

 private:
  void seek_tag(std::optional<uint32_t> tag, const std::function<void()>& read = {});
  template <class Element>
  void elements(size_t count, std::vector<Element>& value) {
    if (count > elements_left_) return fail(Code::kTooLarge, "it has too many array elements");
    elements_left_ -= count;
    value.resize(count);
    for (Element& element : value) field(element);
  }
  /// Empty if fewer bytes are left.
  ByteView take(size_t count);
  uint32_t varint();
  /// The length of a string or an array; nothing for null. Never above the bytes that are left.
  /// `width` is its size in versions that are not flexible.
  std::optional<size_t> length(size_t width);
  void fail(Code code, const char* why);

  Bytes input_;
  size_t position_ = 0;
  int16_t version_;
  bool is_flexible_;
  size_t elements_left_;
  size_t string_bytes_left_;
  std::optional<Error> error_;
};

}  // namespace strandlog::kafka
