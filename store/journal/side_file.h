// Files beside the journal. They hold second copies, so their loss alone costs nothing.
#pragma once

#include <string>

#include "base/env.h"
#include "store/format/journal_format.h"

namespace strandlog::store {

/// All of a file, with zeroes where it is unreadable. Empty if it is absent. Blocks.
Result<Bytes> read_whole_file(Disk& disk, const std::string& path);
/// Writes whole pages, and makes them and the file's name durable. Blocks.
Result<void> write_side_file(Disk& disk, const std::string& path, uint64_t position,
                             ByteView pages);

/// A frame has the form of a group commit, with a salt that binds it to its store.
Bytes encode_frame(const StoreId& store, RoundHead head, ByteView payload = {});
/// kCorruption unless `bytes` begin with an intact frame.
Result<RoundHead> decode_frame(const StoreId& store, ByteView bytes);

}  // namespace strandlog::store
