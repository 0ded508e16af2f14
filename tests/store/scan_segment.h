// Runs a whole SegmentScan at once.
#pragma once

#include "store/segment/segment.h"

namespace strandlog::store {

inline Result<SegmentIndex> scan_segment(
    Disk& disk, const SegmentFile& file,
    SegmentScan::OnDamage on_damage = SegmentScan::OnDamage::kEnd) {
  ASSIGN(FileHandle handle, disk.open(file.path, OpenMode::kRead));
  SegmentScan scan(file, on_damage);
  Result<void> result;
  std::vector<uint8_t> window;
  while (auto range = scan.wanted()) {
    window.resize(range->bytes);
    auto got = disk.read(handle, range->position, window);
    result = got.ok() ? scan.take(ByteView(window).first(*got)) : Result<void>(got.error());
    if (!result.ok()) break;
  }
  disk.close(handle);
  if (!result.ok()) return result.error();
  return scan.index();
}

}  // namespace strandlog::store
