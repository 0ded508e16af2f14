#include "broker/common/record_keys.h"

#include <algorithm>

namespace strandlog::broker {

Result<RecordKeys> RecordKeys::of(ByteView batch, size_t max_unpacked_bytes) {
  ASSIGN(const BatchHeader header, decode_batch_header(batch));
  RecordKeys keys;
  std::vector<uint8_t> scratch;
  TRY(visit_records(batch, max_unpacked_bytes, scratch, keys.collector(header)));
  return keys;
}

RecordVisitor RecordKeys::collector(const BatchHeader& header) {
  constexpr int32_t kMaxReservedEntries = 16'384;  // the count is not checked yet
  entries_.reserve(static_cast<size_t>(std::clamp(header.record_count, 0, kMaxReservedEntries)));
  return [this, base = header.base_offset,
          headers = std::vector<HeaderView>()](const RecordView& record) mutable {
    const auto number = static_cast<uint32_t>(record.offset.value - base.value);
    if (record.key && record.key->size() <= wire::kMaxIndexedKeyBytes) {
      Entry& entry = add(*record.key, number);
      entry.is_tombstone = !record.value;
      entry.chooses_partition = true;
    }
    if (record.encoded_headers.size() > wire::kMessageIdHeader.size())
      add_id(record, number, headers);
    return true;
  };
}

RecordKeys::Entry& RecordKeys::add(ByteView name, uint32_t record) {
  entries_.push_back({KeyName::of(text_of(name)).hash, record, static_cast<uint32_t>(names_.size()),
                      static_cast<uint16_t>(name.size())});
  names_.append(text_of(name));
  return entries_.back();
}

void RecordKeys::add_id(const RecordView& record, uint32_t number,
                        std::vector<HeaderView>& headers) {
  constexpr size_t kMaxHeadersWithId = 65'536;
  headers.clear();
  decode_headers(record, kMaxHeadersWithId, headers);
  const auto id = std::find_if(headers.rbegin(), headers.rend(), [](const HeaderView& header) {
    return header.key == wire::kMessageIdHeader;
  });
  if (id == headers.rend()) return;
  const ByteView name = id->value.value_or(ByteView());
  if (name.empty() || name.size() > wire::kMaxMessageIdBytes) {
    invalid_id_ = invalid_id_.value_or(number);
    return;
  }
  Entry& entry = add(name, number);
  entry.is_id = has_ids_ = true;
  entry.chooses_partition = !record.key;
}

}  // namespace strandlog::broker
