#include "store/journal/end_record.h"

#include "store/journal/side_file.h"

namespace strandlog::store {

Bytes encode_end_record(const StoreId& store, EndRecord record) {
  record.head.items.push_back({.kind = ItemKind::kEnd,
                               .argument = static_cast<uint16_t>(record.is_final),
                               .term = record.highest_term,
                               .extra = record.metadata_bytes});
  return encode_frame(store, std::move(record.head));
}

Result<std::optional<EndRecord>> read_end_record(Disk& disk, const StoreId& store) {
  ASSIGN(const Bytes bytes, read_whole_file(disk, kEndRecordFile));
  if (bytes.empty()) return {std::nullopt};
  ASSIGN(RoundHead head, decode_frame(store, bytes));
  if (head.items.empty() || head.items.back().kind != ItemKind::kEnd) return {std::nullopt};
  const Item end = head.items.back();
  return {EndRecord{std::move(head), end.argument != 0, end.term, end.extra}};
}

}  // namespace strandlog::store
