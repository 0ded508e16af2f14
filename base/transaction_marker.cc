#include "base/transaction_marker.h"

#include <array>

#include "base/endian.h"
#include "base/record_batch.h"

namespace strandlog {
namespace {

// A marker has one record. Its key is a version and the type. Its value is a version, Kafka's
// coordinator epoch, and the serial. The index and the offset of `rest` may follow.
constexpr size_t kMarkerKeyBytes = 4;
constexpr size_t kMarkerValueBytes = 14;
constexpr size_t kMarkerKeyAt = kBatchHeaderBytes + 5;
constexpr size_t kMarkerValueAt = kMarkerKeyAt + kMarkerKeyBytes + 1;
constexpr size_t kMarkerBytes = kMarkerValueAt + kMarkerValueBytes + 1;
constexpr size_t kMaxGapMarkerBytes = kMarkerBytes + 4;  // with the longest offset delta
constexpr size_t kRestBytes = 16;
constexpr size_t kTypeInKey = 3;
constexpr size_t kEpochInValue = 2;
constexpr size_t kSerialInValue = 6;
// As in the abort that Kafka's operator forces.
constexpr uint32_t kNoCoordinatorEpoch = UINT32_MAX;

}  // namespace

std::vector<uint8_t> Marker::encode(int64_t timestamp_ms, int32_t offsets) const {
  std::array<uint8_t, kMarkerKeyBytes> key{};
  key[kTypeInKey] = commits ? 1 : 0;
  std::vector<uint8_t> value(kMarkerValueBytes + (rest ? kRestBytes : 0));
  if (rest) {
    store_be<uint64_t>(&value[kMarkerValueBytes], rest->index.value);
    store_be<uint64_t>(&value[kMarkerValueBytes + sizeof(uint64_t)], rest->offset.value);
  }
  store_be<uint32_t>(value.data() + kEpochInValue, has_lost_outcome ? kNoCoordinatorEpoch : 0);
  store_be<uint64_t>(value.data() + kSerialInValue, serial);
  BatchBuilder builder;
  builder.skip(offsets - 1);
  CHECK(builder.add({.timestamp_ms = timestamp_ms, .key = key, .value = value}).ok());
  constexpr uint16_t kAttributes = BatchHeader::kTransactional | BatchHeader::kControl;
  return builder.build(Codec::kNone, {producer, epoch, -1, kAttributes}).value();
}

std::optional<Marker> Marker::decode(ByteView body) {
  const auto header = decode_batch_header(body);
  std::optional<Position> rest;
  if (body.size() == kMarkerBytes + kRestBytes) {
    const uint8_t* at = body.data() + kMarkerValueAt + kMarkerValueBytes;
    rest = {{load_be<uint64_t>(at)}, {load_be<uint64_t>(at + sizeof(uint64_t))}};
    body = body.first(kMarkerBytes);
  }
  if (!header.ok() || body.size() < kMarkerBytes || body.size() > kMaxGapMarkerBytes)
    return std::nullopt;
  body = body.last(kMarkerBytes);
  return Marker{
      header->producer_id,
      header->producer_epoch,
      load_be<uint64_t>(body.data() + kMarkerValueAt + kSerialInValue),
      body[kMarkerKeyAt + kTypeInKey] == 1,
      load_be<uint32_t>(body.data() + kMarkerValueAt + kEpochInValue) == kNoCoordinatorEpoch,
      rest};
}

}  // namespace strandlog
