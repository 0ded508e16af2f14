#include "store/compacted_prefix.h"

#include <algorithm>

#include "store/codec.h"

namespace strandlog::store {

size_t CompactedPrefix::find(Offset offset) const {
  const auto found = std::partition_point(parts.begin(), parts.end(),
                                          [&](const Part& part) { return part.end <= offset; });
  return static_cast<size_t>(found - parts.begin());
}

uint64_t CompactedPrefix::bytes() const {
  uint64_t sum = 0;
  for (const Part& part : parts) sum += part.bytes;
  return sum;
}

std::vector<uint8_t> CompactedPrefix::encode() const {
  FieldWriter writer;
  writer.varint(start.value).varint(parts.size());
  Part before{.index = {}, .end = start};
  for (const Part& part : parts) {
    writer.varint(part.index.value - before.index.value).varint(part.end.value - before.end.value);
    writer.varint(part.bytes).varint(part.records);
    for (const int64_t ms : {part.appended_ms, part.max_timestamp_ms, part.tombstones_ms})
      writer.varint(static_cast<uint64_t>(ms));
    before = part;
  }
  writer.varint(replaced.size());
  for (const Replaced& one : replaced) writer.varint(one.last.value).varint(one.bytes);
  return writer.take();
}

Result<CompactedPrefix> CompactedPrefix::decode(ByteView bytes) {
  const Error malformed{Code::kCorruption, "malformed list of compacted entries"};
  FieldReader reader(bytes);
  CompactedPrefix prefix;
  prefix.start = Offset{reader.varint()};
  const uint64_t count = reader.varint();
  if (count == 0 || count > kMaxParts) return malformed;
  Part before{.index = {}, .end = prefix.start};
  while (prefix.parts.size() < count) {
    Part part;
    part.index = before.index.plus(reader.varint());
    part.end = before.end.plus(reader.varint());
    part.bytes = static_cast<uint32_t>(reader.varint());
    part.records = static_cast<uint32_t>(reader.varint());
    for (int64_t* ms : {&part.appended_ms, &part.max_timestamp_ms, &part.tombstones_ms})
      *ms = static_cast<int64_t>(reader.varint());
    if (!reader.ok() || part.index <= before.index || part.end <= before.end) return malformed;
    prefix.parts.push_back(before = part);
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const Index last{reader.varint()};
    prefix.replaced.push_back({last, reader.varint()});
  }
  if (!reader.finished()) return malformed;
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
