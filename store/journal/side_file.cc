#include "store/journal/side_file.h"

#include <algorithm>
#include <memory>

#include "base/crc32c.h"

namespace strandlog::store {
namespace {

/// No journal file has the sequence 0.
JournalFileHeader header_for(const StoreId& store) {
  JournalFileHeader header;
  header.salt = crc32c(store.bytes);
  return header;
}

Result<Bytes> read_all_of(Disk& disk, FileHandle file) {
  ASSIGN(const uint64_t size, disk.size(file));
  std::vector<uint8_t> bytes(size);
  ASSIGN(const uint64_t got, read_around_damage(disk, file, 0, bytes));
  bytes.resize(got);
  return Bytes::take(std::move(bytes));
}

}  // namespace

Result<Bytes> read_whole_file(Disk& disk, const std::string& path) {
  const auto file = disk.open(path, OpenMode::kRead);
  if (!file.ok() && file.error().code == Code::kNotFound) return Bytes{};
  if (!file.ok()) return file.error();
  auto bytes = read_all_of(disk, *file);
  disk.close(*file);
  return bytes;
}

Result<void> write_side_file(Disk& disk, const std::string& path, uint64_t position,
                             ByteView pages) {
  ASSIGN(const FileHandle file, disk.open(path, OpenMode::kWriteDirect));
  Result<void> written = disk.write(file, position, pages);
  if (written.ok()) written = disk.flush(file);
  disk.close(file);
  return written.ok() ? disk.flush_directory("") : written;
}

Bytes encode_frame(const StoreId& store, RoundHead head, ByteView payload) {
  head.fixed.payload_at = static_cast<uint32_t>(round_head_bytes(head.items.size(), 0));
  head.fixed.total_bytes = static_cast<uint32_t>(page_up(head.fixed.payload_at + payload.size()));
  const auto memory = std::make_shared<Pages>(head.fixed.total_bytes);
  const MutableByteView frame = memory->view().first(head.fixed.total_bytes);
  std::ranges::fill(frame, 0);
  encode_round_head(head, header_for(store).salt, frame);
  std::ranges::copy(payload, frame.begin() + head.fixed.payload_at);
  return {memory, frame};
}

Result<RoundHead> decode_frame(const StoreId& store, ByteView bytes) {
  ASSIGN(RoundHead head, decode_round_head(bytes, header_for(store)));
  if (!round_is_whole(head, bytes.first(std::min<size_t>(bytes.size(), head.fixed.total_bytes))))
    return Error{Code::kCorruption, "its content fails its checksum"};
  return head;
}

}  // namespace strandlog::store
