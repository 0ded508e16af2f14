#include "store/journal/end_record.h"

#include <vector>

#include "base/crc32c.h"

namespace strandlog::store {
namespace {

/// The salt binds the record to its store. No journal file has the sequence 0.
JournalFileHeader header_for(const StoreId& store) {
  JournalFileHeader header;
  header.salt = crc32c(store.bytes);
  return header;
}

Result<std::vector<uint8_t>> read_all_of(Disk& disk, FileHandle file) {
  ASSIGN(const uint64_t size, disk.size(file));
  std::vector<uint8_t> bytes(std::min<uint64_t>(size, kMaxRoundBytes));
  ASSIGN(const uint64_t got, read_around_damage(disk, file, 0, bytes));
  bytes.resize(got);
  return bytes;
}

}  // namespace

Result<void> write_end_record(Disk& disk, const StoreId& store, RoundHead head) {
  std::vector<uint8_t> bytes(page_up(round_head_bytes(head.items.size(), 0)));
  head.fixed.payload_at = head.fixed.total_bytes = static_cast<uint32_t>(bytes.size());
  encode_round_head(head, header_for(store).salt, bytes);
  ASSIGN(const FileHandle file, disk.open(kEndRecordFile, OpenMode::kWriteBuffered));
  Result<void> written = disk.write(file, 0, bytes);
  if (written.ok()) written = disk.flush(file);
  disk.close(file);
  return written.ok() ? disk.flush_directory("") : written;
}

Result<std::optional<RoundHead>> read_end_record(Disk& disk, const StoreId& store) {
  const auto file = disk.open(kEndRecordFile, OpenMode::kRead);
  if (!file.ok() && file.error().code == Code::kNotFound) return {std::nullopt};
  if (!file.ok()) return file.error();
  const auto bytes = read_all_of(disk, *file);
  disk.close(*file);
  if (!bytes.ok()) return bytes.error();
  if (bytes->empty()) return {std::nullopt};
  ASSIGN(RoundHead head, decode_round_head(*bytes, header_for(store)));
  return {std::move(head)};
}

}  // namespace strandlog::store
