// BatchScan: the part of a batch's validation that needs no broker state. Any thread can run it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/record_batch.h"
#include "broker/common/record_keys.h"

namespace strandlog::broker {

/// Of a batch whose records are all readable.
struct BatchScan {
  size_t unpacked_bytes = 0;
  RecordFindings findings;
  // For a topic with an index of keys:
  std::shared_ptr<const RecordKeys> keys = {};
  std::optional<IdProbe> probe = {};

  /// If so, validate_records() with this rule would succeed.
  bool follows(const RecordRule& rule) const {
    return !(rule.needs_keys && findings.has_null_key) &&
           findings.min_timestamp_ms >= rule.earliest_ms &&
           findings.max_timestamp_ms <= rule.latest_ms;
  }
};

/// By the address of the batch, so it is valid only together with the scanned frames.
using BatchScans = std::map<const uint8_t*, BatchScan>;

/// Any thread can call it. Nothing if it cannot tell.
using IdProber = std::function<std::optional<IdProbe>(const RecordKeys&)>;
/// By the position of the frame, for those of topics with an index of keys.
using IdProbers = std::map<size_t, std::shared_ptr<const IdProber>>;

constexpr size_t kCompressedScanFactor = 64;

/// The work of scan_batches(), as a number of uncompressed bytes that would take as long.
size_t scan_cost(const std::vector<Bytes>& frames, const IdProbers& probers = {});
size_t scan_cost(ByteView batch);

/// Each frame is batches, back to back. Stops at the first batch that is not valid, or that exceeds
/// `max_unpacked_bytes` together with those before it, and after 1,024 batches.
BatchScans scan_batches(const std::vector<Bytes>& frames, size_t max_unpacked_bytes,
                        const IdProbers& probers = {});

}  // namespace strandlog::broker
