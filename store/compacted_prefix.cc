#include "store/compacted_prefix.h"

#include <algorithm>

#include "store/codec.h"

namespace strandlog::store {
namespace {
constexpr size_t kMaxPartsOfFormat7 = 100'000;

using Part = CompactedPrefix::Part;

// Zigzag encoding keeps a small difference short in both directions.
uint64_t difference(uint64_t from, uint64_t to) {
  const uint64_t delta = to - from;
  return (delta << 1) ^ (0 - (delta >> 63));
}

uint64_t plus_difference(uint64_t from, uint64_t encoded) {
  return from + ((encoded >> 1) ^ (0 - (encoded & 1)));
}

void put_part(FieldWriter& writer, const Part& before, const Part& part, bool is_format_7) {
  const auto put_time = [&](int64_t last_ms, int64_t ms) {
    const auto value = static_cast<uint64_t>(ms);
    writer.varint(is_format_7 ? value : difference(static_cast<uint64_t>(last_ms), value));
  };
  writer.varint(is_format_7 ? part.index.value - before.index.value
                            : difference(before.index.value, part.index.value));
  writer.varint(part.end.value - before.end.value).varint(part.bytes).varint(part.records);
  put_time(before.appended_ms, part.appended_ms);
  put_time(before.max_timestamp_ms, part.max_timestamp_ms);
  writer.varint(static_cast<uint64_t>(part.tombstones_ms));
}

Part get_part(FieldReader& reader, const Part& before, bool is_format_7) {
  const auto get_time = [&](int64_t last_ms) {
    const uint64_t value = reader.varint();
    return static_cast<int64_t>(
        is_format_7 ? value : plus_difference(static_cast<uint64_t>(last_ms), value));
  };
  Part part;
  part.index = is_format_7 ? before.index.plus(reader.varint())
                           : Index{plus_difference(before.index.value, reader.varint())};
  part.end = before.end.plus(reader.varint());
  part.bytes = static_cast<uint32_t>(reader.varint());
  part.records = static_cast<uint32_t>(reader.varint());
  part.appended_ms = get_time(before.appended_ms);
  part.max_timestamp_ms = get_time(before.max_timestamp_ms);
  part.tombstones_ms = static_cast<int64_t>(reader.varint());
  return part;
}

void put_optional(FieldWriter& writer, std::optional<Offset> offset) {
  writer.varint(offset ? offset->value + 1 : 0);
}

std::optional<Offset> get_optional(FieldReader& reader) {
  const uint64_t value = reader.varint();
  return value == 0 ? std::nullopt : std::optional(Offset{value - 1});
}

}  // namespace

size_t CompactedPrefix::find(Offset offset) const {
  const auto found = std::partition_point(parts.begin(), parts.end(),
                                          [&](const Part& part) { return part.end <= offset; });
  return static_cast<size_t>(found - parts.begin());
}

uint64_t CompactedPrefix::bytes_below(Offset offset) const {
  uint64_t sum = 0;
  for (size_t i = find(offset); i > 0; --i) sum += parts[i - 1].bytes;
  return sum;
}

const Part& CompactedPrefix::last_in_order(size_t first, uint64_t max_bytes) const {
  size_t last = first;
  uint64_t sum = parts[first].bytes;
  for (; last + 1 < parts.size() && parts[last + 1].index > parts[last].index; ++last) {
    sum += parts[last + 1].bytes;
    if (sum > max_bytes) break;
  }
  return parts[last];
}

bool CompactedPrefix::fits_format_7() const {
  const auto falls = [](const Part& a, const Part& b) { return b.index <= a.index; };
  return !dirty_from && !pass && !marked_end && parts.size() <= kMaxPartsOfFormat7 &&
         parts.front().index != Index{} &&
         std::adjacent_find(parts.begin(), parts.end(), falls) == parts.end();
}

std::vector<uint8_t> CompactedPrefix::encode() const {
  const bool is_format_7 = fits_format_7();
  FieldWriter writer;
  writer.varint(start.value);
  if (!is_format_7) {
    writer.varint(0);
    put_optional(writer, dirty_from);
    put_optional(writer, marked_end);
    put_optional(writer, pass ? std::optional(pass->target) : std::nullopt);
    if (pass) writer.varint(pass->last.value);
  }
  writer.varint(parts.size());
  Part before{.index = {}, .end = start};
  for (const Part& part : parts) {
    put_part(writer, before, part, is_format_7);
    before = part;
  }
  writer.varint(replaced.size());
  for (const Replaced& one : replaced) writer.varint(one.last.value).varint(one.bytes);
  return writer.take();
}

Result<CompactedPrefix> CompactedPrefix::decode(ByteView bytes) {
  Error malformed{Code::kCorruption, "malformed list of compacted entries"};
  FieldReader reader(bytes);
  CompactedPrefix prefix;
  prefix.start = Offset{reader.varint()};
  uint64_t count = reader.varint();
  const bool is_format_7 = count != 0;
  if (!is_format_7) {
    prefix.dirty_from = get_optional(reader);
    prefix.marked_end = get_optional(reader);
    if (const auto target = get_optional(reader)) prefix.pass = {Index{reader.varint()}, *target};
    count = reader.varint();
  }
  if (count == 0 || count > kMaxParts) return malformed;
  Part before{.index = {}, .end = prefix.start};
  while (prefix.parts.size() < count) {
    const Part part = get_part(reader, before, is_format_7);
    if (!reader.ok() || part.end <= before.end) return malformed;
    prefix.parts.push_back(before = part);
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const Index last{reader.varint()};
    prefix.replaced.push_back({last, reader.varint()});
  }
  if (!reader.finished() || prefix.fits_format_7() != is_format_7 ||
      prefix.clean_end() > before.end || prefix.compacted_end() < before.end)
    return malformed;
  return prefix;
}

std::vector<uint8_t> encode_prefix(const SharedPrefix& prefix) {
  return prefix ? prefix->encode() : std::vector<uint8_t>();
}

Result<SharedPrefix> decode_prefix(ByteView bytes) {
  if (bytes.empty()) return SharedPrefix();
  ASSIGN(CompactedPrefix prefix, CompactedPrefix::decode(bytes));
  return std::make_shared<const CompactedPrefix>(std::move(prefix));
}

}  // namespace strandlog::store
