#include "wire/kafka/writer.h"

#include <algorithm>

#include "base/endian.h"

namespace strandlog::kafka {

void Writer::length(int64_t value, size_t width) {
  if (!is_flexible_) {
    if (width == sizeof(int16_t)) return field(static_cast<int16_t>(value));
    return field(static_cast<int32_t>(value));
  }
  auto rest = static_cast<uint64_t>(value + 1);
  for (; rest >= 0x80; rest >>= 7) fields_.push_back(static_cast<uint8_t>(rest | 0x80));
  fields_.push_back(static_cast<uint8_t>(rest));
}

void Writer::field(const std::string& value) {
  const ByteView text = view_of(value).first(std::min<size_t>(value.size(), INT16_MAX));
  length(std::ssize(text), sizeof(int16_t));
  append(text);
}

void Writer::field(const std::optional<std::string>& value) {
  if (value) return field(*value);
  length(-1, sizeof(int16_t));
}

void Writer::bytes(const std::string& value) {
  length(std::ssize(value), sizeof(int32_t));
  append(view_of(value));
}

void Writer::field(const Records& value) {
  length(static_cast<int64_t>(total_bytes(value.pieces)), sizeof(int32_t));
  for (const Bytes& piece : value.pieces) records_.emplace_back(fields_.size(), piece);
}

void Writer::tagged_fields(uint8_t count) {
  if (is_flexible_) fields_.push_back(count);
}

std::vector<Bytes> Writer::finish() && {
  size_t size = fields_.size() - sizeof(int32_t);
  for (const auto& [position, piece] : records_) size += piece.size();
  CHECK(size <= INT32_MAX);
  store_be(fields_.data(), static_cast<uint32_t>(size));
  const Bytes fields = Bytes::take(std::move(fields_));
  std::vector<Bytes> pieces;
  size_t done = 0;
  for (auto& [position, piece] : records_) {
    if (position > done) pieces.push_back(fields.slice(done, position - done));
    done = position;
    pieces.push_back(std::move(piece));
  }
  if (done < fields.size()) pieces.push_back(fields.slice(done, fields.size() - done));
  return pieces;
}

}  // namespace strandlog::kafka
