// Index pages: the sparse index of a segment, in its file behind the entries.
#pragma once

#include "store/segment/segment.h"

namespace strandlog::store {

/// Who reads an old segment for the first time since the start begins near what it wants, and need
/// not read all of it. Nothing depends on them: where they are missing or damaged, or the segment
/// was cut since, the segment is scanned. Every byte: store/format.md, "Segments".
///
/// Where they are, and how long they can be at most, for a segment that ends like this.
ByteRange index_pages(const SegmentRange& range);
/// `pages` is as long as index_pages() says and filled wholly.
void encode_index_pages(Uid uid, const SegmentRange& range, const SegmentIndex& index,
                        MutableByteView pages);
/// kCorruption unless they are whole and of this segment with this end.
Result<SegmentIndex> decode_index_pages(Uid uid, const SegmentRange& range, ByteView pages);

}  // namespace strandlog::store
