#include "store/memory/segment_reference.h"

#include <algorithm>
#include <string>

#include "base/mutant.h"
#include "base/record_batch.h"
#include "store/codec.h"
#include "store/memory/base_image.h"

namespace strandlog::store {

uint64_t summary_bytes(const EntryHeader& header) {
  uint64_t body = 0;
  if (header.kind == EntryKind::kData) {
    body = std::min<uint64_t>(header.body_bytes, kBatchHeaderBytes);
  } else if (header.kind == EntryKind::kConfiguration || header.kind == EntryKind::kTrim ||
             header.kind == EntryKind::kMarker) {
    body = header.body_bytes;
  }
  return kEntryHeaderBytes + body;
}

void append_summary(const EntryHeader& header, ByteView entry, std::vector<uint8_t>& summaries) {
  const ByteView summary = entry.first(summary_bytes(header));
  summaries.insert(summaries.end(), summary.begin(), summary.end());
}

std::vector<uint8_t> encode_segment_reference(const SegmentReference& reference) {
  FieldWriter writer;
  put_segments(writer, reference.segments);
  writer.blob(reference.summaries);
  return writer.take();
}

Result<SegmentReference> decode_segment_reference(ByteView payload) {
  FieldReader reader(payload);
  SegmentReference reference;
  ASSIGN(reference.segments, get_segments(reader));
  reference.summaries = reader.blob();
  if (!reader.finished() || reference.segments.empty()) {
    return Error{Code::kCorruption, "malformed segment reference"};
  }
  return reference;
}

Result<void> apply_segment_reference(const SegmentReference& reference, ReplicaLog& log) {
  log.forget_memory();
  for (ByteView rest = reference.summaries; !rest.empty();) {
    ASSIGN(const EntryHeader header, decode_entry_header(rest, log.state().spec.group));
    const uint64_t bytes = summary_bytes(header);
    if (bytes > rest.size()) return Error{Code::kCorruption, "an entry's summary is incomplete"};
    TRY(log.check_next(log.end(), header));
    ByteView body = rest.first(bytes).subspan(kEntryHeaderBytes);
    if (is_mutant(Mutant::kReferenceOmitsProducers) && header.kind == EntryKind::kData) body = {};
    log.add_filed(header, body);
    rest = rest.subspan(bytes);
  }
  std::vector<SegmentRange>& segments = log.segments();
  // The list can begin with a rewritten segment, which replaces one that begins earlier.
  while (!segments.empty() && segments.back().end.index >= reference.segments.front().first) {
    segments.pop_back();
  }
  segments.insert(segments.end(), reference.segments.begin(), reference.segments.end());
  if (!segments_fit(log.state(), segments)) {
    return Error{Code::kCorruption, "its segments do not hold the log up to entry " +
                                        std::to_string(log.state().last.value)};
  }
  log.state().bytes = 0;
  for (const SegmentRange& range : segments) log.state().bytes += range.bytes;
  return {};
}

}  // namespace strandlog::store
