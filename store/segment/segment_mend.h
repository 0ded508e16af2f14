// Writing damaged entries of a segment anew, where they were.
#pragma once

#include "base/env.h"
#include "store/segment/segment.h"

namespace strandlog::store {

/// `run`, which passed verify_run(), has entries of the segment that it has and cannot give, all of
/// a damaged stretch. Their place is what whole neighbours leave of the file; the bytes there are
/// the same as once, so that neither a crash nor a reader in the middle of it does harm. `from`: a
/// point of the segment's index before them.
///
/// Blocks for a read and a write of about their length; flushes nothing: what a power cut undoes is
/// found again. kIo when the disk refuses to read there; kCorruption when more is damaged than
/// came, or their place cannot be told, or the medium does not keep them.
Result<void> mend_segment(Disk& disk, const SegmentFile& file, const SegmentPoint& from,
                          ByteView run);

}  // namespace strandlog::store
