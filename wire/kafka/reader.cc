#include "wire/kafka/reader.h"

#include <algorithm>

namespace strandlog::kafka {

void Reader::fail(Code code, const char* why) {
  if (!error_) error_ = Error{code, std::string("malformed Kafka message: ") + why};
  position_ = input_.size();
}

ByteView Reader::take(size_t count) {
  if (count > input_.size() - position_) {
    fail(Code::kInvalidArgument, "it ends inside a field");
    return {};
  }
  position_ += count;
  return input_.view().subspan(position_ - count, count);
}

uint32_t Reader::varint() {
  uint64_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    uint8_t byte = 0;
    field(byte);
    value |= static_cast<uint64_t>(byte & 0x7f) << shift;
    if (byte < 0x80 && value <= UINT32_MAX) return static_cast<uint32_t>(value);
  }
  fail(Code::kInvalidArgument, "a varint has more than 32 bits");
  return 0;
}

std::optional<size_t> Reader::length(size_t width) {
  int64_t value = 0;
  if (is_flexible_) {
    value = int64_t{varint()} - 1;
  } else if (width == sizeof(int16_t)) {
    int16_t narrow = 0;
    field(narrow);
    value = narrow;
  } else {
    int32_t wide = 0;
    field(wide);
    value = wide;
  }
  if (value < 0) return std::nullopt;
  if (static_cast<size_t>(value) <= input_.size() - position_) return static_cast<size_t>(value);
  fail(Code::kInvalidArgument, "a length exceeds the bytes that are left");
  return std::nullopt;
}

void Reader::field(ErrorCode& value) {
  int16_t number = 0;
  field(number);
  value = static_cast<ErrorCode>(number);
}

void Reader::field(Uuid& value) { std::ranges::copy(take(value.size()), value.begin()); }

void Reader::field(std::optional<std::string>& value) {
  const auto size = length(sizeof(int16_t));
  if (size > size_t{INT16_MAX}) return fail(Code::kTooLarge, "a string has more than 32767 bytes");
  if (!size) return;
  if (*size > string_bytes_left_) return fail(Code::kTooLarge, "its strings have too many bytes");
  string_bytes_left_ -= *size;
  value = text_of(take(*size));
}

void Reader::field(std::string& value) {
  std::optional<std::string> nullable;
  field(nullable);
  value = std::move(nullable).value_or("");
}

void Reader::bytes(std::string& value) {
  value = text_of(take(length(sizeof(int32_t)).value_or(0)));
}

void Reader::field(Records& value) {
  const ByteView batches = take(length(sizeof(int32_t)).value_or(0));
  if (!batches.empty()) value.pieces.emplace_back(input_.owner(), batches);
}

void Reader::seek_tag(std::optional<uint32_t> tag, const std::function<void()>& read) {
  constexpr uint32_t kMaxTags = 64;
  if (!is_flexible_) return;
  const uint32_t count = varint();
  if (count > kMaxTags) return fail(Code::kTooLarge, "a structure has more than 64 tagged fields");
  for (uint32_t i = 0; i < count; ++i) {
    const bool is_wanted = varint() == tag;
    const uint32_t size = varint();
    if (is_wanted) {
      read();
    } else {
      take(size);
    }
  }
}

}  // namespace strandlog::kafka
