// Packs the blob frames of a message into one (frames.md, "Packed frames").
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace strandlog::wire {

/// ZeroMQ buffers 8 KiB, so each longer frame costs both sides several system calls. For short
/// frames, one copy is cheaper.
bool is_worth_packing(const std::vector<Bytes>& frames);
Bytes pack_frames(const std::vector<Bytes>& frames);
/// Slices of the only frame. kInvalidArgument unless its sizes add up exactly.
Result<std::vector<Bytes>> unpack_frames(const std::vector<Bytes>& packed);

}  // namespace strandlog::wire
