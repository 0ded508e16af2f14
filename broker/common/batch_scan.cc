#include "broker/common/batch_scan.h"

#include <algorithm>

#include "base/endian.h"

namespace strandlog::broker {

size_t scan_cost(ByteView batch) {
  constexpr size_t kCodecPosition = 22, kCodecMask = 7;
  const bool is_compressed =
      batch.size() >= kBatchHeaderBytes && (batch[kCodecPosition] & kCodecMask) != 0;
  return batch.size() * (is_compressed ? kCompressedScanFactor : 1);
}

// A frame for an index may be full of IDs, and each of them takes reads.
size_t scan_cost(const std::vector<Bytes>& frames, const IdProbers& probers) {
  size_t cost = 0;
  for (size_t i = 0; i < frames.size(); ++i)
    cost += probers.contains(i) ? frames[i].size() * kCompressedScanFactor : scan_cost(frames[i]);
  return cost;
}

BatchScans scan_batches(const std::vector<Bytes>& frames, size_t max_unpacked_bytes,
                        const IdProbers& probers) {
  constexpr size_t kLengthPosition = 8, kLengthEnd = 12, kMaxScans = 1024;
  BatchScans scans;
  for (size_t i = 0; i < frames.size(); ++i) {
    const auto prober = probers.find(i);
    for (ByteView rest = frames[i]; rest.size() >= kBatchHeaderBytes && scans.size() < kMaxScans;) {
      const size_t declared = load_be<uint32_t>(rest.data() + kLengthPosition) + kLengthEnd;
      const ByteView batch = rest.first(std::min(declared, rest.size()));
      const auto header = validate_batch(batch, batch.size());
      if (!header.ok()) return scans;
      RecordFindings findings;
      const auto keys = prober == probers.end() ? nullptr : std::make_shared<RecordKeys>();
      const auto size = validate_records(*header, batch, max_unpacked_bytes, {}, &findings,
                                         keys ? keys->collector(*header) : RecordVisitor());
      if (!size.ok() || *size > max_unpacked_bytes) return scans;
      scans[batch.data()] = {*size, findings, keys,
                             keys && keys->has_ids() ? (*prober->second)(*keys) : std::nullopt};
      max_unpacked_bytes -= *size;
      rest = rest.subspan(batch.size());
    }
  }
  return scans;
}

}  // namespace strandlog::broker
